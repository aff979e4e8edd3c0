/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A replica that has all there is becomes the primary, and the others follow it.
 *
 * With semi-sync, those who are to acknowledge are connected before anybody may
 * write: an acknowledged transaction is on two servers from the first one on.
 * Everybody else follows afterwards: writes do not wait for them.
 */
#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "plan/make.h"
#include "plan/rules/applier_lock.h"
#include "plan/rules/reach.h"
#include "plan/sql.h"
#include "analysis/note.h"

/* Two letters are added; a channel of MySQL 5.7 keeps 96 bytes, others more. */
enum { USER_MAX = 94 };

struct promoting {
	struct making *m;
	const struct member *old, *t;
	struct make_spot spot;
	struct making_list other; /* who is to follow, ackers first */
};

/* ---- who acknowledges ---- */

/* As the plan found it. */
static const struct instance *
before(const struct making *m, const struct member *r)
{
	const struct member *was = plan_found(m->p, m->w, r->in->key)->known;

	return was != NULL ? was->in : r->in;
}

/*
 * What it has still to apply does not keep it from the new commits: by MySQL's
 * GTID it goes on from what it received.  Others begin at what they applied; while
 * the old one serves, that is a moment behind at most.
 */
static bool
is_soon_there(const struct member *r)
{
	return r->in->using_oracle_gtid || r->in->io_state == THREAD_RUNNING ||
	    reach_is_applied(r->in);
}

static bool
cannot_be_stopped(const struct making *m, const struct member *r)
{
	/* Only the polls show row locks and the state of parallel workers. */
	bool was_blocked = applier_blocks_repoint(before(m, r)) ||
	    (plan_found(m->p, m->w, r->in->key)->stalled &&
		!r->in->using_oracle_gtid);

	return m->p->leaves_source && (applier_blocks_repoint(r->in) ||
	    (was_blocked && !reach_is_applied(r->in)));
}

static bool
can_acknowledge(const struct making *m, const struct member *r,
    const struct member *t)
{
	const struct instance *was = before(m, r);

	/* Who lags gets to the new commits late. */
	return world_is_fresh(m->w, r) && make_will_acknowledge(m, was, t) &&
	    !was->io_waits_for_disk && !applier_blocks_repoint(was) &&
	    !note_lags(was->lag_seconds, was->sql_delay,
		m->w->policy->maintenance_lag) && was->sql_delay == 0 &&
	    is_soon_there(r) && !cannot_be_stopped(m, r) &&
	    ((was->io_state != THREAD_STOPPED && was->sql_state != THREAD_STOPPED) ||
		plan_has_flag(m->r->op, PLAN_CHOSEN));
}

static int
by_priority(const void *a, const void *b)
{
	const struct member *const *x = a, *const *y = b;
	uint64_t px = (*x)->in->semi_sync_priority;
	uint64_t py = (*y)->in->semi_sync_priority;

	if (px != py)
		return px > py ? -1 : 1;
	return key_cmp((*x)->in->key, (*y)->in->key);
}

/* Those who can to the front: how many. */
static size_t
put_ackers_first(struct making *m, const struct member *t,
    struct making_list *list)
{
	size_t can = 0;

	for (size_t i = 0; i < list->n; i++) {
		const struct member *r = list->at[i];

		if (!can_acknowledge(m, r, t) || make_needs_relay_log(m, r, t))
			continue;
		list->at[i] = list->at[can];
		list->at[can++] = r;
	}
	if (can > 1)
		qsort(list->at, can, sizeof *list->at, by_priority);
	return can;
}

/* Commits waited for somebody on the old one, so they do on the new one. */
static uint64_t
acks_wanted(struct making *m, const struct instance *old,
    const struct instance *t)
{
	if (!old->semi_sync_source_enabled && t->semi_sync_priority == 0)
		return 0;
	if (!t->semi_sync_available) {
		plan_warn(m->p, "semi-sync is not available on %s: its commits "
		    "will not wait for replicas", make_name(m, t->key));
		return 0;
	}
	if (old->semi_sync_source_enabled && old->semi_sync_wait_count > 0)
		return old->semi_sync_wait_count;
	return t->semi_sync_wait_count > 0 ? t->semi_sync_wait_count : 1;
}

