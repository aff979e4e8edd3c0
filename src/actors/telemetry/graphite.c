/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends the values of /debug/metrics to Graphite, in its plaintext protocol.
 * This actor has its own thread, because it waits for the network.
 */
#include "config.h"

#include <inttypes.h>
#include <jansson.h>
#include <poll.h>
#include <string.h>

#include "actors/classes.h"
#include "actors/kv/fetch.h"
#include "base/mem.h"
#include "config/conf.h"

enum { TIMEOUT_MS = 2000 };

struct graphite {
	bool failing;
};

/* Dashboards expect ".value" after a gauge and ".count" after a counter. */
static bool
is_gauge(const char *name)
{
	static const char *const prefixes[] = { "analysis.now.",
		"discoveries.dead_instances_queue_length",
		"discoveries.queue_length", "discoveries.recent_", "elect.",
		"health.", "instance.connecting", "instance.failing",
		"instance.known", "instance.probed", "instance.reached",
		"raft.", "recover.pending" };

	for (size_t i = 0; i < MEM_COUNT(prefixes); i++)
		if (strncmp(name, prefixes[i], strlen(prefixes[i])) == 0)
			return true;
	return false;
}

static void
add_prefix(struct buf *out, const struct config *c, const char *hostname)
{
	static const char placeholder[] = "{hostname}";
	size_t start = out->len;

	for (const char *p = c->graphite_path; *p != '\0';) {
		if (strncmp(p, placeholder, strlen(placeholder)) != 0) {
			buf_add(out, p++, 1);
			continue;
		}
		for (const char *h = hostname; *h != '\0'; h++) {
			bool replace =
			    *h == '.' &&
			    c->graphite_convert_hostname_dots_to_underscores;

			buf_add(out, replace ? "_" : h, 1);
		}
		p += strlen(placeholder);
	}
	/* White space separates the fields and lines of the protocol. */
	for (size_t i = start; i < out->len; i++)
		if ((unsigned char)out->data[i] <= ' ')
			out->data[i] = '_';
}

static void
add_lines(
    struct buf *out, struct ctx *ctx, const struct config *c, struct bin json)
{
	json_t *metrics =
	    json_loadb((const char *)json.data, json.len, 0, NULL);
	int64_t now = wall_seconds(act_wall(ctx));
	const char *name;
	json_t *value;

	json_object_foreach(metrics, name, value)
	{
		long long n = json_integer_value(value);

		add_prefix(out, c, app_of(ctx)->hostname);
		buf_printf(out, ".%s.%s %lld %" PRId64 "\n", name,
		    is_gauge(name) ? "value" : "count", n, now);
		if (is_gauge(name))
			continue;
		add_prefix(out, c, app_of(ctx)->hostname);
		buf_printf(out, ".%s.count_ps %.2f %" PRId64 "\n", name,
		    (double)n / (double)c->graphite_poll_seconds, now);
	}
	json_decref(metrics);
}

static CURLcode
send_all(CURL *curl, const struct buf *lines)
{
	struct pollfd writable = { .events = POLLOUT };
	CURLcode code =
	    curl_easy_getinfo(curl, CURLINFO_ACTIVESOCKET, &writable.fd);

	for (size_t at = 0, sent = 0; code == CURLE_OK && at < lines->len;
	     at += sent)
		code = poll(&writable, 1, TIMEOUT_MS) == 1
			   ? curl_easy_send(
				 curl, lines->data + at, lines->len - at, &sent)
			   : CURLE_OPERATION_TIMEDOUT;
	return code;
}

static CURLcode
submit(const char *address, const struct buf *lines)
{
	/* The scheme only lets libcurl parse the address; no HTTP is sent. */
	char *url = mem_printf("http://%s", address);
	CURL *curl = curl_easy_init();
	CURLcode code = CURLE_FAILED_INIT;

	if (curl != NULL) {
		fetch_into(curl, NULL, TIMEOUT_MS);
		curl_easy_setopt(curl, CURLOPT_URL, url);
		curl_easy_setopt(curl, CURLOPT_CONNECT_ONLY, 1L);
		code = curl_easy_perform(curl);
	}
	if (code == CURLE_OK)
		code = send_all(curl, lines);
	curl_easy_cleanup(curl);
	mem_free(url);
	return code;
}

static void
on_metrics(struct graphite *g, struct ctx *ctx, struct bin json)
{
	const struct config_shared *c = config_ref(ctx);
	struct buf lines = { 0 };
	CURLcode code;

	add_lines(&lines, ctx, c->config, json);
	code = submit(c->config->graphite_addr, &lines);
	if (code != CURLE_OK && !g->failing)
		act_log(ctx, LOG_WARNING,
		    "Cannot send metrics to GraphiteAddr %s: %s",
		    c->config->graphite_addr, curl_easy_strerror(code));
	else if (code == CURLE_OK && g->failing)
		act_log(ctx, LOG_NOTICE, "Graphite receives metrics again");
	g->failing = code != CURLE_OK;
	buf_fini(&lines);
	shared_unref(c);
}

static void
schedule(struct ctx *ctx)
{
	const struct config_shared *c = config_ref(ctx);

	act_after(ctx, DUR_S(c->config->graphite_poll_seconds), graphite_tick);
	shared_unref(c);
}

static void
init(void *self, struct ctx *ctx, const void *arg)
{
	(void)self;
	(void)arg;
	schedule(ctx);
}

static void
handle(void *self, struct ctx *ctx, struct msg *m)
{
	switch (m->type) {
	case MSG_graphite_tick:
		act_request(ctx, app_of(ctx)->metrics, metrics_read, DUR_S(10),
		    .what = "counters", .seconds = 60, .queue = "");
		return;
	case MSG_metrics_text:
		on_metrics(self, ctx, as_metrics_text(m)->json);
		break;
	case SYS_REFUSED: break;
	default: act_unexpected(ctx, m); return;
	}
	schedule(ctx);
}

const struct actor_class graphite_class = {
	.name = "graphite",
	.size = sizeof(struct graphite),
	.init = init,
	.handle = handle,
};
