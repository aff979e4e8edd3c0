/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A mover's locks: maintenance, one server after the other in key order, so that
 * two movers never wait for each other in a ring.  They are short, extended
 * while the operation runs, and named after their owner (control/owner.h): those
 * of a process that died go at its next start, or when another node leads the
 * raft group.
 */
#include "config.h"

#include "actors/operation/mover_state.h"

#include <stdlib.h>
#include <string.h>

#include "actors/state/control.h"
#include "base/mem.h"
#include "control/record.h"

#define DAEMON_OWNER "orchestrator"

static int
by_key(const void *a, const void *b)
{
	return key_cmp(*(const struct key *)a, *(const struct key *)b);
}

static const struct plan *
plan_of(const struct mover *mv)
{
	return mv->run != NULL ? run_plan(mv->run) : &mv->plan;
}

/* The keys that the plan wants locked, in order; owned by the caller. */
static size_t
wanted(const struct mover *mv, struct key **out)
{
	const struct plan *p = plan_of(mv);
	size_t n = 0;

	*out = mem_alloc(p->servers * sizeof **out);
	for (size_t i = 0; i < p->servers; i++)
		if (p->server[i].locked)
			(*out)[n++] = p->server[i].key;
	if (n > 1)
		qsort(*out, n, sizeof **out, by_key);
	return n;
}

/* Searches the first n locks, which are sorted. */
static bool
has_lock(const struct mover *mv, size_t n, struct key key)
{
	return n > 0 && bsearch(&key, mv->lock, n, sizeof key, by_key) != NULL;
}

bool
mover_locks_fit(const struct mover *mv)
{
	struct key *want;
	size_t n = wanted(mv, &want);
	bool fit = true;

	for (size_t i = 0; fit && i < n; i++)
		fit = has_lock(mv, mv->locked, want[i]);
	mem_free(want);
	return fit;
}

static const char *
owner_of(const struct mover *mv)
{
	return mv->user[0] != '\0' ? mv->user : DAEMON_OWNER;
}

static void
send_lock(struct mover *mv, struct ctx *ctx, size_t i, unsigned ticket)
{
	struct buf b;

	buf_init(&b);
	command_pack(&b, begin_maintenance, .at = act_wall(ctx),
	    .key = mv->lock[i], .owner = owner_of(mv),
	    .reason = plan_of(mv)->title, .duration = MOVER_LOCK,
	    .holder = mv->holder);
	mover_ask(mv, control_send(ctx, &b), ASK_LOCK,
	    ticket, (unsigned)i);
}

static uint32_t
request_unlock(const struct mover *mv, struct ctx *ctx, size_t i)
{
	struct buf b = { 0 };

	command_pack(&b, end_maintenance, .at = act_wall(ctx),
	    .key = mv->lock[i], .holder = mv->holder);
	return control_send(ctx, &b);
}

static void
send_unlock(struct mover *mv, struct ctx *ctx, size_t i)
{
	mover_ask(mv, request_unlock(mv, ctx, i), ASK_UNLOCK, 0, (unsigned)i);
}

/*
 * Each lock is a raft commit. A cluster has at most one failover or switchover, so
 * that one can request several locks together without a deadlock.
 */
static void
request_locks(struct mover *mv, struct ctx *ctx)
{
	size_t window = plan_has_flag(plan_of(mv)->op, PLAN_FAILOVER) ||
	    plan_has_flag(plan_of(mv)->op, PLAN_SWITCHOVER) ? MOVER_LOCKS_AT_ONCE : 1;

	while (mv->requested < mv->locks && mv->requested < mv->locked + window)
		send_lock(mv, ctx, mv->requested++, 0);
}

/* After a refusal: releases the locks that were requested behind it. */
static void
withdraw_requests(struct mover *mv, struct ctx *ctx)
{
	for (size_t i = mv->locked + 1; i < mv->requested; i++)
		request_unlock(mv, ctx, i);
	mv->requested = mv->locked;
}

/*
 * Releases the held locks, and requests them again in key order, together with
 * those that the plan adds. The set only grows, so replanning ends even if each
 * plan chooses other servers.
 */
void
mover_lock_all(struct mover *mv, struct ctx *ctx)
{
	struct key *want;
	size_t n = wanted(mv, &want);

	mv->state = MOVER_LOCKING;
	for (size_t i = 0; i < mv->locked; i++)
		send_unlock(mv, ctx, i);
	mv->locks = mv->locked;
	mv->lock = mem_resize(mv->lock, mv->locks + n + 1, sizeof *mv->lock);
	for (size_t i = 0; i < n; i++)
		if (!has_lock(mv, mv->locked, want[i]))
			mv->lock[mv->locks++] = key_dup(want[i], &mv->arena);
	mem_free(want);
	qsort(mv->lock, mv->locks, sizeof *mv->lock, by_key);
	mv->locked = mv->requested = 0;
	if (mv->locks == 0)
		mover_locks_held(mv, ctx);
	else
		request_locks(mv, ctx);
}

