/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The notifier follows the event log. Every node passes new events to its audit
 * log, and the leader posts them to each webhook in order.
 *
 * The cursor of a webhook is stored after the delivery, so a new leader can
 * repeat an event, but skips none. Webhooks do not wait for each other.
 */
#include "config.h"

#include <inttypes.h>
#include <string.h>

#include "actors/consensus/consensus.h"
#include "actors/discovery/directory.h"
#include "actors/status/report.h"
#include "actors/status/webhook.h"
#include "base/events.h"
#include "base/mem.h"
#include "control/feature.h"
#include "status/timeline.h"

#define TICK DUR_MS(250)
#define TICK_WHILE_POSTING DUR_MS(10)
/* The pause between attempts doubles from a second to about a minute. */
enum { DOUBLINGS_MAX = 6 };
#define GIVE_UP_AFTER DUR_S(3600)
#define STORE_CURSOR_EVERY DUR_MS(250)

struct receiver {
	const struct config_section *hook;
	uint64_t cursor;    /* no event up to this id is due */
	uint64_t delivered; /* the id to store as the cursor */
	uint64_t posting;   /* the id of the event in "post" */
	struct webhook_post post, test;
	unsigned failures; /* consecutive */
	mono_t retry_at, store_at;
};

struct notifier {
	const struct config_shared *config; /* a reference */
	struct receiver *receiver;
	size_t receivers;
	CURLM *multi;
	uint64_t audited; /* id of the last event that the audit log has */
	struct ask tester;
	bool testing;
};

/* ---- the audit log ---- */

static void
audit_new_events(
    struct notifier *n, struct ctx *ctx, const struct control *control)
{
	const struct control_event *e;
	struct control_iter it;

	events_from(control, n->audited + 1, &it);
	while ((e = control_next(&it)) != NULL) {
		struct arena a = { 0 };

		act_send(ctx, app_of(ctx)->audit, audit_event,
		    .type = event_kind_name(e->kind), .server = e->server,
		    .cluster =
			report_alias(ctx, e->cluster, e->cluster_name, &a),
		    .message = event_sentence(e, &a),
		    .notable =
			e->kind == EVENT_REQUEST ||
			(e->severity >= SEVERITY_WARNING &&
			    e->kind != EVENT_RECOVERY && e->kind != EVENT_JOB));
		n->audited = e->id;
		arena_fini(&a);
	}
}

/* ---- delivery ---- */

static void
give_up(struct ctx *ctx, struct receiver *r, uint64_t id, const char *why)
{
	act_log(ctx, LOG_ERROR, "Webhook %s: event %" PRIu64 " is dropped: %s",
	    r->hook->name, id, why);
	r->cursor = r->delivered = id;
}

static void
end_post(struct notifier *n, struct ctx *ctx, struct receiver *r)
{
	const struct err *err = &r->post.err;

	if (err->code != ERR_NONE)
		event_count(EVENT_WEBHOOK_FAILURE);
	if (err->code == ERR_NONE) {
		if (r->failures > 0)
			act_log(ctx, LOG_NOTICE, "Webhook %s works again",
			    r->hook->name);
		r->cursor = r->delivered = r->posting;
		r->failures = 0;
	} else if (err->code == ERR_INVALID) {
		give_up(ctx, r, r->posting, err->text);
	} else {
		if (r->failures == 0)
			act_log(ctx, LOG_WARNING,
			    "Webhook %s failed: %s. Each event is retried for "
			    "an hour",
			    r->hook->name, err->text);
		r->retry_at = mono_add(act_now(ctx),
		    DUR_S(1U << (r->failures < DOUBLINGS_MAX ? r->failures
							     : DOUBLINGS_MAX)));
		r->failures++;
	}
	webhook_post_end(&r->post, n->multi);
}

static void
post_next_event(struct notifier *n, struct ctx *ctx,
    const struct control *control, struct receiver *r)
{
	const struct control_event *e;
	struct control_iter it;
	struct arena a = { 0 };

	events_from(control, r->cursor + 1, &it);
	while (r->post.curl == NULL && (e = control_next(&it)) != NULL) {
		const char *alias =
		    report_alias(ctx, e->cluster, e->cluster_name, &a);

		r->posting = e->id;
		if (!webhook_accepts(r->hook, e, alias))
			r->cursor = e->id;
		else if (wall_sub(act_wall(ctx), e->at).us > GIVE_UP_AFTER.us)
			give_up(ctx, r, e->id,
			    "it was not delivered within an hour");
		else
			webhook_post_start(
			    &r->post, n->multi, &r->hook->webhook, e, alias);
	}
	arena_fini(&a);
}

static void
store_cursor(struct ctx *ctx, struct receiver *r)
{
	struct buf command = { 0 };

	command_pack(&command, note_delivery, .at = act_wall(ctx),
	    .name = r->hook->name, .event = r->delivered);
	control_send(ctx, &command);
	r->store_at = mono_add(act_now(ctx), STORE_CURSOR_EVERY);
}

static void
deliver(struct notifier *n, struct ctx *ctx, const struct control *control,
    struct receiver *r)
{
	uint64_t stored = webhook_cursor(control, r->hook->name);

	if (r->post.finished)
		end_post(n, ctx, r);
	if (raft_acting(ctx) == RAFT_NOT_ACTING ||
	    feature_level(control) < FEATURE_4_2 || app_of(ctx)->noop)
		return;
	/* A new webhook gets no past events. */
	if (stored == 0 && r->cursor == 0)
		r->cursor = r->delivered = n->audited;
	if (stored > r->cursor)
		r->cursor = stored;
	if (r->delivered > stored && act_now(ctx).us >= r->store_at.us)
		store_cursor(ctx, r);
	if (r->post.curl == NULL && act_now(ctx).us >= r->retry_at.us)
		post_next_event(n, ctx, control, r);
}

