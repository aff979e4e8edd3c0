/* SPDX-License-Identifier: Apache-2.0 */
/* One POST request to a webhook. No error text contains a part of the URL. */
#ifndef ORC_ACTORS_STATUS_WEBHOOK_H
#define ORC_ACTORS_STATUS_WEBHOOK_H

#include <curl/curl.h>

#include "actors/app.h"
#include "status/notification.h"

/* What the notifier publishes for each webhook, under BOARD_WEBHOOK. */
struct webhook_shared {
	struct shared shared;
	struct err
	    failure; /* of the last request; ERR_NONE: it has succeeded */
};

struct webhook_post {
	CURL *curl;  /* NULL: no request is running */
	uint64_t id; /* of its event */
	mono_t deadline;
	bool resolving; /* libcurl is looking up a host name */
	bool finished;
	/*
	 * INVALID: the receiver rejects this event, so a retry is useless.
	 * DENIED: it forbids this event, or all.
	 */
	struct err err;
	dur_t retry_after; /* from the header Retry-After; or zero */
};

/* None of these functions blocks. */

void webhook_post_start(struct webhook_post *p, CURLM *multi,
    const struct config_webhook *hook, const struct notification *n,
    struct ctx *ctx);
void webhook_posts_advance(CURLM *multi);
/* Finishes a running request that is past its deadline. */
void webhook_post_check_timeout(struct webhook_post *p, mono_t now);
/* Also cancels a running request. */
void webhook_post_end(struct webhook_post *p, CURLM *multi);

/* The JSON text of a request (webhook_body.c). site: the URL of this node. */
void webhook_body(enum webhook_format format, const struct notification *n,
    const char *site, struct buf *out);

#endif
