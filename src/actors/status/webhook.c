/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The requests to webhooks; see webhook.h.
 *
 * When libcurl ends a transfer during a name lookup, it waits for its resolver
 * thread, and so would delay every webhook. Therefore the timeout is ours, and
 * such a transfer is only abandoned. It ends when its lookup does.
 */
#include "config.h"

#include "actors/status/webhook.h"

#include <assert.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "actors/consensus/consensus.h"
#include "actors/kv/fetch.h"

#define TIMEOUT DUR_S(10)

enum { RETRY_AFTER_MAX_S = 3600, HEADER_MAX = 80 };

/* NULL: the transfer was abandoned. */
static struct webhook_post *
post_of(CURL *curl)
{
	char *post = NULL;

	curl_easy_getinfo(curl, CURLINFO_PRIVATE, &post);
	return (void *)post;
}

static int
on_lookup(void *resolver, void *reserved, void *curl)
{
	struct webhook_post *p = post_of(curl);

	(void)resolver;
	(void)reserved;
	if (p != NULL)
		p->resolving = true;
	return p == NULL;
}

static int
on_socket(void *curl, curl_socket_t fd, curlsocktype purpose)
{
	struct webhook_post *p = post_of(curl);

	(void)fd;
	(void)purpose;
	if (p == NULL)
		return CURL_SOCKOPT_ERROR;
	p->resolving = false;
	return CURL_SOCKOPT_OK;
}

/* The value is a number of seconds or a date. From: RFC 9110, section 10.2.3.
 */
static dur_t
parse_retry_after(const char *value)
{
	char *end;
	long long seconds = strtoll(value, &end, 10);

	if (end[strspn(end, " \t\r\n")] != '\0')
		seconds = curl_getdate(value, NULL) - time(NULL);
	if (seconds <= 0)
		return DUR_ZERO;
	return DUR_S(seconds < RETRY_AFTER_MAX_S ? seconds : RETRY_AFTER_MAX_S);
}

static size_t
on_header(const char *data, size_t size, size_t n, void *curl)
{
	static const char name[] = "Retry-After:";
	struct webhook_post *p = post_of(curl);
	char line[HEADER_MAX] = "";

	if (size * n < sizeof line)
		memcpy(line, data, size * n);
	if (p != NULL && strncasecmp(line, name, strlen(name)) == 0)
		p->retry_after = parse_retry_after(line + strlen(name));
	return size * n;
}

static void
set_callbacks(struct webhook_post *p)
{
	curl_easy_setopt(p->curl, CURLOPT_PRIVATE, p);
	curl_easy_setopt(p->curl, CURLOPT_RESOLVER_START_FUNCTION, on_lookup);
	curl_easy_setopt(p->curl, CURLOPT_RESOLVER_START_DATA, p->curl);
	curl_easy_setopt(p->curl, CURLOPT_SOCKOPTFUNCTION, on_socket);
	curl_easy_setopt(p->curl, CURLOPT_SOCKOPTDATA, p->curl);
	curl_easy_setopt(p->curl, CURLOPT_HEADERFUNCTION, on_header);
	curl_easy_setopt(p->curl, CURLOPT_HEADERDATA, p->curl);
}

/* The URL under which this node serves "/web". */
static void
add_site(struct buf *out, struct ctx *ctx)
{
	const struct config_shared *c = config_ref(ctx);
	const struct raft_shared *raft = raft_shared_ref(ctx);
	char uri[LINK_TEXT_MAX];

	buf_printf(out, "%s:", app_of(ctx)->hostname);
	consensus_uri(uri, c->config,
	    raft != NULL && !raft->by_lease ? raft->address : buf_text(out));
	buf_reset(out);
	buf_printf(out, "%s%s", uri, c->config->url_prefix);
	shared_unref(raft);
	shared_unref(c);
}

