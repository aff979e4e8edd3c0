/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The condition on-hold, the command that ends it, and the advice that must
 * wait for that; see status.h.
 */
#include "config.h"

#include "status/status.h"

#include <assert.h>

#include "analysis/rewind.h"
#include "authority/authority.h"
#include "plan/promotion_request.h"
#include "plan/rules/outside_successor.h"
#include "authority/known_history.h"
#include "analysis/primary_alert.h"
#include "plan/rules/eligibility.h"

/* Among servers with the same data, the one that clients may use is best. */
static int
rank_of(const struct status *s, const struct status_member *member)
{
	if (member->role == ROLE_RELEASED)
		return 0;
	return 1 + (member->role == ROLE_PRIMARY) +
	       2 * (member->m == s->authority.ahead) +
	       4 * is_writable_root(member->m->in);
}

/* How many transactions of the cluster a member is not known to have. */
static uint64_t
count_missing(const struct status *s, const struct status_member *member,
    struct history known)
{
	const struct control_rewind *rewind =
	    rewind_of(s->c.world->control, member->key);
	struct arena *a = &s->f->arena;
	struct history_gap gap =
	    history_missing(known, history_received(member->m->in, a), a);

	if (server_has_reused_gtids(s->c.world->control, member->key))
		return UINT64_MAX;
	/* A reset of the logs keeps the data. After a restore, GTIDs are
	 * reused. */
	if (rewind != NULL && member == s->primary && !rewind->restarted)
		return 0;
	if (!gap.known && !history_is_empty(known))
		return UINT64_MAX;
	return gap.count + (rewind != NULL);
}

/* On MariaDB, count_missing() overstates what a former primary lacks. */
static bool
is_older_copy(const struct status *s, const struct status_member *copy,
    const struct status_member *of)
{
	return copy->role == ROLE_RELEASED && of->role == ROLE_FORMER_PRIMARY &&
	       rewind_of(s->c.world->control, of->key) == NULL &&
	       server_order(copy->m->in, of->m->in) == HISTORY_BEHIND;
}

static bool
is_better(const struct status *s, const struct status_member *x,
    const struct status_member *y, struct history known)
{
	uint64_t x_lacks = count_missing(s, x, known),
		 y_lacks = count_missing(s, y, known);

	if (is_older_copy(s, x, y) || is_older_copy(s, y, x))
		return y->role == ROLE_RELEASED;
	return x_lacks != y_lacks ? x_lacks < y_lacks
				  : rank_of(s, x) > rank_of(s, y);
}

/* The promotion fetches from other members, so the data need not be complete.
 */
static const struct status_member *
find_candidate(const struct status *s)
{
	const struct world *w = s->c.world;
	struct arena *a = &s->f->arena;
	struct history known = history_union(known_history(w, s->c.record, a),
	    rewind_baseline(w->control, s->c.record, a), a);
	const struct status_member *best = NULL;
	struct succession among = { .w = w };

	/* A replica that was reset can have the last commits of a failed
	 * primary. */
	for (size_t i = 0; i < s->members; i++)
		if (s->primary != NULL && !s->primary->reachable &&
		    s->member[i].reachable &&
		    s->member[i].role == ROLE_RELEASED)
			known = history_union(known,
			    known_history_on(
				w, s->c.record, s->member[i].m->in, a),
			    a);
	for (size_t i = 0; i < s->members; i++) {
		const struct status_member *member = &s->member[i];
		struct candidacy c = { .s = &among, .server = member->m };

		if (member->reachable &&
		    eligibility_obstacle(&c, OVERRIDE_STATE, a) == NULL &&
		    eligibility_ban(w, member->m->in) == NULL &&
		    (best == NULL || is_better(s, member, best, known)))
			best = member;
	}
	return best;
}

/* A conflict that can end without consent has the same command. */
static void
recommend_for_conflict(struct status *s, const char *command)
{
	for (size_t i = 0; i < s->f->concerns; i++) {
		struct forecast_concern *c = &s->f->concern[i];

		if (c->what != CONCERN_MULTIPLE_PRIMARIES)
			continue;
		c->remedy = REMEDY_CLIENT;
		c->cure = c->command = command;
	}
}

/* With every consent. */
static bool
plan_promote(const struct status *s, struct key candidate, struct plan *plan)
{
	struct plan_request request = promotion_request(
	    (struct promotion_order){ .command = PROMOTION_PROMOTE,
		.flags = WAIVERS_OF_CONSENT,
		.replaced = s->c.record->primary,
		.candidate = candidate });
	struct err err = ERR_INIT;

	return plan_make_whole(plan, &request, s->c.world, &err) == ERR_NONE;
}

const char *
status_promote_command(
    struct status *s, struct key candidate, unsigned *consent)
{
	const char *command = "";
	struct plan plan;

	plan_init(&plan);
	if (plan_promote(s, candidate, &plan)) {
		assert(key_eq(plan.chosen, candidate));
		command = arena_printf(&s->f->arena, "%s%s",
		    forecast_command(s->f, "promote", candidate),
		    plan_consent_flags(plan.consent));
	}
	*consent = plan.consent;
	plan_fini(&plan);
	return command;
}

