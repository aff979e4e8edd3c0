/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The sequence that opens a primary. Its stages follow from top to bottom. Each
 * appends steps to the plan. The executor runs them, and asks for the next
 * stage with new probes. A failure before the point of no return is rolled
 * back.
 *
 * Operation   File              Former primary      Candidate
 * failover    make_failover.c   loses its replicas  ranked (rules/successor.c)
 * switchover  make_takeover.c   is set read-only    named, or ranked
 * promote     make_chosen.c     is fenced           named
 * failback    make_take_back.c  has no replicas     the primary before it
 *
 * Every candidate passes eligibility_obstacle() in rules/eligibility.c.
 */
#include "config.h"

#include "plan/failover/promotion/promotion.h"

#include <assert.h>

#include "plan/rules/reach.h"
#include "plan/sql.h"

/* Whether the plan has such a step, at index "from" or later. */
static bool
has_step(const struct plan *plan, size_t from, enum verb verb,
    const struct member *server)
{
	for (size_t i = from; i < plan->steps; i++)
		if (plan->step[i].verb == verb &&
		    key_eq(plan->server[plan->step[i].server].key,
			server->in->key))
			return true;
	return false;
}

/*
 * A switchover asks when its step runs, with the need FENCED. plan.unfenced has
 * the writers that an operator has accepted.
 */
static bool
former_is_writable(const struct promotion *p, const struct promotion_kind *kind)
{
	return (kind->needs & MUST(FENCED)) == 0 && p->m->p->unfenced.n == 0 &&
	       p->former != NULL && world_is_fresh(p->m->w, p->former) &&
	       !p->former->in->read_only;
}

/*
 * 1. STAGE_STOP_WRITES. No position is final while the former primary can still
 * commit, so this comes first. A switchover also catches up in this stage: it
 * knows its candidate, and every further stage would block writes for longer.
 */
static enum err_code
stop_writes(struct promotion *p, const struct promotion_kind *kind)
{
	p->m->p->stage = kind->catch_up != NULL ? STAGE_CATCH_UP : STAGE_SECURE;
	return kind->stop_writes(p);
}

/*
 * 2. STAGE_CATCH_UP. The candidate is chosen by the final positions, applies
 * its relay log, and fetches what other servers have. That precedes all
 * repointing, which discards relay logs. The fence hooks come last, so that no
 * host is powered off without a candidate.
 */
static enum err_code
catch_up(struct promotion *p, const struct promotion_kind *kind)
{
	struct making *m = p->m;
	enum err_code code;

	m->p->stage = STAGE_SECURE;
	code = kind->catch_up(p);
	if (code == ERR_NONE && m->p->stage == STAGE_SECURE &&
	    p->former != NULL)
		make_fence_hooks(m, p->former);
	return code;
}

/*
 * If a MariaDB candidate restarts between its first write and RESET SLAVE ALL,
 * it can fetch more from the former primary, and log that with the sequence
 * number of its own write. A replica at that position would skip the write.
 */
static bool
may_log_out_of_order(const struct promotion *p)
{
	const struct instance *in = p->candidate->in;

	return sql_is_mariadb(in) && !in->mariadb_strict_mode &&
	       (!in->using_mariadb_gtid || reach_is_applied(in)) &&
	       !p->stays_read_only && p->m->p->way != MAKE_RELAYED &&
	       p->former != NULL && make_is_source(p->former, p->candidate);
}

/*
 * 3. STAGE_SECURE. The first commit must be as durable as the last one, so
 * semi-sync is enabled and its replicas connect now. Any earlier, it would have
 * blocked the candidate's SQL thread. A stopped I/O thread starts again with
 * its server, so the candidate's replication user is disabled too.
 */