/*
 * Fewer can acknowledge than must: the policy decides what gives way.
 * old_acks: the former primary becomes a semi-sync replica in the same plan.
 */
static void
fit_acks(struct making *m, const struct instance *t, struct make_acks *acks,
    bool old_acks)
{
	const char *name = make_name(m, t->key);
	size_t available = acks->can + old_acks;

	if (available >= acks->wanted)
		return;
	if (!m->w->policy->recover.fewer_acks) {
		plan_warn(m->p, "commits on %s wait for %llu semi-sync replicas, "
		    "but only %zu are available: each commit waits up to %llu ms "
		    "until there are more", name, (unsigned long long)acks->wanted,
		    available,
		    (unsigned long long)t->semi_sync_source_timeout_ms);
		return;
	}
	plan_warn(m->p, "only %zu semi-sync replicas are available: the wait "
	    "count on %s is lowered from %llu (LowerSemiSyncWaitCount)",
	    available, name, (unsigned long long)acks->wanted);
	acks->wanted = available;
}

struct make_acks
make_semi_sync(struct making *m, const struct member *old,
    const struct member *t, struct making_list *others, bool old_follows)
{
	struct make_acks acks = { 0 };
	unsigned st = make_server(m, t);

	if (make_is_managed(m, t)) {
		acks.can = put_ackers_first(m, t, others);
		acks.wanted = make_ack_set(m, old, t, acks.can +
		    (old_follows && make_will_acknowledge(m, old->in, t)));
	} else if ((acks.wanted = acks_wanted(m, old->in, t->in)) > 0) {
		acks.can = put_ackers_first(m, t, others);
		fit_acks(m, t->in, &acks, old_follows &&
		    (make_will_acknowledge(m, old->in, t) ||
			t->in->semi_sync_replica_enabled));
	}
	if (acks.wanted > 0 && t->in->semi_sync_wait_count > 0 &&
	    t->in->semi_sync_wait_count != acks.wanted)
		make_step(m, (struct step){ .verb = DO_SEMI_SYNC_COUNT,
			.server = st, .to = PLAN_NOBODY,
			.number = (int64_t)acks.wanted, .limit = MAKE_HASTE,
			.why = "same wait count as on the former primary" });
	m->p->acks = acks.wanted;
	return acks;
}

void
make_semi_source(struct making *m, const struct member *t, bool on)
{
	if (t->in->semi_sync_source_enabled == on)
		return;
	make_step(m, (struct step){ .verb = DO_SEMI_SYNC_SOURCE,
		.server = make_server(m, t), .to = PLAN_NOBODY, .number = on,
		.limit = MAKE_HASTE, .why = on ? "its first commit must already "
		    "wait for a replica" : "no semi-sync replica is available" });
}

/* ---- who follows ---- */

bool
make_can_connect(const struct member *r)
{
	return instance_is_replica(r->in) && !sql_is_locked(r->in) &&
	    strlen(r->in->replication_user) <= USER_MAX;
}

void
make_lock_out(struct making *m, const struct member *r)
{
	if (make_can_connect(r))
		make_step(m, (struct step){ .verb = DO_LOCK_OUT,
			.server = make_server(m, r), .to = PLAN_NOBODY,
			.needs = MUST(ALL_APPLIED), .limit = MAKE_HASTE,
			.spare = true, .why = "after a restart it must not "
			    "acknowledge commits of the former primary" });
}

/*
 * Before another one is written to, who cannot follow that is cut off from the old
 * one: a restart would have it acknowledge there.  But nobody waits for who is slow.
 */