/* ---- the configuration ---- */

static void
drop_receivers(struct notifier *n)
{
	for (size_t i = 0; i < n->receivers; i++) {
		webhook_post_end(&n->receiver[i].post, n->multi);
		webhook_post_end(&n->receiver[i].test, n->multi);
	}
	mem_free(n->receiver);
	shared_unref(n->config);
}

/* After a reload, each webhook continues at once from its stored cursor. */
static void
follow_config(struct notifier *n, struct ctx *ctx)
{
	const struct config_shared *config = config_ref(ctx);

	if (config == n->config || n->testing) {
		shared_unref(config);
		return;
	}
	drop_receivers(n);
	n->config = config;
	n->receivers = config->config->webhooks.count;
	n->receiver = mem_zalloc(n->receivers * sizeof *n->receiver);
	for (size_t i = 0; i < n->receivers; i++)
		n->receiver[i].hook = &config->config->webhooks.item[i];
	if (n->receivers > 0 && n->multi == NULL) {
		curl_global_init(CURL_GLOBAL_DEFAULT);
		n->multi = curl_multi_init();
	}
}

/* ---- the test command ---- */

static void
on_notifier_test(struct notifier *n, struct ctx *ctx, const struct msg *m)
{
	const struct msg_notifier_test *test = as_notifier_test(m);
	const struct control_event e = { .at = act_wall(ctx),
		.kind = EVENT_REQUEST,
		.severity = SEVERITY_NOTICE,
		.code = "test-webhooks",
		.message = "This is a test message from orchestrator",
		.user = test->user,
		.address = test->address,
		.reason = "",
		.result = "succeeded" };

	follow_config(n, ctx);
	if (n->testing || n->receivers == 0) {
		act_answer(ctx, ask_of(m), notifier_tested, .failed = true,
		    .text = n->testing
				? "Another test of the webhooks is running"
				: "No webhook is configured. Set Webhooks, and "
				  "reload the configuration");
		return;
	}
	n->testing = true;
	n->tester = ask_of(m);
	for (struct receiver *r = n->receiver; r < n->receiver + n->receivers;
	     r++)
		webhook_post_start(
		    &r->test, n->multi, &r->hook->webhook, &e, "");
}

static void
end_test_if_finished(struct notifier *n, struct ctx *ctx)
{
	struct buf text = { 0 };
	bool failed = false;

	for (size_t i = 0; i < n->receivers; i++)
		if (!n->receiver[i].test.finished)
			return;
	for (struct receiver *r = n->receiver; r < n->receiver + n->receivers;
	     r++) {
		failed |= r->test.err.code != ERR_NONE;
		buf_printf(&text, "%sWebhook %s: %s", text.len > 0 ? ". " : "",
		    r->hook->name,
		    r->test.err.code != ERR_NONE ? r->test.err.text
						 : "delivered");
		webhook_post_end(&r->test, n->multi);
	}
	act_answer(ctx, n->tester, notifier_tested, .failed = failed,
	    .text = buf_text(&text));
	n->testing = false;
	buf_fini(&text);
}

/* ---- the actor ---- */

/* Returns whether a request is running. */
static bool
follow_events(struct notifier *n, struct ctx *ctx)
{
	const struct control_shared *state = control_shared_ref(ctx);
	bool posting = false;

	/* Filters need the aliases, which come with the first reports. */
	if (board_version(ctx, BOARD_REPORT) > 0 ||
	    control_count(state->control, CONTROL_cluster_record) == 0) {
		for (size_t i = 0; i < n->receivers; i++) {
			deliver(n, ctx, state->control, &n->receiver[i]);
			posting |= n->receiver[i].post.curl != NULL;
		}
		audit_new_events(n, ctx, state->control);
	}
	shared_unref(state);
	return posting;
}

static void
on_notifier_tick(struct notifier *n, struct ctx *ctx)
{
	bool posting;

	follow_config(n, ctx);
	posting = n->multi != NULL && webhook_posts_advance(n->multi);
	if (n->testing)
		end_test_if_finished(n, ctx);
	if (board_version(ctx, BOARD_CONTROL) > 0 && directory_is_loaded(ctx))
		posting |= follow_events(n, ctx);
	act_after(ctx, posting ? TICK_WHILE_POSTING : TICK, notifier_tick);
}

static void
handle(void *self, struct ctx *ctx, struct msg *m)
{
	switch (m->type) {
	case MSG_notifier_tick: on_notifier_tick(self, ctx); break;
	case MSG_notifier_test: on_notifier_test(self, ctx, m); break;
	case MSG_control_ran: /* deliver() repeats a command that has failed */
	case SYS_REFUSED: break;
	default: act_unexpected(ctx, m);
	}
}

static void
init(void *self, struct ctx *ctx, const void *arg)
{
	struct notifier *n = self;

	(void)arg;
	n->audited = event_first_id(act_wall(ctx));
	act_after(ctx, TICK, notifier_tick);
}

static void
fini(void *self, struct ctx *ctx)
{
	struct notifier *n = self;

	(void)ctx;
	drop_receivers(n);
	if (n->multi != NULL)
		curl_multi_cleanup(n->multi);
}

const struct actor_class notifier_class = {
	.name = "notifier",
	.size = sizeof(struct notifier),
	.init = init,
	.handle = handle,
	.fini = fini,
};
