/* SPDX-License-Identifier: Apache-2.0 */
/*
 * KV stores: when each is written to, and how it is; see kv.h.
 */
#include "config.h"

#include "actors/kv/kv.h"

#include <stdio.h>
#include <string.h>

#include "actors/classes.h"
#include "actors/consensus/consensus.h"
#include "actors/state/control.h"
#include "actors/kv/kv_state.h"
#include "base/mem.h"
#include "config/conf.h"

#define LOOK_EVERY DUR_S(60)
/* There was more than is done at once, or something was refused. */
#define LOOK_SOON DUR_S(1)
#define WRITE_LIMIT DUR_S(60)
#define RETRY_FIRST DUR_S(1)
#define RETRY_MAX DUR_S(60)
/* Then the leader has written to a store that all share. */
#define AFTER_LEADER DUR_MS(250)

const char *
kv_name(enum kv_which which)
{
	static const char *const names[KV_STORES] = { "consul",
		"consul (other data centers)", "zookeeper" };

	return names[which];
}

bool
kv_is_used(const struct config *c, enum kv_which which)
{
	if (which == KV_ZOOKEEPER)
		return c->zk_address[0] != '\0';
	return c->consul_address[0] != '\0' && (which == KV_CONSUL ||
	    c->consul_cross_data_center_distribution);
}

static bool
acts(struct ctx *ctx)
{
	return raft_acting(ctx) != RAFT_NOT_ACTING;
}

/* ---- who is told how it is ---- */

static void
publish(const struct kv *kv, struct ctx *ctx)
{
	struct kv_shared *s = mem_zalloc(sizeof *s);

	shared_init(&s->shared, shared_free_block);
	for (unsigned i = 0; i < KV_STORES; i++)
		s->store[i] = kv->store[i].shown;
	board_put(ctx, BOARD_KV, "kv", s);
}

/* News, once: the log and the audit. */
static void
tell(struct ctx *ctx, enum kv_which which, const char *was, const char *is)
{
	char text[ERR_TEXT_MAX + 64];

	if (strcmp(was, is) == 0)
		return;
	snprintf(text, sizeof text, "%s: %s", kv_name(which), is[0] != '\0' ?
	    is : "The KV store is up to date again");
	act_log(ctx, is[0] != '\0' ? LOG_WARNING : LOG_NOTICE, "%s", text);
	act_send(ctx, app_of(ctx)->audit, audit_add, .type = "kv-store",
	    .host = "", .cluster = "", .message = text);
}

/* ---- stores ---- */

static uint64_t
newest(struct ctx *ctx)
{
	const struct control_shared *c = control_shared_ref(ctx);
	const struct control_writer *w;
	struct control_iter it;
	uint64_t most = 0;

	control_each(c->control, CONTROL_writer, &it);
	while ((w = control_next(&it)) != NULL)
		most = w->number > most ? w->number : most;
	shared_unref(c);
	return most;
}

/*
 * The agent that passes it on has it first; one that hangs would do so
 * twice.  Nor do two threads begin with libcurl at once.
 */
static bool
comes_later(const struct kv *kv, enum kv_which which)
{
	const struct kv_store *own = &kv->store[KV_CONSUL];

	return which == KV_FAR && (own->due || own->serial != 0);
}

static void
ask(struct kv *kv, struct ctx *ctx)
{
	const struct config_shared *c = config_ref(ctx);

	for (unsigned i = 0; i < KV_STORES; i++) {
		struct kv_store *s = &kv->store[i];

		s->shown.used = kv_is_used(c->config, i) && (i != KV_FAR ||
		    acts(ctx));
		s->due &= s->shown.used && !app_of(ctx)->noop;
		if (!s->due || s->serial != 0 || comes_later(kv, i) ||
		    act_now(ctx).us < s->not_before.us)
			continue;
		s->due = false;
		s->asked = newest(ctx);
		s->serial = act_request(ctx, s->actor, kv_write, WRITE_LIMIT,
		    .after = s->taken);
	}
	shared_unref(c);
}