static void
cut_off(struct making *m, const struct member *r)
{
	if (r->in->semi_sync_replica_enabled && world_is_fresh(m->w, r) &&
	    r->in->io_state == THREAD_STOPPED && reach_is_applied(r->in))
		make_lock_out(m, r);
}

typedef enum err_code follow_fn(struct making *m, const struct member *r,
    const struct member *t, const struct make_spot *spot);

static void
follow(const struct promoting *pr, size_t from, size_t to, follow_fn *way,
    bool spare)
{
	struct making *m = pr->m;

	for (size_t i = from; i < to; i++) {
		const struct member *r = pr->other.at[i];
		struct making quiet = *m;
		struct err err = ERR_INIT;
		size_t first = m->p->steps;

		make_track(m, r);
		quiet.err = &err;
		quiet.track = m->track;
		if (way(&quiet, r, pr->t, &pr->spot) != ERR_NONE) {
			plan_lose(m->p, r->in->key, "%s", err.text);
			if (spare)
				cut_off(m, r);
		}
		for (; first < m->p->steps; first++)
			m->p->step[first].spare = spare;
	}
	make_trunk(m);
}

/* Its lag, before all stopped, is more than the others are to wait for. */
static bool
is_postponed(const struct making *m, const struct member *r)
{
	const struct nullint *lag = &before(m, r)->lag_seconds;
	int64_t max = m->w->policy->recover.postpone_lag.us / 1000000;

	return max > 0 && lag->valid && lag->v >= max;
}

/* Who is postponed comes last. */
static size_t
put_off(struct promoting *pr, size_t first)
{
	size_t end = pr->other.n;

	for (size_t i = pr->other.n; i-- > first;) {
		const struct member *r = pr->other.at[i];

		if (!is_postponed(pr->m, r))
			continue;
		pr->other.at[i] = pr->other.at[--end];
		pr->other.at[end] = r;
	}
	return end;
}

/* ---- the promotion ---- */

static void
write_here(const struct promoting *pr)
{
	struct making *m = pr->m;
	unsigned st = make_server(m, pr->t);

	m->p->no_return = (unsigned)m->p->steps;
	make_step(m, (struct step){ .verb = DO_WRITABLE, .server = st,
		.to = PLAN_NOBODY, .needs = MUST(STOPPED), .limit = MAKE_HASTE,
		.why = "promotion" });
	/* It may have restarted, and begun again. */
	make_step(m, (struct step){ .verb = DO_RESET_REPLICA, .server = st,
		.to = PLAN_NOBODY, .limit = MAKE_HASTE, .number = 1,
		.why = "it must not reconnect to the former primary" });
}

/* Somebody else makes it writable: a hook, or a person. */
static void
leave_to_others(const struct promoting *pr)
{
	struct making *m = pr->m;
	unsigned st = make_server(m, pr->t);

	m->p->no_return = (unsigned)m->p->steps;
	make_step(m, (struct step){ .verb = DO_READ, .server = st,
		.to = PLAN_NOBODY, .needs = MUST(STOPPED), .limit = MAKE_HASTE,
		.why = "it becomes the source of the other replicas, but stays "
		    "read-only (ApplyMySQLPromotionAfterMasterFailover)" });
	if (m->w->policy->recover.detach_promoted)
		make_step(m, (struct step){ .verb = DO_DETACH, .server = st,
			.to = PLAN_NOBODY,
			.why = "it must not reconnect to the former primary "
			    "(MasterFailoverDetachReplicaMasterHost)" });
	/* Any later change of source ends a detachment, but keeps the user. */
	else if (sql_is_locked(pr->t->in))
		make_step(m, (struct step){ .verb = DO_DETACH, .server = st,
			.to = PLAN_NOBODY,
			.why = "restore its replication user, and keep it from "
			       "acknowledging to the former primary" });
}

/* A change of source would hang on it, and delay the promotion. */
static bool
has_full_disk(const struct making *m, const struct member *r)
{
	return m->p->leaves_source && before(m, r)->io_waits_for_disk;
}

