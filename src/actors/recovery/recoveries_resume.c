/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Recoveries that an earlier process had begun, or the one that led the raft
 * group before.  Nobody waits for them to be silent for long enough: it is known
 * that they are over, and they are this process's as soon as it begins to act.
 *
 * Those whose operation is in the journal (moves.c) wait for its end.  It was
 * completed when there was a new primary already (plan/exec/journal.c): then the rest
 * is done, hooks and names included.  Else it was undone.
 *
 * Those that name a successor, and have no operation any more, only lack that rest.
 *
 * Those that have ended can still have hooks to run (control/pending_hooks.h).
 *
 * All others, and those that were undone, are closed as crashed, and begin anew.
 * We never reached their failed servers, of which nothing would be concluded
 * otherwise; but the one before us did, and had seen it twice: what it knew is
 * inherited, if the replicas still say the same.
 */
#include "config.h"

#include <string.h>

#include "actors/classes.h"
#include "actors/consensus/consensus.h"
#include "actors/recovery/recoveries.h"
#include "actors/recovery/recoveries_state.h"
#include "control/pending_hooks.h"

/* What is older than this is no news any more. */
#define INHERITED_MAX DUR_S(600)
/* Servers are found and probed by then. */
#define INHERIT_FOR DUR_S(60)

/* ---- as soon as this process acts ---- */

/*
 * The recovery keeps the name of the interrupted node, which its error names if it
 * fails now. A recovery actor that continues it writes the name of this node.
 */
static void
adopt(struct ctx *ctx, const struct control_recovery *r, const char *owner)
{
	struct buf b = { 0 };

	command_pack(&b, adopt_recovery, .at = act_wall(ctx), .uid = r->uid,
	    .node = r->node, .token = owner, .was = r->token);
	control_send(ctx, &b);
}

static void
inherit(struct recoveries *rs, struct ctx *ctx,
    const struct control_recovery *r, bool resuming)
{
	struct trouble *t = trouble_find(rs, r->failed);

	if (!app_of(ctx)->probe || r->forced || r->successor[0] != '\0' ||
	    wall_sub(act_wall(ctx), r->renewed).us > INHERITED_MAX.us)
		return;
	if (t == NULL)
		t = trouble_add(rs, r->failed);
	t->inherited = analysis_code(r->code);
	t->unseen = false;
	t->inherit_until = mono_add(act_now(ctx), INHERIT_FOR);
	t->resuming = resuming;
}

static bool
is_among(struct bin servers, struct key key)
{
	const char *at = (const char *)servers.data, *end = at + servers.len;
	char text[KEY_TEXT_MAX];

	key_text(key, text);
	while (at < end && strcmp(at, text) != 0)
		at += strlen(at) + 1;
	return at < end;
}

static void
go_on(struct ctx *ctx, struct trouble *t, const struct control_recovery *r,
    const struct msg_recovery_resume *m)
{
	addr_t actor = act_spawn(ctx, &recovery_class, NULL, HOME_ANY);

	if (t != NULL)
		t->inherited = ANALYSIS_NO_PROBLEM;
	act_send(ctx, actor, recovery_resume, .uid = r->uid, .host = m->host,
	    .port = m->port, .code = m->code, .error = m->error,
	    .json = m->json, .lost = m->lost);
}

void
resume_complete(struct recoveries *rs, struct ctx *ctx,
    const struct control_recovery *r, struct key successor)
{
	go_on(ctx, trouble_find(rs, r->failed), r,
	    &(struct msg_recovery_resume){ .host = successor.host,
		.port = successor.port, .json = "{}", .lost = r->lost });
}

uint32_t
resume_unrecorded(struct ctx *ctx, struct failure *failed, struct key successor)
{
	const char *uid = failure_uid(ctx, &failed->arena);
	char owner[OWNER_MAX], name[KEY_TEXT_MAX];
	struct buf b = { 0 };

	acting_owner(ctx, raft_acting(ctx), owner);
	command_pack(&b, begin_recovery, .at = act_wall(ctx), .uid = uid,
	    .kind = recovery_kind_name(RECOVERY_PRIMARY), .failed = failed->key,
	    .code = analysis_name(ANALYSIS_DEAD_PRIMARY),
	    .cluster = failed->cluster, .alias = failed->alias,
	    .hint = promotion_name(PROMOTION_ADOPTION),
	    .forced = true, .node = app_of(ctx)->hostname, .token = owner);
	control_send(ctx, &b);
	command_pack(&b, amend_recovery, .at = act_wall(ctx), .uid = uid,
	    .token = owner, .successor = key_text(successor, name));
	return control_send(ctx, &b);
}

/* The epoch is committed before the recovery names its successor. */
static struct key
successor_of(const struct control *c, const struct control_recovery *r,
    struct arena *a)
{
	const struct control_cluster_record *record = record_of(c, r->failed);

	if (record != NULL && record_tenure(c, record)->recovery == r->id)
		return record->primary;
	return key_of_text(r->successor, a);
}

static void
forget_resuming(struct recoveries *rs)
{
	struct trouble *t, *next;

	HASH_ITER (hh, rs->all, t, next)
		t->resuming = false;
}