/* What the chosen server of a promotion has in the end. */
static struct history
promoted_history(const struct status *s, const struct plan *plan)
{
	struct arena *a = &s->f->arena;
	const struct world *after = plan_foresee(plan, s->c.world, a);

	return history_executed(world_find(after, plan->chosen)->in, a);
}

bool
status_promote_keeps_more(const struct status *s, const struct plan *forced)
{
	const struct status_member *candidate =
	    s->c.record != NULL ? find_candidate(s) : NULL;
	struct plan plan;
	bool more;

	plan_init(&plan);
	more = candidate != NULL && plan_promote(s, candidate->key, &plan) &&
	       (plan.loss == NULL || plan.loss[0] == '\0') &&
	       history_lacks(
		   promoted_history(s, forced), promoted_history(s, &plan));
	plan_fini(&plan);
	return more;
}

static void
add_hold(struct status *s, const char *reason)
{
	const struct status_member *candidate = find_candidate(s);
	const char *command;
	unsigned consent;

	if (candidate == NULL)
		return;
	command = status_promote_command(s, candidate->key, &consent);
	if (command[0] == '\0')
		return;
	status_add(s, CONCERN_ON_HOLD, KEY_NONE, command,
	    "The cluster is on hold: %s", reason)
	    ->last_resort = consent != 0;
	if (s->c.record->conflict && consent == 0)
		recommend_for_conflict(s, command);
}

/* Whether a critical condition leaves the cluster without one writable primary.
 */
static bool
needs_primary(const struct status *s, const struct forecast_concern *c)
{
	switch (c->what) {
	case CONCERN_VACANT:
	case CONCERN_PRIMARY_MISSING: return true;
	case CONCERN_PRIMARY_DOWN: return !status_would_fail_over(s);
	case CONCERN_PRIMARY_READ_ONLY:
	case CONCERN_LOST_TRANSACTIONS:
		return !status_is_writable(s->primary) ||
		       !key_eq(s->primary->key, s->c.record->primary);
	case CONCERN_MULTIPLE_PRIMARIES: return s->c.record->conflict;
	default: return false;
	}
}

/* A root that was never seen in service may have its primary in another record.
 */
static bool
may_belong_elsewhere(struct status *s)
{
	const struct control_cluster_record *r = s->c.record;

	return (r->epoch == 1 &&
		   record_baseline(s->c.world->control, r) == NULL &&
		   s->members == 1) ||
	       !key_is_none(
		   find_outside_successor(s->c.world, r, &s->f->arena));
}

static const char *
describe_cause(const struct forecast_concern *c, struct arena *a)
{
	if (key_is_none(c->server))
		return c->why;
	return arena_printf(a, "%s %s%s", alert_server_text(c->server, a),
	    c->why,
	    c->what == CONCERN_PRIMARY_DOWN
		? ", and another condition prevents an automatic failover"
		: "");
}

/* Why an operator has to choose the primary; NULL if there is no need. */
static const char *
hold_reason(struct status *s)
{
	const struct forecast_concern *cause = NULL;

	if (s->c.record->recovery != 0 || s->f->denied ||
	    may_belong_elsewhere(s))
		return NULL;
	if (s->authority.result == AUTHORITY_HOLD && !status_is_from_store(s))
		return s->authority.obstacle;
	for (size_t i = 0; i < s->f->concerns; i++) {
		const struct forecast_concern *c = &s->f->concern[i];

		if (c->severity < SEVERITY_CRITICAL || !needs_primary(s, c))
			continue;
		if (c->remedy == REMEDY_CLIENT)
			return NULL;
		cause = cause != NULL ? cause : c;
	}
	return cause != NULL ? describe_cause(cause, &s->f->arena) : NULL;
}

/* Whether the fix of a condition can be to replace the data of a server. */
static bool
may_advise_rebuild(const struct forecast_concern *c)
{
	switch (c->what) {
	case CONCERN_DIVERGED:
	case CONCERN_OUT_OF_SERVICE:
	case CONCERN_GTID_GAP:
	case CONCERN_FILTERS: return true;
	default: return c->advises_rebuild;
	}
}

/* Any server may become the primary, or have the only copy of transactions. */
static void
withhold_rebuilds(struct status *s)
{
	for (size_t i = 0; i < s->f->concerns; i++) {
		struct forecast_concern *c = &s->f->concern[i];

		if (c->what == CONCERN_REBUILD_UNREADY)
			c->severity = SEVERITY_NOTICE;
		if (!may_advise_rebuild(c))
			continue;
		c->fix =
		    "Keep the data of all servers until it is decided which server is the primary. "
		    "Follow the advice of the critical conditions, "
		    "or wait for a running failover or switchover";
		if (c->remedy == REMEDY_MANUAL)
			c->cure = c->command = c->fix;
	}
}

void
status_check_hold(struct status *s)
{
	const char *reason;

	if (s->c.record == NULL)
		return;
	reason = hold_reason(s);
	if (reason != NULL)
		add_hold(s, reason);
	if (reason != NULL || s->c.record->recovery != 0 ||
	    s->c.record->conflict || s->authority.result != AUTHORITY_KEEP)
		withhold_rebuilds(s);
}