static bool
is_of_other_operation(const struct mover *mv,
    const struct control_maintenance *m)
{
	return m != NULL && m->holder[0] != '\0' &&
	    strcmp(m->holder, mv->holder) != 0;
}

/* Whether this is an unreachable former primary, whose fence needs the lock next. */
static bool
is_left_to_reconciler(const struct mover *mv, struct key key)
{
	const struct plan *p = plan_of(mv);

	if (!run_is_promoted(mv->run) || mv->request.op == NULL ||
	    !key_eq(key, mv->request.server) || key_eq(key, p->chosen))
		return false;
	/* It may have returned by the last stage, which then needs the lock. */
	for (size_t i = 0; p->leaves_source && p->stage != 0 && i < p->servers; i++)
		if (key_eq(p->server[i].key, key) && p->server[i].silent)
			return true;
	return key_eq(key, mv->silent_primary);
}

/*
 * A later stage may change servers that the first stage did not name. They are
 * locked without waiting, because writes may be blocked in the meantime. The stage
 * leaves out a server that another operation has locked.
 */
void
mover_lock_added(struct mover *mv, struct ctx *ctx)
{
	const struct control_shared *c = control_shared_ref(ctx);
	struct key *want;
	size_t n = wanted(mv, &want), held = mv->locked;

	mv->lock = mem_resize(mv->lock, held + n + 1, sizeof *mv->lock);
	for (size_t i = 0; i < n; i++) {
		const struct control_maintenance *m =
		    control_maintenance(c->control, want[i]);

		if (has_lock(mv, held, want[i]) || is_of_other_operation(mv, m) ||
		    is_left_to_reconciler(mv, want[i]))
			continue;
		mv->lock[mv->locked++] = key_dup(want[i], &mv->arena);
		if (m == NULL)
			send_lock(mv, ctx, mv->locked - 1, 1);
	}
	mv->locks = mv->locked;
	qsort(mv->lock, mv->locked, sizeof *mv->lock, by_key);
	mem_free(want);
	shared_unref(c);
}

bool
mover_lacks_lock(const struct mover *mv, struct ctx *ctx, unsigned server)
{
	const struct plan_server *s = &plan_of(mv)->server[server];
	const struct control_shared *c = control_shared_ref(ctx);
	bool lacks = s->locked && (!has_lock(mv, mv->locked, s->key) ||
	    is_of_other_operation(mv, control_maintenance(c->control, s->key)));

	shared_unref(c);
	return lacks;
}

/* Whether the server is the recorded primary, and nothing is replacing it. */
static bool
stays_primary(const struct control *c, struct key key)
{
	return record_has_role(c, key, ROLE_PRIMARY) &&
	    record_of(c, key)->recovery == 0;
}

static bool
was_replaced_while_waiting(const struct mover *mv, struct ctx *ctx)
{
	const struct control_shared *c = control_shared_ref(ctx);
	bool replaced = plan_has_flag(mv->request.op, PLAN_WAITS_AS_PRIMARY) &&
	    !stays_primary(c->control, mv->lock[mv->locked]);

	shared_unref(c);
	return replaced;
}

/* The same holder's lock is made longer. */
void
mover_extend(struct mover *mv, struct ctx *ctx)
{
	if (mv->state == MOVER_LOCKING && mv->kept.len > 0) {
		mover_lock_all(mv, ctx);
		return;
	}
	if (mv->state == MOVER_LOCKING && mv->cancelled != NULL)
		mover_refuse(mv, ctx, ERR_CLOSED, mv->cancelled);
	else if (mv->state == MOVER_LOCKING && was_replaced_while_waiting(mv, ctx))
		mover_refuse(mv, ctx, ERR_BUSY, "a failover or switchover began while "
		    "the command waited for another operation. Check which server is "
		    "the primary");
	else if (mv->state == MOVER_LOCKING)
		request_locks(mv, ctx);
	if (mv->state != MOVER_RUNNING)
		return;
	for (size_t i = 0; i < mv->locked; i++)
		send_lock(mv, ctx, i, 1);
	act_after(ctx, MOVER_LOCK_AGAIN, mover_locks);
}

void
mover_unlock_all(struct mover *mv, struct ctx *ctx)
{
	withdraw_requests(mv, ctx);
	for (size_t i = 0; i < mv->locked; i++) {
		send_unlock(mv, ctx, i);
		mv->ending++;
	}
	mv->locked = mv->requested = 0;
}

void
mover_unlock_early(struct mover *mv, struct ctx *ctx)
{
	bool preempted = !key_is_none(mv->silent_primary);
	size_t kept = 0;

	for (size_t i = 0; i < mv->locked; i++)
		if (is_left_to_reconciler(mv, mv->lock[i]) ||
		    (preempted && run_has_finished_with(mv->run, mv->lock[i])))
			request_unlock(mv, ctx, i);
		else
			mv->lock[kept++] = mv->lock[i];
	mv->locks = mv->locked = mv->requested = kept;
}

