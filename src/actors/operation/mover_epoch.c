/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An operation and the cluster record: asks the write gate, commits the epoch
 * of a promotion before the server is made writable, and aborts that epoch if
 * the server certainly was not.
 */
#include "config.h"

#include "actors/operation/mover_state.h"
#include "analysis/rewind.h"
#include "base/mem.h"
#include "plan/rules/durability.h"
#include "authority/write_gate.h"

static bool
has_flag(const struct mover *mv, enum plan_flags flag)
{
	return plan_has_flag(run_plan(mv->run)->op, flag);
}

/* CAUSES: the operation promotes no server. */
static enum tenure_cause
cause_of(const struct mover *mv)
{
	if (has_flag(mv, PLAN_FAILOVER))
		return CAUSE_FAILOVER;
	if (has_flag(mv, PLAN_SWITCHOVER))
		return CAUSE_SWITCHOVER;
	return has_flag(mv, PLAN_PROMOTES) ? CAUSE_OPERATOR : CAUSES;
}

void
mover_enter_epoch(struct mover *mv, struct ctx *ctx)
{
	const struct control_shared *c = control_shared_ref(ctx);
	const struct plan *p = run_plan(mv->run);
	const struct control_cluster_record *r =
	    mv->request.op != NULL ? record_of(c->control, mv->request.server)
	    : p->servers > 0	   ? record_of(c->control, p->server[0].key)
				   : NULL;

	if (r != NULL) {
		mv->cluster = r->id;
		mv->epoch = r->epoch;
		/* An earlier process may have committed it. */
		if (mv->kept.len > 0 && cause_of(mv) != CAUSES &&
		    r->recovery != 0 &&
		    record_tenure(c->control, r)->recovery == r->recovery)
			mv->committed = key_dup(r->primary, &mv->arena);
	}
	shared_unref(c);
}

/* Under DurabilityPolicy, commits on a primary wait without a timeout. */
static void
require_acks(struct mover *mv, uint64_t acks)
{
	if (acks > 0)
		mv->durability =
		    (struct durability){ acks, DURABILITY_TIMEOUT_MS, true };
}

/* These commands name the new epoch, so they fail if the promotion has. */
static void
demote_writers(
    const struct mover *mv, struct ctx *ctx, const struct write_request *q)
{
	struct keys writers = run_plan(mv->run)->demoted;
	struct buf b = { 0 };

	for (size_t i = 0; i < writers.n; i++) {
		const struct control_cluster_member *row =
		    record_member(q->world->control, writers.at[i]);

		if (row == NULL)
			continue;
		command_pack(&b, update_member, .at = act_wall(ctx),
		    .key = row->key, .epoch = q->record->epoch + 1,
		    .old_role = row->role, .role = ROLE_FORMER_PRIMARY,
		    .source = row->source, .read_only = row->read_only,
		    .detail = "", .owner = mv->owner);
		control_send(ctx, &b);
	}
}

static void
commit(struct mover *mv, struct ctx *ctx, const struct run_order *o,
    const struct write_request *q)
{
	const struct plan *p = run_plan(mv->run);
	const struct instance *in = q->server->in;
	struct command_promote c = record_promote_command(q->record, q->server,
	    q->record->recovery != 0 ? cause_of(mv) : CAUSE_OPERATOR,
	    act_wall(ctx), &mv->arena);
	char position[COORD_TEXT_MAX];
	struct key key = in->key;
	struct buf b = { 0 };

	if (record_of(q->world->control, key) != q->record) {
		command_pack(&b, join_cluster, .at = c.at,
		    .cluster = q->record->id, .members = { .at = &key, .n = 1 },
		    .owner = mv->owner);
		control_send(ctx, &b);
	}
	mv->durability = promotion_durability(q, p->acks);
	if (p->ack_members != NULL) {
		require_acks(mv, p->acks);
		command_pack(&b, put_ack_set, .at = c.at, .key = key,
		    .epoch = c.epoch + 1, .promotion = true,
		    .established = true, .acks = p->acks,
		    .members = p->ack_members, .owner = mv->owner);
		control_send(ctx, &b);
	}
	c.acks = mv->durability.acks;
	c.ack_timeout = mv->durability.timeout_ms;
	c.waits_alone = mv->durability.waits_alone;
	c.position = coord_text(
	    coord_is_none(&p->own) ? &in->self_coord : &p->own, position);
	c.owner = mv->owner;
	command_pack_promote(&b, &c);
	mover_ask(mv, control_send(ctx, &b), ASK_PROMOTE, o->ticket, o->server);
	demote_writers(mv, ctx, q);
}

/* The operator keeps a rewound primary: its history starts a new epoch. */
static void
accept_rewound(struct mover *mv, struct ctx *ctx, const struct run_order *o,
    const struct write_request *q)
{
	const struct control_cluster_tenure *t =
	    record_tenure(q->world->control, q->record);
	struct command_promote c = record_promote_command(
	    q->record, q->server, CAUSE_OPERATOR, act_wall(ctx), &mv->arena);
	struct buf b = { 0 };

	c.established = true;
	c.acks = t->acks;
	c.ack_timeout = t->ack_timeout;
	c.waits_alone = t->waits_alone;
	c.owner = mv->owner;
	command_pack_promote(&b, &c);
	mover_ask(mv, control_send(ctx, &b), ASK_RELEASE, o->ticket, o->server);
}