static void
secure(struct promotion *p, const struct promotion_kind *kind)
{
	struct making *m = p->m;
	bool verified = p->former_may_commit && kind->check_cut_off != NULL;
	/* That saves a distant candidate the round trips of one step. */
	bool deferred =
	    verified && m->p->acks > 0 && round_trip_is_long(m->p->round_trip);

	if (!deferred)
		make_semi_source(m, p->candidate, m->p->acks > 0);
	if (kind->connect_semi_sync_replicas != NULL)
		kind->connect_semi_sync_replicas(p);
	if (p->former_may_commit && !verified) {
		/* On the trunk, where its failure ends the operation. */
		make_lock_out(m, p->candidate);
	} else if (verified ||
		   (!kind->is_switchover && may_log_out_of_order(p))) {
		make_track(m, p->candidate);
		make_lock_out(m, p->candidate);
		if (deferred)
			make_semi_source(m, p->candidate, true);
		make_trunk(m);
	}
	if (verified)
		m->p->stage = STAGE_OPEN;
}

/* The executor passes the write gate and commits the epoch within this step. */
static void
set_writable(const struct promotion *p, uint64_t needs, const char *why)
{
	struct step step = { .verb = DO_WRITABLE, .needs = needs, .why = why };

	step.to = (needs & MUST(FENCED)) != 0 ? make_held(p->m, p->former)
					      : PLAN_NOBODY;
	step.server = make_held(p->m, p->candidate);
	step.limit = MAKE_HASTE;
	make_step(p->m, step);
}

static void
leave_read_only(const struct promotion *p)
{
	make_quick_step(p->m, p->candidate, DO_READ, MUST(STOPPED),
	    "it becomes the source of the other replicas, "
	    "but stays read-only (ApplyMySQLPromotionAfterMasterFailover)");
	if (p->m->w->policy->recover.detach_promoted)
		make_plain_step(p->m, p->candidate, DO_DETACH, 0,
		    "it must not reconnect to the former primary (MasterFailoverDetachReplicaMasterHost)");
	/* Any later change of source ends a detachment, but keeps the user. */
	else if (sql_is_locked(p->candidate->in))
		make_plain_step(p->m, p->candidate, DO_DETACH, 0,
		    "restore its replication user, and keep it from acknowledging to the former primary");
}

void
promotion_remove_source(const struct promotion *p)
{
	if (!key_is_none(p->candidate->in->source_key))
		make_quick_step(p->m, p->candidate, DO_RESET_REPLICA, 0,
		    "it must not reconnect to the former primary")
		    ->number = 1;
}

/*
 * 4. STAGE_OPEN. Clearing read_only is the point of no return: a client may
 * commit at once, and a rollback would lose that. From here on, the journal is
 * replayed after a crash. RESET REPLICA ALL follows, because it cannot be
 * rolled back. The other replicas are repointed afterwards, so that writes do
 * not wait for them.
 */
static void
open_candidate(
    struct promotion *p, const struct promotion_kind *kind, size_t first_step)
{
	struct plan *plan = p->m->p;
	const struct member *t = p->candidate;

	assert(p->m->track == 0); /* all earlier steps have ended */
	assert(!former_is_writable(p, kind));
	/* The step itself checks that no more transactions can arrive. */
	assert(kind->needs & (MUST(STOPPED) | MUST(NO_REPLICA) | MUST(FENCED)));
	/* The plan needs no consent that the request has not given. */
	assert((plan->consent & ~p->m->r->waivers) == 0);
	/* The first commit will wait for its acknowledgements. */
	assert(plan->acks == 0 || t->in->semi_sync_source_enabled ||
	       has_step(plan, first_step, DO_SEMI_SYNC_SOURCE, t));
	/* No earlier step has done what cannot be rolled back. */
	assert(!has_step(plan, first_step, DO_WRITABLE, t));
	assert(!has_step(plan, first_step, DO_RESET_REPLICA, t));

	make_warn_event_obstacle(p->m, t);
	if (p->former != NULL)
		make_warn_event_obstacle(p->m, p->former);
	plan->no_return = (unsigned)plan->steps;
	if (p->stays_read_only)
		leave_read_only(p);
	else
		set_writable(p, kind->needs, "promotion");
	/* In a switchover, the former primary first copies that channel. */
	if (!p->stays_read_only && !kind->is_switchover)
		promotion_remove_source(p);
	if (kind->repoint != NULL) {
		kind->repoint(p);
		plan->stage = STAGE_FINISH;
	}
}