/* A recovery that has not ended stores its row again when it does. */
static void
resume_pending_hooks(struct ctx *ctx, const struct control *c, const char *owner)
{
	const struct control_pending_hooks *row;
	struct control_iter it;
	struct buf b = { 0 };

	control_each(c, CONTROL_pending_hooks, &it);
	while ((row = control_next(&it)) != NULL) {
		if (strcmp(row->owner, owner) == 0)
			continue;
		if (pending_hooks_of(c, row->uid) != NULL) {
			go_on(ctx, NULL, control_recovery_uid(c, row->uid),
			    &(struct msg_recovery_resume){ .host = "", .json = "{}",
				.lost = "" });
			continue;
		}
		command_pack(&b, note_pending_hooks, .at = act_wall(ctx),
		    .uid = row->uid, .next = "", .owner = owner);
		control_send(ctx, &b);
	}
}

void
resume_all(struct recoveries *rs, struct ctx *ctx,
    const struct msg_moves_taken *m)
{
	const struct control_shared *c = control_shared_ref(ctx);
	const struct control_recovery *r;
	struct control_iter it;
	struct buf b = { 0 };
	char owner[OWNER_MAX];
	struct arena a;
	bool promoted;

	acting_owner(ctx, raft_acting(ctx), owner);
	forget_resuming(rs);
	if (app_resumes_work(app_of(ctx)))
		resume_pending_hooks(ctx, c->control, owner);
	arena_init(&a);
	control_each(c->control, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL) {
		bool resuming = is_among(m->servers, r->failed);

		if (r->ended.us != 0 || (!resuming
		    && strcmp(r->token, owner) == 0))
			continue;
		inherit(rs, ctx, r, resuming);
		promoted = app_resumes_work(app_of(ctx)) && !resuming &&
		    key_valid(successor_of(c->control, r, &a));
		if (resuming || promoted)
			adopt(ctx, r, owner);
		if (promoted)
			resume_complete(rs, ctx, r, successor_of(c->control, r, &a));
	}
	arena_fini(&a);
	shared_unref(c);
	if (!app_resumes_work(app_of(ctx)))
		return;
	/* What was adopted is ours by then. */
	command_pack(&b, crash_recoveries, .at = act_wall(ctx),
	    .token = owner, .others = true);
	control_send(ctx, &b);
}

/* ---- when an operation is over ---- */

static void
begin_anew(struct ctx *ctx, struct trouble *t,
    const struct control_recovery *r)
{
	struct buf b = { 0 };
	char owner[OWNER_MAX];

	if (t != NULL && t->inherited != ANALYSIS_NO_PROBLEM)
		t->inherit_until = mono_add(act_now(ctx), INHERIT_FOR);
	command_pack(&b, crash_recoveries, .at = act_wall(ctx),
	    .token = acting_owner(ctx, raft_acting(ctx), owner),
	    .uid = r->uid);
	control_send(ctx, &b);
}

void
resume_one(struct recoveries *rs, struct ctx *ctx,
    const struct msg_move_resumed *m)
{
	const struct control_shared *c = control_shared_ref(ctx);
	const struct control_recovery *r;
	struct control_iter it;
	struct trouble *t, *next;

	/* Whatever became of its record. */
	HASH_ITER (hh, rs->all, t, next)
		if (is_among(m->servers, trouble_key(t)))
			t->resuming = false;
	control_each(c->control, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL) {
		if (r->ended.us != 0 || !is_among(m->servers, r->failed))
			continue;
		t = trouble_find(rs, r->failed);
		if (m->chosen_host[0] != '\0')
			go_on(ctx, t, r, &(struct msg_recovery_resume){
			    .host = m->chosen_host, .port = m->chosen_port,
			    .code = m->code, .error = m->error,
			    .json = m->json, .lost = m->lost });
		else
			begin_anew(ctx, t, r);
	}
	shared_unref(c);
}

/* ---- those that begin anew ---- */

/* Nobody reaches it, and whoever replicated from it lost it. */
static bool
is_still_gone(const struct failure *f)
{
	const struct analysis_facts *a = f->an != NULL ? &f->an->facts : NULL;

	return a != NULL && (a->sight == SIGHT_UNSEEN ||
	    a->sight == SIGHT_GONE) && a->unsettled == 0 && a->valid > 0 &&
	    !analysis_is_heard(a);
}

void
resume_unseen(struct recoveries *rs, struct ctx *ctx, const struct failure *f)
{
	struct trouble *t;

	if (!analysis_unseen(f->an->code) || !is_still_gone(f))
		return;
	t = trouble_find(rs, f->key);
	if (t == NULL)
		t = trouble_add(rs, f->key);
	t->unseen = true;
	t->inherited = f->an->facts.co_primary ? ANALYSIS_DEAD_CO_PRIMARY :
						 ANALYSIS_DEAD_PRIMARY;
	t->inherit_until = mono_add(act_now(ctx), INHERIT_FOR);
	trouble_wait(rs, ctx, t);
}

struct observation
resume_observe(struct trouble *t, struct ctx *ctx, const struct failure *f)
{
	if (t->inherited == ANALYSIS_NO_PROBLEM ||
	    act_now(ctx).us >= t->inherit_until.us)
		return (struct observation){ 0 };
	return confirm_twice(&t->gone_rounds, is_still_gone(f), t->inherited);
}
