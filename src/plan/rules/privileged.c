/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writers that read_only does not stop; see privileged.h.
 *
 * MariaDB 10.11 and 11.8 have no usable substitute for super_read_only on a
 * former primary. tx_read_only=ON stops an SQL thread that starts afterwards
 * (error 1792), makes writes fail after a manual promotion, needs SUPER, and
 * can be turned off by a session. init_connect is skipped for accounts with ALL
 * PRIVILEGES. Semi-sync without a replica makes the SQL thread wait too.
 */
#include "config.h"

#include "plan/rules/privileged.h"

#include "plan/rules/event_handover.h"
#include "plan/rules/preflight.h"
#include "plan/sql.h"

const struct privileged_writer *
privileged_find(const struct preflight *check, enum privileged_kind kind)
{
	for (unsigned i = 0; i < check->writers; i++)
		if (check->writer[i].kind == kind)
			return &check->writer[i];
	return NULL;
}

void
privileged_warn(struct plan *p, const struct world *w, struct key primary)
{
	static const struct {
		const char *subject, *advice;
	} words[] = {
		[PRIVILEGED_CLIENT] = { "connected account", "First run" },
		[PRIVILEGED_EVENT] = { "event", "First run" },
		[PRIVILEGED_ACCOUNT] = { "account",
		    "It has no session now. If an application uses it, first run" },
	};
	const struct member *m = world_find(w, primary);
	const struct preflight *check = preflight_of(w, m);
	char name[KEY_TEXT_MAX];

	if (check == NULL || !world_is_fresh(w, m) ||
	    sql_has_strict_read_only(m->in))
		return;
	key_text(primary, name);
	for (unsigned i = 0; i < check->writers; i++) {
		const struct privileged_writer *x = &check->writer[i];

		if (x->kind == PRIVILEGED_EVENT &&
		    events_are_handed_over(w, m->in))
			continue;
		plan_warn(p,
		    "The %s %s can write to %s after its demotion, despite read_only. %s: %s",
		    words[x->kind].subject, x->name, name,
		    words[x->kind].advice,
		    x->fix[0] != '\0' ? x->fix
				      : "the statement in doc/switchover.md");
	}
	if (check->unlisted_writers > 0)
		plan_warn(p,
		    "%u more accounts or events can write to %s despite read_only. "
		    "Fix the listed ones, and repeat the dry run",
		    check->unlisted_writers, name);
	if (check->privileges_hidden)
		plan_warn(p,
		    "Not all accounts that can write to %s despite read_only are known. "
		    "Grant the topology account SELECT on mysql.global_priv and mysql.roles_mapping",
		    name);
}
