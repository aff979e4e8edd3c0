/* SPDX-License-Identifier: Apache-2.0 */
/* Writer and reader checks; see routing.h. */
#include "config.h"

#include "analysis/routing.h"

#include <string.h>

#include "analysis/note.h"
#include "analysis/rewind.h"

static struct route_verdict
refuse(const char *reason)
{
	return (struct route_verdict){ ROUTE_NO, reason };
}

struct key
routing_writer(const struct control *c, const struct control_cluster_record *r)
{
	const struct control_recovery *recovery;
	char name[KEY_TEXT_MAX];

	if (r->progress != PROGRESS_PROMOTING)
		return r->primary;
	/* The phase lasts until RESET REPLICA, which a backup can block. */
	recovery = control_recovery(c, record_tenure(c, r)->recovery);
	return recovery != NULL && strcmp(recovery->successor,
				       key_text(r->primary, name)) == 0
		   ? r->primary
		   : KEY_NONE;
}

struct route_verdict
routing_check_writer(const struct control *c,
    const struct control_cluster_record *r, struct key key,
    const struct member *server)
{
	const struct control_rewind *rewind = rewind_of(c, key);

	if (!key_eq(key, r->primary))
		return refuse("is not the primary");
	if (key_is_none(routing_writer(c, r)))
		return refuse("is still being promoted");
	if (rewind != NULL && rewind->restarted && server != NULL &&
	    server->in->read_only)
		return refuse("has restarted without committed transactions");
	return (struct route_verdict){ ROUTE_YES, "is the primary" };
}

/*
 * A replica reports no lag while it is disconnected. If the primary is down
 * too, the replica has missed at most the time since the primary was seen.
 */
static struct route_verdict
check_lag(const struct reader_case *c)
{
	const struct instance *in = c->server->in;
	dur_t lag = DUR_S(in->lag_seconds.v);

	if (!in->lag_seconds.valid || in->io_state != THREAD_RUNNING) {
		if (c->primary == NULL || note_is_valid(&c->primary->health))
			return refuse("is not replicating");
		lag = wall_sub(c->now, c->primary->health.last_seen);
	}
	if (lag.us > c->max_lag.us)
		return refuse("lags by more than the limit");
	return (struct route_verdict){ ROUTE_YES, "is a healthy replica" };
}

static bool
is_downtimed(const struct reader_case *c)
{
	const struct control_downtime *d = control_downtime(c->control, c->key);

	return d != NULL && d->end.us > c->now.us;
}

struct route_verdict
routing_check_reader(const struct reader_case *c)
{
	const struct control_cluster_member *m =
	    record_member(c->control, c->key);

	if (m == NULL || m->cluster != c->record->id || m->role != ROLE_REPLICA)
		return refuse("is not a replica of the cluster");
	if (is_downtimed(c))
		return refuse("is in downtime");
	if (c->server == NULL ||
	    c->server->health.last_checked.us < c->started.us)
		return (struct route_verdict){ ROUTE_UNKNOWN,
			"has not been probed since orchestrator started" };
	if (!note_is_valid(&c->server->health))
		return refuse("is unreachable");
	if (c->server->in->offline_mode)
		return refuse("is in offline_mode");
	if (instance_is_group_secondary(c->server->in))
		return strcmp(c->server->in->group_member_state, "ONLINE") == 0
			   ? (struct route_verdict){ ROUTE_YES,
				     "is an online group member" }
			   : refuse("is not an online group member");
	if (c->server->in->sql_state != THREAD_RUNNING)
		return refuse("is not replicating");
	return check_lag(c);
}
