/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a MariaDB source still has the binary logs that a replica needs. */
#include "config.h"

#include "mysql/rows.h"
#include "plan/exec/run_impl.h"
#include "plan/rules/binlog_start.h"
#include "plan/rules/preflight.h"
#include "plan/rules/relay_log.h"
#include "plan/sql.h"

void
reply_binlog_start(const struct lane *l, struct binlog_start *start)
{
	struct rows rows;

	rows_init(&rows, l->reply->rows);
	while (rows_next_result(&rows))
		while (rows_next(&rows))
			binlog_start_add_event(start,
			    rows_get(&rows, "Event_type"),
			    rows_get(&rows, "Info"));
}

static lane_fn on_first_events;

static void
query_first_events(struct lane *l)
{
	lane_query(l, l->log_start.server,
	    arena_printf(&l->arena, "%s LIMIT %u", l->log_start.select,
		l->log_start.events),
	    BINLOG_START_LIMIT, false, on_first_events);
}

static void
on_first_events(struct lane *l)
{
	struct binlog_start start = { 0 };
	size_t count = 0;
	struct rows rows;

	if (l->reply->code == ERR_NONE) {
		reply_binlog_start(l, &start);
		rows_init(&rows, l->reply->rows);
		while (rows_next_result(&rows))
			while (rows_next(&rows))
				count++;
	}
	if (binlog_start_needs_more(&start, count, l->log_start.events++))
		query_first_events(l);
	else
		l->log_start.then(l);
}

void
query_binlog_start(
    struct lane *l, unsigned server, const char *file, lane_fn *then)
{
	struct buf select = { 0 };

	buf_str(&select, "SHOW BINLOG EVENTS");
	if (file != NULL) {
		buf_str(&select, " IN ");
		sql_quote(&select, file);
	}
	l->log_start.select = arena_take_text(&l->arena, &select);
	l->log_start.server = server;
	l->log_start.events = BINLOG_START_EVENTS_MIN;
	l->log_start.then = then;
	query_first_events(l);
}

/*
 * The statement hangs while commits wait for a semi-sync replica. The last
 * readiness check then decides.
 */
static bool
is_purged(struct lane *l, bool has_reply, const char *position)
{
	const struct preflight *checked = preflight_of(
	    l->run->world, l->run->plan->server[lane_step(l)->to].known);
	struct binlog_start start = { 0 };

	if (!has_reply)
		return checked != NULL &&
		       binlog_start_is_after(&checked->binlog_start, position);
	reply_binlog_start(l, &start);
	binlog_start_finish(&start, run_in(l->run, lane_step(l)->to));
	return binlog_start_is_after(&start, position);
}

static void
decide(struct lane *l, bool has_reply)
{
	const struct step *s = lane_step(l);
	const struct instance *in = run_in(l->run, s->server);
	const char *executed = in->mariadb_current_pos;
	bool relay_log_suffices = relay_log_is_volatile(in) &&
				  !relay_log_is_stranded(in) &&
				  !is_purged(l, has_reply, in->mariadb_io_pos);

	l->server = s->server;
	if (!is_purged(l, has_reply, executed))
		lane_nothing(l);
	else if (relay_log_suffices && s->verb == DO_STOP_NICELY)
		drain_relay_log(l);
	else
		lane_fail(l, ERR_NOT_FOUND,
		    "%s has purged binary logs that the replica needs, after GTID %.200s. %s",
		    run_name(l->run, s->to), executed,
		    relay_log_suffices
			? "Wait until the replica has applied its relay log"
			: "Rebuild the replica");
}

static void
on_events_read(struct lane *l)
{
	decide(l, l->reply->code == ERR_NONE);
}

void
begin_check_purged(struct lane *l)
{
	/* A hanging statement would keep the administrator's reserved session.
	 */
	if (run_in(l->run, lane_step(l)->to)->at_connection_limit)
		decide(l, false);
	else
		query_binlog_start(l, lane_step(l)->to, NULL, on_events_read);
}
