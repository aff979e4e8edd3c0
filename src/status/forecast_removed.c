/* SPDX-License-Identifier: Apache-2.0 */
/* What the verdict says about plan/rules/removed_replica.h. */
#include "config.h"

#include "plan/rules/down.h"
#include "plan/rules/removed_replica.h"
#include "plan/sql.h"
#include "status/forecast_review.h"
#include "topology/version.h"

/* The grants for the queries of actors/preflight/checker_replica_login.c. */
static const char *
grants_for(const struct instance *in, const char *account, struct arena *a)
{
	struct version version = version_parse(in->version);

	if (sql_is_mariadb(in) && version_at_least(version, 10, 5, 2))
		return arena_printf(a,
		    "GRANT SELECT ON mysql.global_priv TO %s; "
		    "GRANT SELECT ON mysql.roles_mapping TO %s",
		    account, account);
	if (!sql_is_mariadb(in) && version_at_least(version, 8, 0, 0))
		return arena_printf(a,
		    "GRANT SELECT (User, Super_priv) ON mysql.user TO %s; "
		    "GRANT SELECT ON mysql.global_grants TO %s; "
		    "GRANT SELECT ON mysql.role_edges TO %s",
		    account, account, account);
	return arena_printf(
	    a, "GRANT SELECT (User, Super_priv) ON mysql.user TO %s", account);
}

/* Reported before a replica fails, and once for the cluster. */
static void
review_privileges(struct review *v)
{
	const struct member *primary = v->c->primary;

	for (size_t i = 0; i < v->w->n; i++) {
		const struct instance *in = v->w->at[i]->in;
		const struct control_replica_login *login =
		    replica_login(v->w->control, in->key);

		if (login == NULL ||
		    login->privileges != LOGIN_PRIVILEGES_HIDDEN ||
		    !key_eq(in->source_key, primary->in->key))
			continue;
		ADD(v, PRIVILEGE, primary,
		    grants_for(primary->in, v->c->account, &v->f->arena),
		    "does not let the topology account read the privileges of the replication "
		    "account. An unreachable replica then prevents the failover of a primary "
		    "that hangs or is cut off");
		return;
	}
}

static void
review_unblocked(struct review *v)
{
	const struct member *primary = v->c->primary;
	const struct member *m =
	    removed_replica_preventing_failover(v->w, primary->in, 0);
	const char *obstacle;

	if (m == NULL || server_is_down(v->w, primary))
		return;
	obstacle = removed_replica_obstacle(v->w, primary->in, m);
	ADD(v, REMOVED_REPLICA, m, forecast_command(v->f, "forget", m->in->key),
	    "is unreachable and could return as a semi-sync replica, so the primary is not "
	    "failed over if it hangs or is cut off. Its login is not blocked%s%s",
	    obstacle != NULL ? ": " : " yet", obstacle != NULL ? obstacle : "");
}

void
review_removed_replicas(struct review *v)
{
	if (v->w->policy->durability.mode == DURABILITY_OFF ||
	    v->w->policy->recover.may_lose)
		return;
	review_privileges(v);
	review_unblocked(v);
}