static void
list_others(struct promoting *pr, const struct making_list *others)
{
	struct plan *p = pr->m->p;

	pr->other.at = arena_alloc(&p->arena, (others->n + 1) *
	    sizeof *pr->other.at);
	for (size_t i = 0; i < others->n; i++) {
		const struct member *r = others->at[i];
		bool lost = false;

		if (has_full_disk(pr->m, r))
			plan_lose(p, r->in->key, "its disk is full");
		for (size_t k = 0; k < p->losts; k++)
			lost |= key_eq(p->lost[k].key, r->in->key);
		if (!lost && !key_eq(r->in->key, pr->t->in->key))
			pr->other.at[pr->other.n++] = r;
	}
}

/* Both logs stand still, and it has executed all of the old one's until there. */
static struct make_spot
spot_of(const struct making *m, const struct member *old,
    const struct member *t)
{
	struct make_spot spot = { .old = old, .in_old.file = "",
		.own.file = "", .old_serves = world_is_fresh(m->w, old) };

	if (m->p->way == MAKE_RELAYED)
		spot.relay = make_relay(m, old);
	if (!make_has_log(m, old, t) || !t->in->read_only)
		return spot;
	spot.in_old = t->in->exec_coord;
	spot.own = t->in->self_coord;
	return spot;
}

/*
 * Whoever can acknowledge to the old one is turned away from it before another one
 * is written to: that holds if it restarts.  One that lacks something, and has no
 * GTID, cannot follow yet, and is locked out.  But nobody waits for who is slow.
 */
static enum err_code
turn_soon(struct making *m, const struct member *r, const struct member *t,
    const struct make_spot *spot)
{
	bool gtid = may_speak(r->in, t->in) != MAY_NO_GTID;

	if (!r->in->semi_sync_replica_enabled || make_needs_relay_log(m, r, t) ||
	    cannot_be_stopped(m, r))
		return ERR_NONE;
	if (!gtid && !coord_eq(&r->in->exec_coord, &spot->in_old)) {
		cut_off(m, r);
		return ERR_NONE;
	}
	return make_turn(m, r, t, spot);
}

/* A distant candidate gets semi-sync in its own track, while replicas connect to it. */
bool
make_defers_semi_source(const struct making *m)
{
	return m->p->acks > 0 && round_trip_is_long(m->p->round_trip);
}

/*
 * Those who are to acknowledge its first commits; value: how many. They must be fully
 * connected: a GRANT that waits for an acknowledgement would block their handshake.
 */
static size_t
attach_ackers(struct promoting *pr, enum make_part part)
{
	struct making *m = pr->m;
	struct make_acks acks = make_semi_sync(m, pr->old, pr->t, &pr->other,
	    false);
	size_t first;

	if (part != MAKE_ACKERS || !make_defers_semi_source(m))
		make_semi_source(m, pr->t, acks.wanted > 0);
	/* One more than are needed, for one may fail. */
	first = acks.can <= acks.wanted ? acks.can : acks.wanted + 1;
	follow(pr, 0, first, make_follow, true);
	return first;
}

/* They were turned to it before it was written to. */
static void
go_on(const struct promoting *pr)
{
	struct making *m = pr->m;

	for (size_t i = 0; i < m->p->servers; i++) {
		const struct plan_server *s = &m->p->server[i];
		const struct member *r = world_find(m->w, s->key);

		if (r == NULL || s->known == NULL || !make_is_source(pr->t, r) ||
		    !make_is_source(pr->old, s->known) ||
		    r->in->io_state != THREAD_STOPPED)
			continue;
		make_track(m, r);
		make_go_on(m, r);
	}
	make_trunk(m);
}

