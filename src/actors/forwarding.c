/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests whether this raft follower can forward an API request to the leader,
 * and sends the result to the selfcheck actor.
 *
 * The test requests routed-leader-check from this node's own HTTP listener. It
 * therefore takes the path of a user's request: the same address, certificate
 * verification and login on the leader.
 */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "actors/kv/fetch.h"
#include "actors/node_reports.h"
#include "base/text.h"

#define TICK DUR_S(1)
#define TICK_WHILE_REQUESTING DUR_MS(20)
#define PAUSE_AFTER_SUCCESS DUR_S(15)
#define PAUSE_AFTER_FAILURE DUR_S(2)

enum {
	FAILURES_MIN = 3, /* in a row; a change of the leader can cause fewer */
	TIMEOUT_MS = 10000,
	BODY_MAX = 64 << 10,
	QUOTED_MAX = 100,
	HTTP_OK = 200,
};

struct forwarding {
	addr_t selfcheck;
	char leader_uri[LINK_TEXT_MAX]; /* "": this node follows no leader */
	unsigned failures;		/* in a row, with that leader */
	mono_t next_request;
	CURLM *multi;
	CURL *request; /* NULL: none is running */
	struct buf body;
	struct fetched fetched;
};

static void
set_login(CURL *curl, const struct config *c)
{
	/* The peer is this process. The leader's certificate is verified. */
	curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
	curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
	curl_easy_setopt(curl, CURLOPT_CAINFO, NULL);
	if (c->use_mutual_tls) {
		curl_easy_setopt(curl, CURLOPT_SSLCERT, c->ssl_cert_file);
		curl_easy_setopt(curl, CURLOPT_SSLKEY, c->ssl_private_key_file);
		/* Otherwise an encrypted key would prompt on the terminal. */
		curl_easy_setopt(curl, CURLOPT_KEYPASSWD, "");
	}
	if (c->rules.auth == AUTH_BASIC || c->rules.auth == AUTH_MULTI) {
		curl_easy_setopt(curl, CURLOPT_USERNAME, c->http_auth_user);
		curl_easy_setopt(curl, CURLOPT_PASSWORD, c->http_auth_password);
	}
}

static void
start_request(struct forwarding *f, struct ctx *ctx)
{
	const struct config_shared *shared;
	struct buf url = { 0 };

	f->request = curl_easy_init();
	if (f->request == NULL)
		return;
	shared = config_ref(ctx);
	buf_reset(&f->body);
	fetch_own_url(&url, shared->config, "routed-leader-check");
	fetch_into(f->request, &f->fetched, TIMEOUT_MS);
	curl_easy_setopt(f->request, CURLOPT_URL, buf_text(&url));
	curl_easy_setopt(f->request, CURLOPT_TIMEOUT_MS, (long)TIMEOUT_MS);
	curl_easy_setopt(f->request, CURLOPT_FORBID_REUSE, 1L);
	if (shared->config->listen_socket[0] != '\0')
		curl_easy_setopt(f->request, CURLOPT_UNIX_SOCKET_PATH,
		    shared->config->listen_socket);
	set_login(f->request, shared->config);
	curl_multi_add_handle(f->multi, f->request);
	buf_fini(&url);
	shared_unref(shared);
}

static void
end_request(struct forwarding *f)
{
	if (f->request == NULL)
		return;
	curl_multi_remove_handle(f->multi, f->request);
	curl_easy_cleanup(f->request);
	f->request = NULL;
}

/* A request that has not reached this node's listener proves no fault. */
static void
describe_failure(
    const struct forwarding *f, CURLcode result, struct buf *failure)
{
	size_t line = strcspn(buf_text(&f->body), "\r\n");
	long status = 0, sent = 0;

	curl_easy_getinfo(f->request, CURLINFO_RESPONSE_CODE, &status);
	curl_easy_getinfo(f->request, CURLINFO_REQUEST_SIZE, &sent);
	if (status != 0 && status != HTTP_OK)
		text_printf(failure, "HTTP status %ld, %.*s", status,
		    line < QUOTED_MAX ? (int)line : QUOTED_MAX,
		    buf_text(&f->body));
	else if (result == CURLE_OPERATION_TIMEDOUT && sent > 0)
		text_printf(failure, "timed out after %d s", TIMEOUT_MS / 1000);
}

static void
report(const struct forwarding *f, struct ctx *ctx, const char *error)
{
	act_send(ctx, f->selfcheck, forwarding_checked,
	    .leader_uri = f->leader_uri, .error = error);
}

static void
advance_request(struct forwarding *f, struct ctx *ctx)
{
	struct buf failure = { 0 };
	const CURLMsg *done;
	int remaining;

	curl_multi_perform(f->multi, &remaining);
	done = curl_multi_info_read(f->multi, &remaining);
	if (done == NULL)
		return;
	describe_failure(f, done->data.result, &failure);
	end_request(f);
	f->failures = failure.len > 0 ? f->failures + 1 : 0;
	f->next_request = mono_add(act_now(ctx),
	    f->failures > 0 ? PAUSE_AFTER_FAILURE : PAUSE_AFTER_SUCCESS);
	if (f->failures == FAILURES_MIN)
		act_log(ctx, LOG_WARNING,
		    "This node cannot forward API requests to the leader at %s: "
		    "%s. Run orchestrator-client status for the fix",
		    f->leader_uri, buf_text(&failure));
	report(f, ctx, f->failures >= FAILURES_MIN ? buf_text(&failure) : "");
	buf_fini(&failure);
}

/* A result applies only to the leader with which it was obtained. */
static void
follow_leader(struct forwarding *f, struct ctx *ctx)
{
	const struct raft_shared *raft = raft_shared_ref(ctx);
	const char *uri =
	    raft != NULL && strcmp(raft->leader, raft->address) != 0
		? raft->leader_uri
		: "";

	if (strcmp(uri, f->leader_uri) != 0) {
		end_request(f);
		snprintf(f->leader_uri, sizeof f->leader_uri, "%s", uri);
		f->failures = 0;
		f->next_request = act_now(ctx);
		report(f, ctx, "");
	}
	shared_unref(raft);
}

static void
on_forwarding_tick(struct forwarding *f, struct ctx *ctx)
{
	follow_leader(f, ctx);
	if (f->request == NULL && f->leader_uri[0] != '\0' &&
	    act_now(ctx).us >= f->next_request.us)
		start_request(f, ctx);
	if (f->request != NULL)
		advance_request(f, ctx);
	act_after(ctx, f->request != NULL ? TICK_WHILE_REQUESTING : TICK,
	    forwarding_tick);
}

static void
handle(void *self, struct ctx *ctx, struct msg *m)
{
	if (m->type == MSG_forwarding_tick)
		on_forwarding_tick(self, ctx);
	else
		act_unexpected(ctx, m);
}

static void
init(void *self, struct ctx *ctx, const void *arg)
{
	struct forwarding *f = self;

	f->selfcheck = *(const addr_t *)arg;
	f->fetched = (struct fetched){ &f->body, BODY_MAX };
	curl_global_init(CURL_GLOBAL_DEFAULT);
	f->multi = curl_multi_init();
	act_after(ctx, TICK, forwarding_tick);
}

static void
fini(void *self, struct ctx *ctx)
{
	struct forwarding *f = self;

	(void)ctx;
	end_request(f);
	curl_multi_cleanup(f->multi);
	buf_fini(&f->body);
}

const struct actor_class forwarding_class = {
	.name = "forwarding",
	.size = sizeof(struct forwarding),
	.arg_size = sizeof(addr_t),
	.init = init,
	.handle = handle,
	.fini = fini,
};
