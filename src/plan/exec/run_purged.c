/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whether a MariaDB source still has the binary logs that a replica needs.
 * MariaDB has no gtid_purged, so the start of its oldest binary log is read.
 */
#include "config.h"

#include <string.h>

#include "mysql/rows.h"
#include "plan/exec/run_impl.h"
#include "plan/rules/relay_log.h"
#include "topology/position/gtid_mariadb.h"

/* The header events of a binary log, and its first GTID. */
#define OLDEST_EVENTS "SHOW BINLOG EVENTS LIMIT 6"
#define READ_LIMIT DUR_S(2)

/* Info is "[0-1-5,1-2-7]" for Gtid_list, and "[BEGIN ]GTID 0-1-6 ..." for Gtid.
 */
static struct mariadb_pos
gtids_of(const char *info, struct arena *a)
{
	struct mariadb_pos pos = { 0 };

	info += strcspn(info, "0123456789");
	if (mariadb_pos_parse(&pos,
		arena_strndup(a, info, strspn(info, "0123456789-,")), a,
		NULL) != ERR_NONE)
		pos.n = 0;
	return pos;
}

/* Whether "pos" ends before "start", of which "logged" transactions are kept.
 */
static bool
ends_before(struct mariadb_pos pos, struct mariadb_pos start, uint64_t logged)
{
	for (size_t i = 0; i < start.n; i++) {
		const struct mariadb_gtid *at =
		    mariadb_pos_find(pos, start.at[i].domain);

		if (at != NULL && at->seq + logged < start.at[i].seq)
			return true;
	}
	return false;
}

/*
 * The Gtid_list event names what was purged. It is empty on a server that was
 * restored from a backup, where the first GTID shows where the logs begin.
 */
static bool
is_purged(struct lane *l, const char *position)
{
	struct mariadb_pos pos = gtids_of(position, &l->arena);
	const struct instance *to = run_in(l->run, lane_step(l)->to);
	struct rows rows;

	rows_init(&rows, l->reply->rows);
	while (rows_next_result(&rows))
		while (rows_next(&rows)) {
			const char *type = rows_get(&rows, "Event_type");
			const char *info = rows_get(&rows, "Info");
			struct mariadb_pos start;

			if (type == NULL || info == NULL ||
			    strncmp(type, "Gtid", 4) != 0)
				continue;
			start = gtids_of(info, &l->arena);
			if (start.n > 0)
				return ends_before(
				    pos, start, strcmp(type, "Gtid") == 0);
		}
	return to->mariadb_binlog_pos[0] == '\0' &&
	       ends_before(pos, gtids_of(to->mariadb_slave_pos, &l->arena), 0);
}

static void
on_events_read(struct lane *l)
{
	const struct step *s = lane_step(l);
	const struct instance *in = run_in(l->run, s->server);
	const char *executed = in->mariadb_current_pos;

	l->server = s->server;
	if (l->reply->code != ERR_NONE || !is_purged(l, executed))
		lane_nothing(l);
	else if (relay_log_is_volatile(in) && !relay_log_is_stranded(in) &&
		 s->verb == DO_STOP_NICELY && !is_purged(l, in->mariadb_io_pos))
		drain_relay_log(l);
	else
		lane_fail(l, ERR_NOT_FOUND,
		    "%s has purged binary logs that the replica needs, after "
		    "GTID %.200s. Rebuild the replica",
		    run_name(l->run, s->to), executed);
}

void
begin_check_purged(struct lane *l)
{
	lane_query(l, lane_step(l)->to, OLDEST_EVENTS, READ_LIMIT, false,
	    on_events_read);
}