/* What a dead process left is undone when whoever has the server is done. */
static void
mover_lock_later(struct mover *mv, struct ctx *ctx, const char *why)
{
	act_log(ctx, LOG_INFO, "Waiting for a maintenance lock: %s", why);
	act_send(ctx, app_of(ctx)->moves, mover_settled, .number = mv->number);
	for (size_t i = 0; i < mv->locked; i++)
		send_unlock(mv, ctx, i);
	mv->locked = mv->requested = 0;
	act_after(ctx, MOVER_LOCK_LATER, mover_locks);
}

/*
 * A user cannot foresee the daemon's own brief operations, such as a comparison.
 * The request waits for those, unless they replace the primary.
 */
static bool
is_behind_automatic_action(const struct mover *mv, const struct control *c)
{
	struct key key = mv->lock[mv->locked];
	const struct control_maintenance *m = control_maintenance(c, key);
	const struct control_cluster_record *r = record_of(c, key);

	return mv->client[0] != '\0' && (r == NULL || r->recovery == 0) &&
	    (m == NULL || strcmp(m->owner, DAEMON_OWNER) == 0);
}

/*
 * An old primary that is back is fenced, by an operation that may take seconds:
 * who wants it to follow the new one need not ask again.  People's maintenance is
 * not waited for.
 */
static bool
is_soon_free(const struct mover *mv, struct ctx *ctx)
{
	const struct control_shared *c = control_shared_ref(ctx);
	bool free = control_operator_lock(c->control, mv->lock[mv->locked]) == NULL;
	bool waits = plan_has_flag(mv->request.op, PLAN_WAITS_FOR_LOCK) ||
	    is_behind_automatic_action(mv, c->control) ||
	    (plan_has_flag(mv->request.op, PLAN_WAITS_AS_PRIMARY) &&
		stays_primary(c->control, mv->lock[mv->locked]));

	shared_unref(c);
	return free && waits &&
	    wall_sub(act_wall(ctx), mv->began).us < MOVER_LOCK_WAIT.us;
}

/* Whether the server has an operator's lock, and that allows this operation. */
static bool
is_maintenance_work(const struct mover *mv, struct ctx *ctx, unsigned i)
{
	const struct control_shared *c = control_shared_ref(ctx);
	bool by_operator = i < mv->locks &&
	    control_operator_lock(c->control, mv->lock[i]) != NULL;
	const char *op = plan_of(mv)->op;

	shared_unref(c);
	/* Automatic actions have no client. */
	return by_operator && (plan_has_flag(op, PLAN_IGNORES_MAINTENANCE) ||
	    (mv->client[0] != '\0' && plan_has_flag(op, PLAN_MAINTENANCE)));
}

static void
on_locked(struct mover *mv, struct ctx *ctx, unsigned i,
    const struct msg_control_ran *r)
{
	bool refused;

	if (mv->state != MOVER_LOCKING || i != mv->locked)
		return;
	refused = r->code != ERR_NONE &&
	    !(r->code == ERR_EXISTS && is_maintenance_work(mv, ctx, i));
	if (refused)
		withdraw_requests(mv, ctx);
	if (refused && mv->kept.len > 0) {
		mover_lock_later(mv, ctx, r->error);
		return;
	}
	if (refused && is_soon_free(mv, ctx)) {
		act_after(ctx, MOVER_LOCK_LOOK, mover_locks);
		return;
	}
	if (refused) {
		mover_refuse(mv, ctx, (enum err_code)r->code, r->error);
		return;
	}
	if (++mv->locked == mv->locks)
		mover_locks_held(mv, ctx);
	else
		request_locks(mv, ctx);
}

void
mover_on_control(struct mover *mv, struct ctx *ctx, const struct msg *m)
{
	const struct msg_control_ran *r = as_control_ran(m);
	struct mover_ask *a = mover_answered(mv, m->serial);
	unsigned i;

	if (a == NULL)
		return;
	i = a->server;
	if (a->what == ASK_LOCK && a->ticket == 0) {
		mover_ask_free(a);
		on_locked(mv, ctx, i, r);
		return;
	}
	if (a->what == ASK_LOCK && r->code != ERR_NONE &&
	    !is_maintenance_work(mv, ctx, i))
		act_log(ctx, LOG_WARNING, "Cannot extend a maintenance lock: %s",
		    r->error);
	else if (a->what >= ASK_PROMOTE)
		mover_on_epoch(mv, ctx, a, r);
	else if (a->what == ASK_UNLOCK || a->what == ASK_RECORD)
		mover_ended_one(mv, ctx);
	mover_ask_free(a);
}