static void
have_written(struct kv *kv, struct ctx *ctx, dur_t later)
{
	for (unsigned i = 0; i < KV_STORES; i++) {
		kv->store[i].due = true;
		kv->store[i].not_before = mono_add(act_now(ctx), later);
	}
	if (later.us > 0)
		act_after(ctx, later, kv_tick);
	ask(kv, ctx);
}

static dur_t
pause_after(unsigned failures)
{
	dur_t d = RETRY_FIRST;

	while (--failures > 0 && d.us < RETRY_MAX.us)
		d.us *= 2;
	return d.us < RETRY_MAX.us ? d : RETRY_MAX;
}

static void
take_end(struct kv *kv, struct ctx *ctx, enum kv_which which,
    const char *error)
{
	struct kv_store *s = &kv->store[which];
	dur_t pause;

	s->serial = 0;
	tell(ctx, which, s->shown.error, error);
	snprintf(s->shown.error, sizeof s->shown.error, "%s", error);
	if (error[0] == '\0') {
		s->failures = 0;
		s->taken = s->asked;
		s->shown.good = act_wall(ctx);
	} else {
		pause = pause_after(++s->failures);
		s->shown.failed++;
		s->taken = 0;
		if (!s->due)
			s->not_before = mono_add(act_now(ctx), pause);
		s->due = true;
		act_after(ctx, pause, kv_tick);
	}
	publish(kv, ctx);
	ask(kv, ctx);
}

/* KV_STORES: it is no store's answer. */
static enum kv_which
asked_by(const struct kv *kv, const struct msg *m)
{
	unsigned i = 0;

	while (i < KV_STORES && kv->store[i].serial != m->serial)
		i++;
	return i;
}

static void
on_kv_wrote(struct kv *kv, struct ctx *ctx, const struct msg *m)
{
	const struct msg_kv_wrote *w = as_kv_wrote(m);
	enum kv_which which = asked_by(kv, m);

	assert(which < KV_STORES);
	kv->store[which].shown.written += w->written;
	take_end(kv, ctx, which, w->code != ERR_NONE ? w->error : "");
}

/* ---- who waits ---- */

static bool
is_busy(const struct kv *kv)
{
	bool busy = kv->wishes != NULL;

	for (unsigned i = 0; i < KV_STORES; i++)
		busy |= kv->store[i].serial != 0;
	return busy;
}

static void
add_error(struct buf *b, const char *who, const char *error)
{
	if (error[0] != '\0')
		buf_printf(b, "%s%s%s%s", b->len > 0 ? "; " : "", who,
		    who[0] != '\0' ? ": " : "", error);
}

static void
answer_waiting(struct kv *kv, struct ctx *ctx)
{
	bool busy = is_busy(kv);
	struct buf error = { 0 };

	add_error(&error, "", kv->refused);
	if (busy)
		add_error(&error, "", "the write is still in progress");
	for (unsigned i = 0; i < KV_STORES; i++)
		if (kv->store[i].shown.used)
			add_error(&error, kv_name(i), kv->store[i].shown.error);
	for (struct kv_waiting **at = &kv->waiting, *w; (w = *at) != NULL;) {
		if (busy && act_now(ctx).us < w->ask.deadline.us) {
			at = &w->next;
			continue;
		}
		act_answer(ctx, w->ask, kv_settled,
		    .code = error.len > 0 ? ERR_IO : ERR_NONE,
		    .error = buf_text(&error));
		*at = w->next;
		mem_free(w);
	}
	buf_fini(&error);
}

static void
wait_for_all(struct kv *kv, struct ctx *ctx, const struct msg *m)
{
	struct kv_waiting *w = mem_zalloc(sizeof *w);

	w->ask = ask_of(m);
	w->next = kv->waiting;
	kv->waiting = w;
	act_after(ctx, mono_sub(w->ask.deadline, act_now(ctx)), kv_tick);
}

