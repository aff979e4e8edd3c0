/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Repoints one channel of a multi-source replica, other than the channel that
 * the server's facts describe. The other channels keep running.
 *
 * The step's text is the former source, as host:port. The channel must use
 * GTID, and the new source must have all that the channel has received.
 */
#include "config.h"

#include "plan/exec/run_impl.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "mysql/rows.h"
#include "plan/rules/reach.h"
#include "topology/channel.h"

#define CONNECT_POLL DUR_MS(50)

static const char *
column(struct lane *l, const struct rows *r, const char *name, const char *old)
{
	return arena_strdup(
	    &l->arena, clients_get(r, rows_has(r, name) ? name : old));
}

/* The server's facts, with those of the row's channel; in the step's arena. */
static struct instance *
read_channel(struct lane *l, const struct rows *r)
{
	struct instance *in = arena_alloc(&l->arena, sizeof *in);

	*in = *run_in(l->run, l->server);
	in->channel_name = column(l, r, "Channel_Name", "Connection_name");
	in->source_key =
	    (struct key){ column(l, r, "Source_Host", "Master_Host"),
		    (uint32_t)strtoul(
			column(l, r, "Source_Port", "Master_Port"), NULL, 10) };
	in->source_server_id = strtoull(
	    column(l, r, "Source_Server_Id", "Master_Server_Id"), NULL, 10);
	in->io_state = channel_thread_state(
	    column(l, r, "Replica_IO_Running", "Slave_IO_Running"));
	in->sql_state = channel_thread_state(
	    column(l, r, "Replica_SQL_Running", "Slave_SQL_Running"));
	in->using_oracle_gtid =
	    strcmp(clients_get(r, "Auto_Position"), "1") == 0;
	in->using_gtid_text = column(l, r, "Using_Gtid", "Using_Gtid");
	in->using_mariadb_gtid = in->using_gtid_text[0] != '\0' &&
				 strcmp(in->using_gtid_text, "No") != 0;
	in->retrieved_gtid_set =
	    column(l, r, "Retrieved_Gtid_Set", "Retrieved_Gtid_Set");
	in->last_io_error = column(l, r, "Last_IO_Error", "Last_IO_Error");
	in->replication_user = column(l, r, "Source_User", "Master_User");
	in->heartbeat_period =
	    column(l, r, "Slave_heartbeat_period", "Slave_heartbeat_period");
	return in;
}

/* The channel that replicates from source, by name or by server_id; or NULL. */
static const struct instance *
find_channel(struct lane *l, struct key source)
{
	const struct member *known = world_find(l->run->world, source);
	struct rows rows;

	rows_init(&rows, l->reply->rows);
	while (rows_next_result(&rows))
		while (rows_next(&rows)) {
			const struct instance *in = read_channel(l, &rows);

			if (key_eq(in->source_key, source) ||
			    (known != NULL && in->source_server_id != 0 &&
				in->source_server_id == known->in->server_id))
				return in;
		}
	return NULL;
}

/* A change of source resets the heartbeat period unless the statement has it.
 */
static const char *
find_heartbeat(struct lane *l, const struct instance *in)
{
	struct rows rows;

	rows_init(&rows, l->reply->rows);
	while (rows_next_result(&rows))
		while (rows_next(&rows))
			if (rows_has(&rows, "HEARTBEAT_INTERVAL") &&
			    strcmp(clients_get(&rows, "CHANNEL_NAME"),
				in->channel_name) == 0)
				return arena_strdup(&l->arena,
				    clients_get(&rows, "HEARTBEAT_INTERVAL"));
	return in->heartbeat_period;
}

static void
ask_status(struct lane *l, bool with_heartbeat, lane_fn *then)
{
	static const char heartbeats[] =
	    "\n;\nSELECT CHANNEL_NAME, HEARTBEAT_INTERVAL FROM "
	    "performance_schema.replication_connection_configuration";
	const struct instance *in = run_in(l->run, l->server);

	lane_query(l, l->server,
	    sql_is_mariadb(in)
		? "SHOW ALL SLAVES STATUS"
		: arena_printf(&l->arena, "%s%s", sql_word(in, SQL_STATUS),
		      with_heartbeat ? heartbeats : ""),
	    lane_left(l), false, then);
}