static void
reopen(const struct promotion *p, const struct promotion_kind *kind)
{
	const struct world *w = p->m->w;
	const struct control_cluster_record *r =
	    record_of(w->control, p->candidate->in->key);
	/* A plan that was resumed from the journal does not know plan.acks. */
	bool waited = r != NULL ? record_tenure(w->control, r)->acks > 0
				: p->former != NULL &&
				      p->former->in->semi_sync_source_enabled;
	bool former_answers =
	    kind->is_switchover && world_is_fresh(w, p->former);

	if (p->m->p->acks > 0 ||
	    (waited && p->candidate->in->semi_sync_available))
		make_semi_source(p->m, p->candidate, true);
	set_writable(p, former_answers ? MUST(FENCED) : MUST(STOPPED),
	    "the new primary has restarted since its promotion");
}

static enum err_code
report_unreachable(const struct promotion *p, const struct promotion_kind *kind)
{
	const char *name = make_name(p->m, p->candidate->in->key);
	const char *former = make_name(p->m, p->m->r->server);
	const char *error = p->candidate->health.error;

	if (!kind->is_switchover)
		return err_set(p->m->err, ERR_UNREACHABLE,
		    "%s has replaced %s, but is now unreachable: %.200s", name,
		    former, error);
	return err_set(p->m->err, ERR_UNREACHABLE,
	    "the new primary %s, which replaced %s, is now unreachable: %.120s. "
	    "%s stays read-only to prevent split brain. If the new primary is permanently lost, "
	    "run orchestrator-client -c recover -i %s (this gives up transactions that only it has)",
	    name, former, error, former, name);
}

/*
 * 5. STAGE_FINISH. The new primary may have restarted or failed while its
 * replicas moved. That is checked before any server is given up, because the
 * next failover would need it.
 */
static enum err_code
finish(struct promotion *p, const struct promotion_kind *kind)
{
	struct making *m = p->m;
	size_t first_step = m->p->steps;

	if (!world_is_fresh(m->w, p->candidate))
		return report_unreachable(p, kind);
	if (p->candidate->in->read_only && !p->stays_read_only)
		reopen(p, kind);
	if (kind->handle_remaining != NULL)
		kind->handle_remaining(p);
	if (p->former != NULL &&
	    !has_step(m->p, first_step, DO_START, p->former) &&
	    !(kind->is_switchover && m->w->policy->keep_clients))
		make_end_binlog_readers(m, p->former);
	return ERR_NONE;
}

enum err_code
promotion_plan(struct promotion *p, const struct promotion_kind *kind)
{
	struct making *m = p->m;
	size_t first_step = m->p->steps;
	enum err_code code;

	if (m->stage == STAGE_STOP_WRITES)
		return stop_writes(p, kind);
	/* The former primary can return at any time. */
	if (m->stage <= STAGE_OPEN && former_is_writable(p, kind))
		return err_set(m->err, ERR_INVALID,
		    "%s is reachable and writable. A failover would cause split brain",
		    make_name(m, p->former->in->key));
	if (m->stage == STAGE_CATCH_UP)
		return catch_up(p, kind);
	if ((code = make_known(m, m->p->chosen, &p->candidate)) != ERR_NONE)
		return code;

	switch (m->stage) {
	case STAGE_SECURE:
		if (kind->prepare != NULL &&
		    (code = kind->prepare(p)) != ERR_NONE)
			return code;
		secure(p, kind);
		/* Only check_cut_off() needs new probes between the two. */
		if (m->p->stage != STAGE_OPEN)
			open_candidate(p, kind, first_step);
		return ERR_NONE;
	case STAGE_OPEN:
		if ((code = kind->check_cut_off(p)) != ERR_NONE)
			return code;
		if (m->p->acks > 0) /* after a failed track, or a restart */
			make_semi_source(m, p->candidate, true);
		open_candidate(p, kind, first_step);
		return ERR_NONE;
	default: return finish(p, kind);
	}
}