static void
promote(struct promoting *pr, size_t first)
{
	struct making *m = pr->m;
	size_t soon;

	if (m->w->policy->recover.promote)
		write_here(pr);
	else
		leave_to_others(pr);
	go_on(pr);
	soon = put_off(pr, first);
	follow(pr, first, soon, make_follow, false);
	if (soon < pr->other.n)
		make_step(m, (struct step){ .verb = DO_READ,
			.server = make_server(m, pr->t), .to = PLAN_NOBODY,
			.why = "lagging replicas are repointed last "
			    "(PostponeReplicaRecoveryOnLagMinutes)" });
	follow(pr, soon, pr->other.n, make_follow, false);
	make_bulk(m, m->w->policy->side_by_side);
}

enum err_code
make_promote(struct making *m, const struct member *old,
    const struct member *t, const struct making_list *others,
    enum make_part part)
{
	struct promoting pr = { .m = m, .old = old, .t = t,
		.spot = spot_of(m, old, t) };
	size_t first = 0;

	if (m->p->way == MAKE_RELAYED && pr.spot.relay == NULL)
		return err_set(m->err, ERR_UNREACHABLE, "no binlog server of %s "
		    "is reachable", make_name(m, old->in->key));
	/* By file and position the last step has seen to it. */
	if ((t->in->using_oracle_gtid || t->in->using_mariadb_gtid) &&
	    !reach_is_applied(t->in))
		return err_set(m->err, ERR_INVALID,
		    "%s has not applied its relay log, which would be lost",
		    make_name(m, t->in->key));
	make_loss(m, old, t);
	list_others(&pr, others);
	if (part != MAKE_REST)
		first = attach_ackers(&pr, part);
	else
		put_ackers_first(m, t, &pr.other);
	if (part == MAKE_REST && make_defers_semi_source(m))
		make_semi_source(m, t, true); /* if that track has failed */
	if (part != MAKE_ACKERS)
		promote(&pr, first);
	else
		follow(&pr, first, pr.other.n, turn_soon, true);
	return ERR_NONE;
}

/* ---- who could not ---- */

/* Servers that wait for who leads start read-only. */
static void
write_again(struct making *m, const struct member *old,
    const struct member *t)
{
	if (!t->in->read_only || !m->w->policy->recover.promote)
		return;
	if (old->in->semi_sync_source_enabled && t->in->semi_sync_available)
		make_semi_source(m, t, true);
	make_step(m, (struct step){ .verb = DO_WRITABLE,
		.server = make_server(m, t), .to = PLAN_NOBODY,
		.needs = MUST(STOPPED), .limit = MAKE_HASTE,
		.why = "the new primary has restarted since its promotion" });
}

enum err_code
make_leave_behind(struct making *m, const struct member *old,
    const struct member *t)
{
	struct making_list list;
	enum err_code code = make_replicas(m, old, t, false, &list);

	if (code != ERR_NONE)
		return code;
	if (!world_is_fresh(m->w, t))
		return err_set(m->err, ERR_UNREACHABLE,
		    "%s has replaced %s, but is now unreachable: %.200s",
		    make_name(m, t->in->key), make_name(m, old->in->key),
		    t->health.error);
	write_again(m, old, t);
	make_other_channels_follow(m, old, t);
	for (size_t i = 0; i < list.n; i++) {
		const struct member *r = list.at[i];

		plan_lose(m->p, r->in->key, "still replicates from %s",
		    make_name(m, old->in->key));
		if (!m->w->policy->recover.detach_lost ||
		    !world_is_fresh(m->w, r) || has_full_disk(m, r))
			continue;
		make_track(m, r);
		if (make_ahead(m, r, t, old) != NULL ||
		    make_needs_relay_log(m, r, t)) {
			make_stop(m, r, 0, "its relay log may have the only copy "
			    "of transactions, and is kept");
			continue;
		}
		make_stop(m, r, 0, "required to change the source");
		make_step(m, (struct step){ .verb = DO_DETACH,
			.server = make_server(m, r), .to = PLAN_NOBODY,
			.needs = MUST(STOPPED),
			.why = "it must not reconnect to the former primary" });
	}
	make_trunk(m);
	make_end_binlog_readers(m, old);
	return ERR_NONE;
}
