/* SPDX-License-Identifier: Apache-2.0 */
/* Servers that would start writable; see plan/rules/startup.h. */
#include "config.h"

#include "control/ack_set.h"
#include "plan/rules/preflight.h"
#include "status/forecast_review.h"

static void
add_missing_privilege(
    struct review *v, const struct member *m, const struct startup *startup)
{
	struct forecast_concern *c = ADD(v, PERSIST_PRIVILEGE, m,
	    arena_printf(&v->f->arena,
		"GRANT PERSIST_RO_VARIABLES_ADMIN ON *.* TO %s", v->c->account),
	    "cannot persist %s for its next start: "
	    "the topology account lacks PERSIST_RO_VARIABLES_ADMIN",
	    (startup->pending & ~(unsigned)PERSIST_NO_SEMI_SYNC) != 0
		? "read_only"
		: "that semi-sync is off");

	c->run_on = v->c->primary->in->key;
}

void
review_startup(struct review *v, const struct member *m)
{
	const struct preflight *p = preflight_of(v->w, m);
	const struct member *primary = v->c->primary;
	bool semi_sync;

	/* An unreachable server keeps its result: it is the one that will
	 * start. */
	if (p == NULL || primary == NULL)
		return;
	if (p->startup.lacks_privilege && world_is_fresh(v->w, m))
		add_missing_privilege(v, m, &p->startup);
	if (!startup_is_writable(&p->startup))
		return;
	semi_sync =
	    primary->in->semi_sync_source_enabled ||
	    ack_set_established(v->w->control, primary->in->key) != NULL;
	if (p->startup.persisted_writable)
		ADD(v, PERSISTED_WRITABLE, m, "RESET PERSIST read_only",
		    "has read_only=OFF from SET PERSIST, which overrides my.cnf. "
		    "After a failover, the server could restart as a second writable primary")
		    ->severity = semi_sync ? SEVERITY_WARNING : SEVERITY_NOTICE;
	else if (semi_sync && v->whole->n > 1)
		ADD(v, STARTS_WRITABLE, m, "",
		    "starts writable, because its my.cnf lacks the line read_only=1. "
		    "After a failover, the server could restart as a second writable primary");
}

static bool
is_in_topology(const struct review *v, struct key key)
{
	for (size_t i = 0; i < v->c->members; i++)
		if (key_eq(v->c->member[i]->in->key, key))
			return true;
	return false;
}

void
review_startup_of_former_primaries(struct review *v)
{
	const struct control *c = v->w->control;

	for (size_t i = 0; c != NULL && i < v->whole->n; i++) {
		const struct member *m = v->whole->at[i];

		if (record_has_role(c, m->in->key, ROLE_FORMER_PRIMARY) &&
		    !is_in_topology(v, m->in->key))
			review_startup(v, m);
	}
}
