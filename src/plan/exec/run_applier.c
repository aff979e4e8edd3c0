/* SPDX-License-Identifier: Apache-2.0 */
/*
 * MySQL appliers (SQL threads) that do not stop when asked to.
 *
 * LOCK INSTANCE FOR BACKUP makes the server refuse the stop. A parallel applier
 * that holds part of a transaction waits a minute for the rest (MySQL bug
 * 96400). With GTID auto-positioning neither has to stop to change its source:
 * it keeps the relay log, and rolls a partial transaction back when the I/O
 * thread connects. Only the promoted replica must drop a partial transaction,
 * which holds row locks.
 */
#include "config.h"

#include "plan/exec/run_impl.h"

#include <stdlib.h>
#include <string.h>

#include "mysql/rows.h"
#include "plan/rules/reach.h"
#include "topology/position/coord.h"

/* The server's own wait for the rest of a transaction, and a margin. */
#define PARTIAL_STOP_LIMIT DUR_S(70)

static bool
next_step_is(const struct lane *l, enum verb verb)
{
	const struct plan *p = l->run->plan;

	return l->step + 1 < p->steps && p->step[l->step + 1].verb == verb;
}

static bool
may_keep_running(struct lane *l)
{
	const struct instance *in = run_in(l->run, l->server);
	const struct plan *p = l->run->plan;
	bool detaches_primary = !in->read_only && next_step_is(l, DO_DETACH);

	return (p->leaves_source || !key_is_none(p->chosen) ||
		   detaches_primary) &&
	       in->using_oracle_gtid;
}

bool
applier_keep_if_locked(struct lane *l)
{
	struct run_server *s = run_server(l->run, l->server);

	if (lane_remedy(l) != REMEDY_KEEP_APPLIER || s->keeps_applier ||
	    !may_keep_running(l))
		return false;
	s->keeps_applier = true;
	run_say(l->run, "%s is locked for backup: its SQL thread keeps running",
	    run_name(l->run, l->server));
	return true;
}

/*
 * A busy applier may not stop in time. An idle one would take 0.1 s or more to
 * start its workers again, while the promotion waits for the repointed replica.
 */
void
applier_keep_in_failover(struct lane *l)
{
	const struct instance *in = run_in(l->run, l->server);
	/* After a reset of its logs, the relay log would hide missing GTIDs. */
	bool resumes = next_step_is(l, DO_CHANGE_SOURCE) &&
		       run_server(l->run, l->server)->found_io &&
		       reach_is_applied(in);

	if (l->run->plan->leaves_source && l->track != 0 &&
	    may_keep_running(l) && in->sql_state == THREAD_RUNNING &&
	    in->io_state == THREAD_STOPPED &&
	    (!coord_eq(&in->read_coord, &in->exec_coord) || resumes))
		run_server(l->run, l->server)->keeps_applier = true;
}

bool
lane_is_stopped(struct lane *l)
{
	const struct instance *in = run_in(l->run, l->server);

	return run_server(l->run, l->server)->keeps_applier
		   ? !thread_is_on(in->io_state)
		   : both_stopped(in);
}

/* ---- a partial transaction ---- */

static void
stop_applier(struct lane *l)
{
	threads_set(l, false, false, true, lane_done);
}

static void
on_workers_listed(struct lane *l)
{
	struct rows rows;

	list_begin(l);
	rows_init(&rows, l->reply->rows);
	while (rows_next_result(&rows))
		while (rows_next(&rows))
			if (strstr(clients_get(&rows, "State"),
				"event from Coordinator") != NULL)
				list_add(
				    l, arena_printf(&l->arena, "KILL %llu",
					   strtoull(clients_get(&rows, "Id"),
					       NULL, 10)));
	list_mark_optional(l);
	list_send_unkept(l, stop_applier);
}

void
applier_drop_partial(struct lane *l)
{
	run_say(l->run,
	    "%s received only part of its last transaction, which is rolled "
	    "back",
	    run_name(l->run, l->server));
	/* If the workers may not be killed, the stop takes its full minute. */
	l->patient = true;
	if (lane_left(l).us < PARTIAL_STOP_LIMIT.us)
		l->deadline = mono_add(l->run->now, PARTIAL_STOP_LIMIT);
	clients_ask(l, on_workers_listed);
}

/* All complete transactions are applied, so an owned GTID is a partial one. */
static void
on_owned_read(struct lane *l)
{
	bool any;
	const char *owned =
	    l->reply->code == ERR_NONE ? reply_value(l, &any) : NULL;

	if (owned != NULL && owned[0] != '\0')
		applier_drop_partial(l);
	else
		stop_applier(l);
}

void
applier_stop_drained(struct lane *l)
{
	const struct instance *in = run_in(l->run, l->server);

	if (l->run->plan->leaves_source && in->supports_oracle_gtid &&
	    in->sql_state == THREAD_RUNNING &&
	    !coord_eq(&in->read_coord, &in->exec_coord))
		lane_query(l, l->server, "SELECT @@global.gtid_owned",
		    lane_left(l), false, on_owned_read);
	else
		stop_applier(l);
}
