/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A run whose cluster's primary has stopped answering, and that holds locks
 * which a reconnect check or a failover needs.
 *
 * While the failure is only suspected, the primary may return, and must then be
 * writable again. So its rollback still waits for it, but comes last. Once the
 * failure is confirmed, nothing more is sent to it.
 */
#include "config.h"

#include "plan/exec/run_impl.h"

const struct run_reply run_no_response = { .code = ERR_TIMEOUT,
	.error = "the server does not respond" };

bool
run_is_silent_primary(const struct run *r, struct key key)
{
	return r->primary_state != PRIMARY_ANSWERS && key_eq(r->primary, key);
}

bool
lane_gives_up(const struct lane *l, unsigned server)
{
	const struct run *r = l->run;
	bool restores_it = l->state == LANE_UNDO && l->server == server;

	return r->primary_state != PRIMARY_ANSWERS &&
	       key_eq(r->primary, r->plan->server[server].key) &&
	       (r->primary_state == PRIMARY_FAILED || run_is_promoted(r) ||
		   !restores_it);
}

static bool
has_steps_left(const struct run *r, struct key key)
{
	const struct plan *p = r->plan;

	for (size_t i = 0; i < r->logs; i++) {
		const struct step *s = &p->step[i];

		if (r->log[i].state <= STEP_RUNNING &&
		    (key_eq(p->server[s->server].key, key) ||
			(s->to != PLAN_NOBODY &&
			    key_eq(p->server[s->to].key, key))))
			return true;
	}
	return false;
}

bool
run_has_finished_with(const struct run *r, struct key key)
{
	for (unsigned i = 0; i < r->lanes; i++)
		if (r->lane[i].state == LANE_UNDO &&
		    !run_is_silent_primary(
			r, r->plan->server[r->lane[i].server].key))
			return false;
	if (run_is_promoted(r))
		return r->plan->stage != 0 && !key_eq(key, r->plan->chosen) &&
		       !has_steps_left(r, key);
	return r->lane[0].state == LANE_UNDO && !run_is_silent_primary(r, key);
}

/* A journal write, a hook and the write gate do not depend on the server. */
static bool
waits_for_primary(const struct lane *l)
{
	enum run_want want = l->order.want;

	return l->ordered &&
	       (want == RUN_LOOK || want == RUN_QUERY || want == RUN_PAUSE) &&
	       run_is_silent_primary(
		   l->run, l->run->plan->server[l->order.server].key);
}

void
run_preempt(struct run *r, struct key primary, bool confirmed, const char *why,
    mono_t now)
{
	enum primary_state state =
	    confirmed ? PRIMARY_FAILED : PRIMARY_SUSPECTED;

	/* Only a confirmed failure ends the repointing to a new primary. */
	if (r->over || state <= r->primary_state ||
	    (!confirmed && r->back != RETURN_OPEN &&
		key_eq(primary, r->plan->chosen)))
		return;
	r->now = now;
	r->primary = key_dup(primary, &r->arena);
	r->primary_state = state;
	run_cancel(r, why, now);
	for (unsigned i = 0; i < r->lanes; i++) {
		struct lane *l = &r->lane[i];

		if (!waits_for_primary(l))
			continue;
		if (lane_gives_up(l, l->order.server)) {
			l->handed = true;
			run_feed(r, l->order.ticket, &run_no_response, now);
		} else {
			undo_postpone(l);
		}
	}
}
