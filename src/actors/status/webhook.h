/* SPDX-License-Identifier: Apache-2.0 */
/* One POST request to a webhook. No error text contains a part of the URL. */
#ifndef ORC_ACTORS_STATUS_WEBHOOK_H
#define ORC_ACTORS_STATUS_WEBHOOK_H

#include <curl/curl.h>

#include "config/conf.h"
#include "control/event.h"

struct webhook_post {
	CURL *curl; /* NULL: no request is running */
	struct curl_slist *headers;
	bool finished;
	/* INVALID: the receiver rejects this event, so a retry is useless. */
	struct err err;
};

bool webhook_accepts(const struct config_section *hook,
    const struct control_event *e, const char *alias);

void webhook_post_start(struct webhook_post *p, CURLM *multi,
    const struct config_webhook *hook, const struct control_event *e,
    const char *alias);
/* Advances all requests without blocking, and returns whether any is running.
 */
bool webhook_posts_advance(CURLM *multi);
/* Also cancels a running request. */
void webhook_post_end(struct webhook_post *p, CURLM *multi);

#endif