/* Returns true if the answer waits for a control command. */
static bool
decide(struct mover *mv, struct ctx *ctx, const struct run_order *o,
    struct write_request *q, struct err *err)
{
	const struct control_cluster_tenure *t =
	    record_tenure(q->world->control, q->record);
	const struct control_ack_set *set =
	    ack_set_of(q->world->control, q->record->primary);
	bool primary = key_eq(q->server->in->key, q->record->primary);
	struct buf b = { 0 };

	if (primary)
		mv->durability = (struct durability){ t->acks, t->ack_timeout,
			t->waits_alone };
	if (primary && set != NULL)
		require_acks(mv, set->acks);
	/* An operator's set-writeable overrides the gate, and releases a fence.
	 */
	if (has_flag(mv, PLAN_OVERRIDES_GATE)) {
		if (!q->server->in->semi_sync_available ||
		    (t->cause != CAUSE_ADOPTION && t->cause != CAUSE_OPERATOR &&
			!server_restarted(q->server, t->booted)))
			mv->durability = (struct durability){ 0 };
		if (primary &&
		    rewind_of(q->world->control, q->record->primary) != NULL) {
			accept_rewound(mv, ctx, o, q);
			return true;
		}
		if (!record_is_left_behind(
			q->world->control, q->server->in->key))
			return false;
		command_pack(&b, release_member, .at = act_wall(ctx),
		    .key = q->server->in->key);
		mover_ask(mv, control_send(ctx, &b), ASK_RELEASE, o->ticket,
		    o->server);
		return true;
	}
	q->kind = o->rollback ? WRITE_ROLLBACK
		  : cause_of(mv) != CAUSES && key_is_none(mv->committed)
		      ? WRITE_PROMOTE
		      : WRITE_REOPEN;
	q->forced = cause_of(mv) != CAUSES &&
		    (mv->request.force || cause_of(mv) != CAUSE_FAILOVER);
	q->chosen = has_flag(mv, PLAN_CHOSEN) && !o->rollback;
	if (q->kind == WRITE_REOPEN && primary && !q->server->in->read_only)
		return false;
	if (may_make_writable(q, err) != ERR_NONE || q->kind != WRITE_PROMOTE)
		return false;
	commit(mv, ctx, o, q);
	return true;
}

void
mover_authorize(struct mover *mv, struct ctx *ctx, const struct run_order *o)
{
	struct write_request q = { .server = run_facts(mv->run, o->server) };
	struct err err = ERR_INIT;
	struct world_board b;
	bool waits;

	q.record = world_board_open_record(&b, ctx, mv->cluster);
	/* The record was created or replaced after the operation began. */
	if (q.record == NULL) {
		world_board_close(&b);
		mover_enter_epoch(mv, ctx);
		q.record = world_board_open_record(&b, ctx, mv->cluster);
	}
	q.world = &b.world;
	q.epoch = mv->epoch;
	mv->durability = (struct durability){ 0 };
	waits = q.record != NULL && decide(mv, ctx, o, &q, &err);
	world_board_close(&b);
	if (!waits)
		run_feed(mv->run, o->ticket,
		    &(struct run_reply){ .code = err.code,
			.error = err.text,
			.durability = mv->durability },
		    act_now(ctx));
}

bool
mover_abort_epoch(struct mover *mv, struct ctx *ctx)
{
	struct buf b = { 0 };

	if (key_is_none(mv->committed) || cause_of(mv) == CAUSE_OPERATOR ||
	    run_may_have_promoted(mv->run))
		return mv->aborting;
	command_pack(&b, abort_promotion, .at = act_wall(ctx),
	    .primary = mv->committed, .epoch = mv->epoch, .owner = mv->owner);
	mover_ask(mv, control_send(ctx, &b), ASK_ABORT, 0, 0);
	mv->committed = KEY_NONE;
	mv->aborting = true;
	return true;
}

void
mover_on_epoch(struct mover *mv, struct ctx *ctx, const struct mover_ask *a,
    const struct msg_control_ran *r)
{
	if (a->what == ASK_PROMOTE && r->code == ERR_NONE) {
		control_result_id(r->result, &mv->epoch);
		mv->committed = key_dup(
		    run_plan(mv->run)->server[a->server].key, &mv->arena);
	}
	if (a->what == ASK_ABORT)
		mv->aborting = false;
	else
		run_feed(mv->run, a->ticket,
		    &(struct run_reply){ .code = (enum err_code)r->code,
			.error = r->error,
			.durability = mv->durability },
		    act_now(ctx));
	mover_drive(mv, ctx);
}

void
mover_release_detached(struct mover *mv, struct ctx *ctx)
{
	struct buf b = { 0 };

	if (mv->run == NULL || mv->request.op == NULL ||
	    !has_flag(mv, PLAN_LEAVES_CLUSTER) || run_failed(mv->run, NULL) ||
	    !record_has_role(mv->world->board.world.control, mv->request.server,
		ROLE_REPLICA))
		return;
	command_pack(
	    &b, release_member, .at = act_wall(ctx), .key = mv->request.server);
	mover_ask(mv, control_send(ctx, &b), ASK_RECORD, 0, 0);
	mv->ending++;
}
