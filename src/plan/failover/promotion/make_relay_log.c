/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A change of source discards the relay log. If the new source has purged
 * transactions that are in it, the replica must apply them first.
 */
#include "config.h"

#include "plan/make.h"
#include "plan/rules/preflight.h"
#include "plan/rules/relay_log.h"
#include "topology/position/compare.h"

#define DELAYED_LIMIT DUR_S(2)

bool
make_needs_relay_log(
    struct making *m, const struct member *r, const struct member *t)
{
	struct arena *a = &m->p->arena;
	struct history purged;

	if (may_speak(r->in, t->in) != MAY_ORACLE_GTID ||
	    t->in->gtid_purged[0] == '\0' || r->in->last_sql_error[0] != '\0')
		return false;
	purged = history_parse(t->in->gtid_purged, a);
	return history_lacks(history_executed(r->in, a), purged) &&
	       history_contains(history_received(r->in, a), purged);
}

/* A long SOURCE_DELAY is not waited for: the rejoin is repeated later. */
static dur_t
drain_limit(const struct making *m, const struct member *r)
{
	return preflight_is_long_delay(m->w, r->in) ? DELAYED_LIMIT
						    : make_patience(m, r);
}

void
make_apply_relay_log(
    struct making *m, const struct member *r, const struct member *t)
{
	struct step step = { .verb = DO_STOP_NICELY,
		.server = make_server(m, r),
		.to = make_server(m, t),
		.limit = drain_limit(m, r) };

	if (make_needs_relay_log(m, r, t)) {
		step.number = DRAIN_NEEDS_RELAY_LOG;
		step.why = "the new source has purged these transactions";
		make_step(m, step);
	} else if (may_is_mariadb(t->in) && relay_log_is_volatile(r->in)) {
		step.number = DRAIN_IF_PURGED;
		step.why =
		    "only if the new source has purged these transactions";
		make_step(m, step);
	}
}

void
make_check_relay_log(
    struct making *m, const struct member *r, const struct member *t)
{
	if (may_is_mariadb(t->in) && relay_log_is_volatile(r->in))
		make_step(m,
		    (struct step){ .verb = DO_READ,
			.server = make_server(m, r),
			.to = make_server(m, t),
			.number = READ_CHECKS_PURGED,
			.why =
			    "check that the new source can replace the relay log" });
}
