/* SPDX-License-Identifier: Apache-2.0 */
/* Settings with which a server can be written to after its demotion. */
#include "config.h"

#include "plan/rules/preflight.h"
#include "status/forecast_review.h"

static void
add_running_events(struct review *v, const struct member *m)
{
	struct forecast_concern *c;

	if (m == v->c->primary) {
		ADD(v, RUNNING_EVENTS, m, "",
		    "runs scheduled events. After a switchover or failover, "
		    "they can "
		    "write despite read_only and keep the server from "
		    "replicating")
		    ->cure = concern_row(CONCERN_RUNNING_EVENTS)->fix;
		return;
	}
	c = ADD(v, RUNNING_EVENTS, m, "SET GLOBAL event_scheduler = OFF",
	    "is a replica and runs scheduled events, which can write despite "
	    "read_only and create errant transactions");
	c->fix = "Stop the event scheduler while the server is a replica";
}

void
review_fence(struct review *v, const struct member *m)
{
	const struct preflight *p = preflight_of(v->w, m);

	if (p == NULL || !world_is_fresh(v->w, m))
		return;
	if (p->runs_events)
		add_running_events(v, m);
	if (p->privileged_user[0] != '\0' && m == v->c->primary)
		ADD(v, PRIVILEGED_CLIENT, m, "",
		    "has clients of the account %s, which has SUPER or ALL "
		    "PRIVILEGES. If they reconnect after a switchover or "
		    "failover, read_only may not stop their writes",
		    p->privileged_user);
	if (p->persists_writable)
		ADD(v, PERSISTED_WRITABLE, m, "RESET PERSIST read_only",
		    "has read_only=OFF from SET PERSIST, which overrides "
		    "my.cnf. After "
		    "a failover, the server could restart as a second writable "
		    "primary");
}