static void
on_kv_submit(struct kv *kv, struct ctx *ctx, const struct msg *m)
{
	const char *cluster = as_kv_submit(m)->cluster;

	kv->refused[0] = '\0';
	if (kv_write_anew(kv, ctx, cluster) > 0 || cluster[0] == '\0')
		wait_for_all(kv, ctx, m);
	else
		act_answer(ctx, ask_of(m), kv_settled, .code = ERR_NOT_FOUND,
		    .error = "the primary of the cluster is not known");
}

/* ---- each minute ---- */

/* Without a store it is of no use to anybody, unless somebody asked for it. */
static bool
is_wanted(struct ctx *ctx)
{
	const struct config_shared *c = config_ref(ctx);
	bool wanted = kv_is_used(c->config, KV_CONSUL) ||
	    kv_is_used(c->config, KV_ZOOKEEPER) || newest(ctx) > 0;

	shared_unref(c);
	return wanted;
}

static void
on_kv_look(struct kv *kv, struct ctx *ctx)
{
	bool more;

	kv->refused[0] = '\0';
	more = is_wanted(ctx) && acts(ctx) && kv_compare(kv, ctx);

	for (unsigned i = 0; i < KV_STORES; i++) {
		kv->store[i].taken = 0;
		kv->store[i].due = true;
	}
	ask(kv, ctx);
	publish(kv, ctx);
	act_after(ctx, more ? LOOK_SOON : LOOK_EVERY, kv_look);
}

/* ---- the frame ---- */

static void
init(void *self, struct ctx *ctx, const void *arg)
{
	const struct config_shared *c = config_ref(ctx);
	dur_t first = DUR_S(3 * (int64_t)c->config->instance_poll_seconds);
	const struct app *app = app_of(ctx);
	struct kv *kv = self;

	(void)arg;
	shared_unref(c);
	for (unsigned i = 0; i < KV_STORES; i++)
		kv->store[i].actor = act_spawn(ctx, app->kv_store_class,
		    &(struct kv_store_arg){ i },
		    home_pinned(app, PINNED_KV) + (int)i);
	publish(kv, ctx);
	if (app->daemon && app->probe && !app->noop)
		act_after(ctx, first, kv_look);
}

static void
on_refused(struct kv *kv, struct ctx *ctx, const struct msg *m)
{
	enum kv_which which = asked_by(kv, m);

	if (which < KV_STORES)
		take_end(kv, ctx, which, "too many KV updates are pending");
	else
		kv_on_refused(kv, ctx, m);
}

static void
handle(void *self, struct ctx *ctx, struct msg *m)
{
	struct kv *kv = self;

	switch (m->type) {
	case MSG_kv_promoted:
		if (is_wanted(ctx))
			kv_on_promoted(kv, ctx, as_kv_promoted(m));
		break;
	case MSG_kv_changed:
		have_written(kv, ctx, acts(ctx) ? DUR_ZERO : AFTER_LEADER);
		break;
	case MSG_kv_submit: on_kv_submit(kv, ctx, m); break;
	case MSG_kv_settle: wait_for_all(kv, ctx, m); break;
	case MSG_kv_look: on_kv_look(kv, ctx); break;
	case MSG_kv_tick:
		kv_hurry(kv, ctx);
		ask(kv, ctx);
		break;
	case MSG_kv_wrote: on_kv_wrote(kv, ctx, m); break;
	case MSG_resolve_ran: kv_on_resolved(kv, ctx, m); break;
	case MSG_control_ran: kv_on_ordered(kv, ctx, m); break;
	case SYS_REFUSED: on_refused(kv, ctx, m); break;
	default: act_unexpected(ctx, m);
	}
	if (kv->waiting != NULL)
		answer_waiting(kv, ctx);
}

static void
fini(void *self, struct ctx *ctx)
{
	struct kv *kv = self;

	(void)ctx;
	kv_drop_wishes(kv);
	for (struct kv_waiting *w; (w = kv->waiting) != NULL;) {
		kv->waiting = w->next;
		mem_free(w);
	}
}

const struct actor_class kv_class = {
	.name = "kv",
	.size = sizeof(struct kv),
	.init = init,
	.handle = handle,
	.fini = fini,
};