static struct key
new_source(struct lane *l)
{
	const struct plan_server *s = &l->run->plan->server[lane_step(l)->to];

	return (struct key){ s->source_host, s->key.port };
}

static lane_fn poll_connected;

static void
on_polled(struct lane *l)
{
	const struct instance *in =
	    l->reply->code == ERR_NONE ? find_channel(l, new_source(l)) : NULL;

	if (in != NULL && in->io_state == THREAD_RUNNING)
		lane_done(l);
	else if (in != NULL && in->last_io_error[0] != '\0')
		lane_fail(l, ERR_SERVER, "channel '%s' cannot connect: %s",
		    in->channel_name, in->last_io_error);
	else if (lane_left(l).us <= 0)
		lane_fail(
		    l, ERR_TIMEOUT, "the channel did not connect in time");
	else
		lane_pause(l, CONNECT_POLL, poll_connected);
}

static void
poll_connected(struct lane *l)
{
	ask_status(l, false, on_polled);
}

static void
on_repointed(struct lane *l)
{
	if (l->trouble.code != ERR_NONE)
		lane_fail(l, l->trouble.code, "%s", l->trouble.text);
	else if (l->want_io)
		poll_connected(l);
	else
		lane_done(l);
}

/* One text: the server runs it to its end even if orchestrator dies. */
static void
repoint(struct lane *l, const struct instance *in)
{
	bool mariadb = sql_is_mariadb(in), sql = thread_is_on(in->sql_state);
	struct sql_source to = { .key = new_source(l),
		.by = sql_by_now(in),
		.heartbeat = find_heartbeat(l, in),
		.applier_runs = !mariadb && sql };
	struct buf b = { 0 };

	l->want_io = thread_is_on(in->io_state);
	sql_threads(&b, in, mariadb ? SQL_STOP : SQL_STOP_RECEIVER);
	buf_str(&b, "\n;\n");
	sql_change_source(&b, in, &to);
	if (l->want_io) {
		buf_str(&b, "\n;\n");
		sql_threads(&b, in, SQL_START_RECEIVER);
	}
	if (mariadb && sql) {
		buf_str(&b, "\n;\n");
		sql_threads(&b, in, SQL_START_APPLIER);
	}
	list_begin(l);
	list_add(l, buf_text(&b));
	buf_fini(&b);
	list_send_unkept(l, on_repointed);
}

/* MariaDB's source checks this itself when the channel connects. */
static bool
has_received_more(struct lane *l, const struct instance *in)
{
	struct instance received = *in;

	received.executed_gtid_set = in->retrieved_gtid_set;
	return in->retrieved_gtid_set[0] != '\0' &&
	       !reach_has_commits_of(
		   run_in(l->run, lane_step(l)->to), &received);
}

static void
on_status(struct lane *l)
{
	const char *former = lane_step(l)->text;
	const struct instance *in;

	/* The account may lack SELECT on the table with the heartbeats. */
	in = find_channel(l, key_of_text(former, &l->arena));
	if (in == NULL && l->reply->code != ERR_NONE) {
		lane_fail(l, l->reply->code, "cannot read its channels: %s",
		    l->reply->error);
		return;
	}
	if (in == NULL)
		lane_nothing(l);
	else if (sql_by_now(in) == BY_FILE)
		lane_fail(l, ERR_UNSUPPORTED,
		    "channel '%s' still replicates from %s, because it does not use GTID. "
		    "Repoint it manually",
		    in->channel_name, former);
	else if (has_received_more(l, in))
		lane_fail(l, ERR_INVALID,
		    "channel '%s' still replicates from %s: it has received transactions that %s lacks",
		    in->channel_name, former,
		    run_name(l->run, lane_step(l)->to));
	else
		repoint(l, in);
}

void
begin_other_channel(struct lane *l)
{
	ask_status(l, true, on_status);
}
