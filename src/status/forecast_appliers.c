/* SPDX-License-Identifier: Apache-2.0 */
/* The settings of a replica that decide how fast it receives and applies. */
#include "config.h"

#include <inttypes.h>

#include "plan/sql.h"
#include "status/forecast_review.h"
#include "topology/version.h"

/* The prefix of MySQL's variables for parallel appliers. */
static const char *
variable_prefix(const struct instance *in)
{
	return version_at_least(version_parse(in->version), 8, 0, 26)
		   ? "replica"
		   : "slave";
}

/* A single applier would fall behind at the higher commit rate. */
static const char *
applier_advice(struct review *v, const struct instance *in)
{
	if (in->applier_workers > 1)
		return "";
	if (sql_is_mariadb(in))
		return ". Set slave_parallel_threads=16 before you change that";
	return arena_printf(&v->f->arena,
	    ". Set %s_parallel_workers=16 before you change that",
	    variable_prefix(in));
}

static void
review_relay_log_sync(struct review *v, const struct member *m)
{
	const struct instance *in = m->in;
	const char *gain = "a failover remains possible if its host and the "
			   "primary lose power together";

	if (in->sync_relay_log != 1)
		return;
	if (in->using_mariadb_gtid || in->relay_log_recovery)
		gain = "nothing is gained, because it discards its relay log "
		       "at a restart";
	else if (!in->semi_sync_replica_enabled)
		gain = "its relay log survives a power loss";
	ADD(v, SLOW_RELAY_LOG, m, "SET GLOBAL sync_relay_log = 10000",
	    "has sync_relay_log=1: several flushes for each transaction limit "
	    "how fast it receives, and %s%s",
	    gain, applier_advice(v, in));
}

void
forecast_review_appliers(
    struct forecast *f, const struct forecast_case *c, const struct member *m)
{
	struct review v = { .f = f, .c = c };
	const struct instance *in = m->in;

	review_relay_log_sync(&v, m);
	if (in->applier_workers > 1 && in->applier_reorders)
		ADD(&v, COMMIT_ORDER, m, "",
		    "has %" PRIu64 " parallel appliers with "
		    "%s_preserve_commit_order=OFF, which can leave gaps",
		    in->applier_workers, variable_prefix(in));
}