void
webhook_post_start(struct webhook_post *p, CURLM *multi,
    const struct config_webhook *hook, const struct notification *n,
    struct ctx *ctx)
{
	/* Static, because an abandoned transfer outlives its post. */
	static char type[] = "Content-Type: application/json",
		    expect[] = "Expect:";
	static struct curl_slist headers[] = { { type, &headers[1] },
		{ expect, NULL } };
	struct buf body = { 0 }, site = { 0 };

	*p = (struct webhook_post){ .curl = curl_easy_init(),
		.id = n->event.id,
		.deadline = mono_add(act_now(ctx), TIMEOUT),
		.err = ERR_INIT };
	assert(p->curl != NULL);
	add_site(&site, ctx);
	webhook_body(hook->format, n, buf_text(&site), &body);
	buf_fini(&site);
	fetch_into(p->curl, NULL, INT_MAX);
	set_callbacks(p);
	/* A chat service is often reachable only through https_proxy. */
	curl_easy_setopt(p->curl, CURLOPT_PROXY, NULL);
	curl_easy_setopt(p->curl, CURLOPT_URL, hook->url);
	curl_easy_setopt(
	    p->curl, CURLOPT_USERAGENT, "orchestrator/" PACKAGE_VERSION);
	curl_easy_setopt(p->curl, CURLOPT_HTTPHEADER, headers);
	curl_easy_setopt(p->curl, CURLOPT_COPYPOSTFIELDS, buf_text(&body));
#if LIBCURL_VERSION_NUM >= 0x075700
	/* The shutdown of the daemon does not wait for a name lookup either. */
	curl_easy_setopt(p->curl, CURLOPT_QUICK_EXIT, 1L);
#endif
	if (hook->ca_file != NULL) {
		curl_easy_setopt(p->curl, CURLOPT_CAINFO, hook->ca_file);
		curl_easy_setopt(p->curl, CURLOPT_CAPATH, NULL);
	}
	curl_multi_add_handle(multi, p->curl);
	buf_fini(&body);
}

static void
finish(struct webhook_post *p, CURLcode result)
{
	long status = 0;

	curl_easy_getinfo(p->curl, CURLINFO_RESPONSE_CODE, &status);
	p->finished = true;
	p->resolving = false;
	if (result != CURLE_OK)
		err_set(
		    &p->err, ERR_UNREACHABLE, "%s", curl_easy_strerror(result));
	else if (status == 400 || status == 413 || status == 422)
		err_set(&p->err, ERR_INVALID, "HTTP status %ld", status);
	else if (status < 200 || status >= 300)
		err_set(&p->err, status == 403 ? ERR_DENIED : ERR_UNREACHABLE,
		    "HTTP status %ld", status);
	else
		err_clear(&p->err);
}

static void
end_transfer(CURL *curl, CURLM *multi)
{
	curl_multi_remove_handle(multi, curl);
	curl_easy_cleanup(curl);
}

void
webhook_posts_advance(CURLM *multi)
{
	const CURLMsg *m;
	int running, left;

	curl_multi_perform(multi, &running);
	while ((m = curl_multi_info_read(multi, &left)) != NULL)
		if (post_of(m->easy_handle) != NULL)
			finish(post_of(m->easy_handle), m->data.result);
		else
			end_transfer(m->easy_handle, multi);
}

void
webhook_post_check_timeout(struct webhook_post *p, mono_t now)
{
	if (p->curl == NULL || p->finished || now.us < p->deadline.us)
		return;
	p->finished = true;
	err_set(&p->err, ERR_TIMEOUT, "%s timed out after %d s",
	    p->resolving ? "The DNS lookup" : "The request",
	    (int)(TIMEOUT.us / DUR_S(1).us));
}

void
webhook_post_end(struct webhook_post *p, CURLM *multi)
{
	if (p->resolving)
		curl_easy_setopt(p->curl, CURLOPT_PRIVATE, NULL);
	else if (p->curl != NULL)
		end_transfer(p->curl, multi);
	*p = (struct webhook_post){ 0 };
}
