/* SPDX-License-Identifier: Apache-2.0 */
/* The requests to webhooks; see webhook.h. */
#include "config.h"

#include "actors/status/webhook.h"

#include <assert.h>
#include <inttypes.h>

#include "actors/kv/fetch.h"
#include "base/text.h"
#include "status/timeline.h"

enum { TIMEOUT_MS = 10000 };

bool
webhook_accepts(const struct config_section *hook,
    const struct control_event *e, const char *alias)
{
	return e->severity >= hook->webhook.least_severity &&
	       (hook->filter == NULL ||
		   cluster_filter_match(hook->filter, e->cluster_name, alias));
}

/* Slack reads "<...>" as a link or a mention, and Mattermost "@name". */
static void
add_chat_text(struct buf *out, const char *text)
{
	for (; *text != '\0'; text++)
		switch (*text) {
		case '&': buf_str(out, "&amp;"); break;
		case '<': buf_str(out, "&lt;"); break;
		case '>': buf_str(out, "&gt;"); break;
		case '`': buf_chr(out, '\''); break;
		default: buf_chr(out, *text);
		}
}

/* A code span keeps the text of users and servers from being formatted. */
static void
write_chat_message(
    const struct control_event *e, const char *alias, struct json *w)
{
	bool resolved = e->kind == EVENT_CONDITION_ENDED ||
			e->kind == EVENT_OUTAGE_ENDED ||
			e->kind == EVENT_REDUNDANT;
	struct buf plain = { 0 }, text = { 0 };
	char time[WALL_TEXT_MAX];
	struct arena a = { 0 };

	text_printf(&plain, "%s%s%s", alias, alias[0] != '\0' ? ": " : "",
	    event_sentence(e, &a));
	buf_printf(&text, "[%s] `",
	    resolved ? "resolved" : severity_name((enum severity)e->severity));
	add_chat_text(&text, buf_text(&plain));
	buf_printf(&text, "` (%s, %s, event %" PRIu64 ")", e->code,
	    wall_text(e->at, time), e->id);
	json_obj(w);
	json_kstr(w, "text", buf_text(&text));
	json_end(w);
	arena_fini(&a);
	buf_fini(&plain);
	buf_fini(&text);
}

void
webhook_post_start(struct webhook_post *p, CURLM *multi,
    const struct config_webhook *hook, const struct control_event *e,
    const char *alias)
{
	struct buf body = { 0 };
	struct json w;

	json_init(&w, &body);
	if (hook->slack)
		write_chat_message(e, alias, &w);
	else
		event_json(e, alias, &w);
	*p = (struct webhook_post){ .curl = curl_easy_init(), .err = ERR_INIT };
	assert(p->curl != NULL);
	p->headers = curl_slist_append(NULL, "Content-Type: application/json");
	p->headers = curl_slist_append(p->headers, "Expect:");
	fetch_into(p->curl, NULL, TIMEOUT_MS);
	/* A chat service is often reachable only through https_proxy. */
	curl_easy_setopt(p->curl, CURLOPT_PROXY, NULL);
	curl_easy_setopt(p->curl, CURLOPT_URL, hook->url);
	curl_easy_setopt(
	    p->curl, CURLOPT_USERAGENT, "orchestrator/" PACKAGE_VERSION);
	curl_easy_setopt(p->curl, CURLOPT_HTTPHEADER, p->headers);
	curl_easy_setopt(p->curl, CURLOPT_COPYPOSTFIELDS, buf_text(&body));
	curl_easy_setopt(p->curl, CURLOPT_TIMEOUT_MS, (long)TIMEOUT_MS);
	curl_easy_setopt(p->curl, CURLOPT_PRIVATE, p);
	if (hook->ca_file != NULL)
		curl_easy_setopt(p->curl, CURLOPT_CAINFO, hook->ca_file);
	curl_multi_add_handle(multi, p->curl);
	buf_fini(&body);
}

static void
finish(const CURLMsg *m)
{
	struct webhook_post *p;
	char *post = NULL;
	long status = 0;

	curl_easy_getinfo(m->easy_handle, CURLINFO_PRIVATE, &post);
	curl_easy_getinfo(m->easy_handle, CURLINFO_RESPONSE_CODE, &status);
	p = (void *)post;
	p->finished = true;
	if (m->data.result != CURLE_OK)
		err_set(&p->err, ERR_UNREACHABLE, "%s",
		    curl_easy_strerror(m->data.result));
	else if (status < 200 || status >= 300)
		err_set(&p->err,
		    status == 400 || status == 413 || status == 422
			? ERR_INVALID
			: ERR_DENIED,
		    "HTTP status %ld", status);
}

bool
webhook_posts_advance(CURLM *multi)
{
	const CURLMsg *m;
	int running, left;

	curl_multi_perform(multi, &running);
	while ((m = curl_multi_info_read(multi, &left)) != NULL)
		finish(m);
	return running > 0;
}

void
webhook_post_end(struct webhook_post *p, CURLM *multi)
{
	if (p->curl == NULL)
		return;
	curl_multi_remove_handle(multi, p->curl);
	curl_easy_cleanup(p->curl);
	curl_slist_free_all(p->headers);
	*p = (struct webhook_post){ 0 };
}
