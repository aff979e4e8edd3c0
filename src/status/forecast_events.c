/* SPDX-License-Identifier: Apache-2.0 */
/* The condition disabled-events: scheduled events that do or would not run. */
#include "config.h"

#include <inttypes.h>

#include "plan/rules/event_handover.h"
#include "plan/sql.h"
#include "status/forecast_review.h"

static void
review_without_handover(struct review *v, const struct member *m)
{
	const struct member *primary = v->c->primary;
	const char *cure =
	    "ALTER EVENT ... ENABLE in PostMasterFailoverProcesses";

	if (m->in->disabled_events == 0)
		return;
	if (m == primary) {
		ADD(v, EVENTS, m,
		    "run ALTER EVENT ... ENABLE on the primary, also in PostMasterFailoverProcesses",
		    "is the primary, and does not run %" PRIu64
		    " scheduled events that replication has disabled",
		    m->in->disabled_events);
		return;
	}
	if (!sql_has_super(m->in))
		cure = arena_printf(&v->f->arena,
		    "%s. Before a switchover, run ALTER EVENT ... "
		    "DISABLE on the primary, where events can write despite read_only",
		    cure);
	if (primary == NULL || primary->in->disabled_events == 0)
		ADD(v, EVENTS, m, cure,
		    "has %" PRIu64
		    " scheduled events that replication has disabled",
		    m->in->disabled_events);
}

static void
review_primary_events(struct review *v, const struct member *m)
{
	struct event_list list =
	    event_list_parse(m->in->scheduled_events, &v->f->arena);
	const char *example = NULL;
	size_t n = 0;

	for (size_t i = 0; i < list.n; i++)
		if (list.at[i].status == SCHEDULED_REPLICA_DISABLED && n++ == 0)
			example = list.at[i].name;
	if (n > 0)
		ADD(v, EVENTS, m, "",
		    "is the primary, and does not run %zu scheduled "
		    "events that replication has disabled, such as %s",
		    n, example)
		    ->fix =
		    "Run ALTER EVENT ... ENABLE or DISABLE for each on the primary, with its DEFINER";
}

/* The events of a former primary are meant to be stopped in this way. */
static void
review_blocked_events(struct review *v, const struct member *m)
{
	const struct control_cluster_member *row =
	    v->w->control == NULL ? NULL
				  : record_member(v->w->control, m->in->key);

	if (m == v->c->primary || m->in->enabled_events == 0 ||
	    sql_is_mariadb(m->in) || !m->in->super_read_only ||
	    (row != NULL && row->demoted))
		return;
	ADD(v, EVENTS, m, "",
	    "has %" PRIu64
	    " enabled scheduled events, which cannot run because of super_read_only",
	    m->in->enabled_events)
	    ->fix =
	    "If the events must run on this replica, set EnforceReadOnlyReplicas=false "
	    "for the cluster, and super_read_only=OFF. Otherwise disable or drop them";
}

void
forecast_review_events(
    struct forecast *f, const struct forecast_case *c, const struct member *m)
{
	struct review *v = &(struct review){ .f = f, .c = c, .w = c->w };
	struct event_obstacle obstacle = events_obstacle(m->in, &f->arena);
	struct event_obstacle hidden = events_hidden(m->in, &f->arena);

	review_blocked_events(v, m);
	if (events_follow_primary(v->w) && hidden.cause != NULL)
		ADD(v, EVENTS, m, "", "%s", hidden.cause)->fix = hidden.fix;
	if (!events_follow_primary(v->w))
		review_without_handover(v, m);
	else if (obstacle.cause != NULL &&
		 events_are_in_use(v->w, m->in, &f->arena))
		ADD(v, EVENTS, m, "",
		    "%s, so scheduled events cannot follow the primary",
		    obstacle.cause)
		    ->fix = obstacle.fix;
	else if (m == c->primary)
		review_primary_events(v, m);
}
