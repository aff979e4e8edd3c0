/* SPDX-License-Identifier: Apache-2.0 */
/* See relay_log.h. */
#include "config.h"

#include "plan/rules/relay_log.h"

#include "plan/rules/reach.h"

/* A start time that is computed from Uptime can be this much too early. */
#define UPTIME_ERROR DUR_S(1)

bool
relay_log_is_volatile(const struct instance *in)
{
	return in->using_mariadb_gtid && !reach_is_applied(in);
}

bool
relay_log_is_stranded(const struct instance *in)
{
	return in->io_state == THREAD_STOPPED &&
	       in->sql_state == THREAD_STOPPED && relay_log_is_volatile(in);
}

bool
relay_log_is_lost(const struct instance *in, const struct instance *successor)
{
	return relay_log_is_stranded(in) &&
	       !reach_has_received(successor, in->mariadb_io_pos);
}

static bool
will_have(const struct instance *in, const char *position)
{
	struct instance applied = *in;

	applied.mariadb_slave_pos = in->mariadb_io_pos;
	return reach_has_pos(in, position) ||
	       (in->sql_state == THREAD_RUNNING && in->sql_delay == 0 &&
		   reach_has_pos(&applied, position));
}

bool
relay_log_has_copy(const struct world *w, const struct instance *in)
{
	for (size_t i = 0; i < w->n; i++) {
		const struct member *other = w->at[i];

		if (!key_eq(other->in->key, in->key) &&
		    world_is_fresh(w, other) && other->in->log_bin &&
		    (key_eq(other->in->key, in->source_key) ||
			(other->in->log_replica_updates &&
			    will_have(other->in, in->mariadb_io_pos))))
			return true;
	}
	return false;
}

bool
relay_log_needs_applier(const struct world *w, const struct instance *in)
{
	return in->io_state > THREAD_STOPPED && in->last_sql_error[0] == '\0' &&
	       relay_log_is_volatile(in) && !relay_log_has_copy(w, in);
}

bool
relay_log_is_last_copy(const struct world *w, const struct instance *in)
{
	return relay_log_is_volatile(in) &&
	       world_find(w, in->source_key) != NULL &&
	       !relay_log_has_copy(w, in);
}

bool
relay_log_needs_receiver(const struct instance *in)
{
	return in->io_state > THREAD_STOPPED &&
	       in->sql_state == THREAD_STOPPED &&
	       in->last_sql_error[0] != '\0' && relay_log_is_volatile(in);
}

const struct instance *
relay_log_discarded(const struct instance *in, struct arena *a)
{
	struct instance *after = arena_alloc(a, sizeof *after);

	*after = *in;
	after->mariadb_io_pos = in->mariadb_slave_pos;
	after->read_coord = in->exec_coord;
	return after;
}

bool
relay_log_lost_at_restart(
    const struct member *replica, const struct member *source)
{
	const struct instance *in = replica->in;

	return (in->using_mariadb_gtid || in->relay_log_recovery) &&
	       in->source_server_id == 0 &&
	       key_eq(in->source_key, source->in->key) &&
	       wall_sub(source->health.last_seen, server_booted(replica)).us <
		   UPTIME_ERROR.us;
}
