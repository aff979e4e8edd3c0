/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The steps that move an import channel; failover/promotion/make_import.h has
 * their order. step.text names the channel. Each step reads what it copies from
 * the server that imports, and can be repeated after a crash.
 */
#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "mysql/probe.h"
#include "mysql/rows.h"
#include "plan/channel_filters.h"
#include "plan/channel_options.h"
#include "plan/exec/run_impl.h"
#include "plan/rules/import.h"
#include "topology/position/compare.h"

#define NEXT "\n;\n"
#define POLL_PAUSE DUR_MS(10)
/* Commits can wait for the candidate's acknowledgement during the test. */
#define CONNECT_LIMIT DUR_S(2)
/* The test channel applies nothing, even if a restart starts its SQL thread. */
enum { TEST_DELAY_S = 1000000000 };
/* The offset of the first event in a binary log. */
enum { BINLOG_START = 4 };

/* Facts with which statements address one channel, whichever is shown. */
static struct instance *
with_name(struct lane *l, const struct instance *server, const char *name)
{
	struct instance *in = arena_alloc(&l->arena, sizeof *in);

	*in = *server;
	in->channel_name = name;
	in->channels = 2;
	in->replication_user = "";
	return in;
}

/* Moves "row" to the status of a channel in the reply. NULL: it has none. */
static struct instance *
find_channel(
    struct lane *l, unsigned server, const char *name, struct rows *row)
{
	rows_init(row, l->reply->rows);
	while (rows_next_result(row))
		while (rows_has(row, "Last_IO_Errno") && rows_next(row)) {
			struct instance *in = probe_channel(
			    run_in(l->run, server), row, &l->arena);

			if (strcmp(in->channel_name, name) == 0)
				return in;
		}
	return NULL;
}

/* A column of the last row of the reply that has it; NULL: there is none. */
static const char *
find_value(struct lane *l, const char *column)
{
	const char *value = NULL;
	struct rows rows;

	rows_init(&rows, l->reply->rows);
	while (rows_next_result(&rows))
		while (rows_has(&rows, column) && rows_next(&rows))
			value = rows_get(&rows, column);
	return value != NULL ? arena_strdup(&l->arena, value) : NULL;
}

static const char *
status_query(const struct instance *in)
{
	return sql_is_mariadb(in) ? "SHOW ALL SLAVES STATUS"
				  : sql_word(in, SQL_STATUS);
}

static void
add_threads(struct lane *l, const char *name, enum sql_word word)
{
	struct buf b = { 0 };

	sql_threads(&b, with_name(l, run_in(l->run, l->server), name), word);
	list_add(l, buf_text(&b));
	buf_fini(&b);
}

/* RESET SLAVE ALL leaves these settings on MariaDB's default connection. */
static void
add_tls_reset(struct buf *b, const struct instance *in)
{
	if (sql_is_mariadb(in) && in->channel_name[0] == '\0')
		buf_str(b,
		    "CHANGE MASTER TO MASTER_SSL_CA = '', MASTER_SSL_CAPATH = '', "
		    "MASTER_SSL_CERT = '', MASTER_SSL_CIPHER = '', "
		    "MASTER_SSL_CRL = '', MASTER_SSL_CRLPATH = '', MASTER_SSL_KEY = ''" NEXT);
}

/* All statements of these steps can be sent twice. */
static void
on_sent(struct lane *l)
{
	if (l->trouble.code == ERR_NONE) {
		lane_done(l);
	} else if (l->unknown && l->restarts++ < RUN_AGAIN_MAX &&
		   lane_left(l).us > 0) {
		step_begin(l);
	} else {
		lane_fail(l, l->trouble.code, "import channel '%s': %s",
		    lane_step(l)->text, l->trouble.text);
	}
}

static void
on_read_failed(struct lane *l)
{
	err_set(
	    &l->trouble, l->reply->code, "cannot read it: %s", l->reply->error);
	l->unknown = true;
	on_sent(l);
}

/* ---- stop and start ---- */

static void
add_start(struct lane *l, const char *name, int64_t threads)
{
	add_threads(l, name,
	    threads == IMPORT_IO    ? SQL_START_RECEIVER
	    : threads == IMPORT_SQL ? SQL_START_APPLIER
				    : SQL_START);
}

/* The channel keeps its password. */
static void
add_user(struct lane *l, const char *name, const char *user)
{
	struct buf b = { 0 };

	sql_credentials(&b, with_name(l, run_in(l->run, l->server), name),
	    &(struct sql_account){ .user = user });
	list_add(l, buf_text(&b));
	buf_fini(&b);
}

void
import_add_rollback(struct lane *l, const struct before *b)
{
	if (b->executed[0] != '\0') {
		add_threads(l, b->text, SQL_STOP);
		add_user(l, b->text, b->executed);
	}
	add_start(l, b->text, b->number);
}

/*
 * A restart would start the channel again, so its user is disabled too. That
 * discards the relay log, which the source has just proved it can send again.
 */
static void
on_read_for_stop(struct lane *l)
{
	const struct step *s = lane_step(l);
	struct rows status;
	const struct instance *in =
	    find_channel(l, l->server, s->text, &status);
	struct before *b;

	if (l->reply->code != ERR_NONE) {
		on_read_failed(l);
		return;
	}
	add_threads(l, s->text, SQL_STOP);
	if (in != NULL && s->number != 0 && !sql_is_locked(in)) {
		b = run_before(l, BEFORE_IMPORT, l->server);
		b->text = s->text;
		b->number = s->number;
		if (s->number == (IMPORT_IO | IMPORT_SQL)) {
			b->executed =
			    arena_strdup(&l->run->arena, in->replication_user);
			add_user(l, s->text,
			    arena_printf(
				&l->arena, SQL_LOCKED "%s", b->executed));
		}
	}
	list_send(l, on_sent);
}

void
begin_stop_import(struct lane *l)
{
	lane_query(l, l->server, status_query(run_in(l->run, l->server)),
	    lane_left(l), false, on_read_for_stop);
}

void
begin_start_import(struct lane *l)
{
	add_start(l, lane_step(l)->text, lane_step(l)->number);
	list_send(l, on_sent);
}

/* ---- remove ---- */

static void
on_read_for_removal(struct lane *l)
{
	const char *name = lane_step(l)->text;
	struct buf b = { 0 };
	struct rows status;
	const struct instance *in = find_channel(l, l->server, name, &status);

	if (l->reply->code != ERR_NONE) {
		on_read_failed(l);
		return;
	}
	if (in == NULL) {
		lane_nothing(l);
		return;
	}
	add_threads(l, name, SQL_STOP);
	/* One text: the server runs it to its end even if orchestrator dies. */
	add_tls_reset(&b, in);
	sql_threads(&b, with_name(l, in, name), SQL_RESET_ALL);
	channel_filters_clear(&b, &status, in);
	list_add(l, buf_text(&b));
	buf_fini(&b);
	list_send(l, on_sent);
}

void
begin_remove_import(struct lane *l)
{
	lane_query(l, l->server, status_query(run_in(l->run, l->server)),
	    lane_left(l), false, on_read_for_removal);
}

/* ---- the end of a test ---- */

static void
refuse(struct lane *l, const char *why)
{
	const struct step *s = lane_step(l);

	lane_fail(l, ERR_SERVER,
	    "%s cannot take over the import channel '%s' of %s: %.280s%s",
	    run_name(l->run, s->server), s->text, run_name(l->run, s->to), why,
	    s->verb == DO_TEST_IMPORT
		? ". The primary was not changed. Correct that, or remove the channel"
		: "");
}

static void
on_test_removed(struct lane *l)
{
	if (l->trouble.code != ERR_NONE) {
		refuse(l, l->trouble.text);
		return;
	}
	run_forget_before(l->run, BEFORE_TEST_CHANNEL, l->server);
	lane_done(l);
}

static void
remove_test_channel(struct lane *l)
{
	list_begin(l);
	add_threads(l, CHANNEL_TEST_NAME, SQL_STOP);
	add_threads(l, CHANNEL_TEST_NAME, SQL_RESET_ALL);
	list_send_unkept(l, on_test_removed);
}

static lane_fn poll_test_channel;

/* A source sends its first event after it has accepted login and position. */
static void
on_test_polled(struct lane *l)
{
	struct rows status;
	const struct instance *in =
	    find_channel(l, l->server, CHANNEL_TEST_NAME, &status);
	dur_t limit = network_limit_above(
	    CONNECT_LIMIT, NET_STEP_CHANGE, l->run->plan->round_trip);

	if (l->reply->code != ERR_NONE)
		refuse(l, l->reply->error);
	else if (in != NULL && in->last_io_errno != 0 &&
		 !(l->lenient && instance_cannot_read_source_log(in)))
		refuse(l, in->last_io_error);
	else if (in != NULL &&
		 (in->last_io_errno != 0 || in->read_coord.pos > BINLOG_START))
		remove_test_channel(l);
	else if (mono_sub(l->run->now, l->wait_since).us >= limit.us)
		refuse(l, "the connection to its source timed out");
	else
		lane_pause(l, POLL_PAUSE, poll_test_channel);
}

static void
poll_test_channel(struct lane *l)
{
	lane_query(l, l->server, status_query(run_in(l->run, l->server)),
	    lane_left(l), false, on_test_polled);
}

static void
on_test_started(struct lane *l)
{
	if (l->trouble.code != ERR_NONE) {
		refuse(l, l->trouble.text);
		return;
	}
	run_forget_before(l->run, BEFORE_NET_TIMEOUT, l->server);
	l->wait_since = l->run->now;
	poll_test_channel(l);
}

/* The lower timeout keeps STOP from waiting for a source that is silent. */
static void
start_test_channel(struct lane *l)
{
	const struct instance *in = run_in(l->run, l->server);
	const char *timeout = find_value(l, "net_timeout");
	struct buf b = { 0 };

	list_begin(l);
	if (timeout != NULL && sql_stop_waits_for_connect(in) &&
	    !l->run->world->policy->keep_net_timeout) {
		run_before(l, BEFORE_NET_TIMEOUT, l->server)->number =
		    strtoll(timeout, NULL, 10);
		sql_start_briefly(&b, with_name(l, in, CHANNEL_TEST_NAME));
		list_add(l, buf_text(&b));
	} else {
		add_threads(l, CHANNEL_TEST_NAME, SQL_START_RECEIVER);
	}
	buf_fini(&b);
	list_send(l, on_test_started);
}

static void
on_test_configured(struct lane *l)
{
	if (l->trouble.code != ERR_NONE)
		refuse(l, l->trouble.text);
	else if ((lane_step(l)->number & IMPORT_IO) == 0)
		remove_test_channel(l);
	else
		lane_query(l, l->server,
		    arena_printf(&l->arena, "SELECT @@global.%s AS net_timeout",
			sql_net_timeout(run_in(l->run, l->server))),
		    lane_left(l), false, start_test_channel);
}

/* ---- copy, to the test channel or for good ---- */

/*
 * MySQL has the account in mysql.slave_master_info. On MariaDB it is that of
 * ReplicationCredentialsQuery or MySQLReplicationUser. False: the account is
 * not that of the channel.
 */
static bool
find_account(struct lane *l, const struct instance *in, struct sql_account *a)
{
	const struct plan_policy *p = l->run->world->policy;
	struct rows rows;

	if (!sql_is_mariadb(in)) {
		a->user = find_value(l, "User_name");
		a->password = find_value(l, "User_password");
	} else if (p->credentials_query == NULL ||
		   p->credentials_query[0] == '\0') {
		a->user = p->replication_user;
		a->password = p->replication_password;
	} else {
		rows_init(&rows, l->reply->rows);
		while (rows_next_result(&rows))
			while (!rows_has(&rows, "Last_IO_Errno") &&
			       rows.columns > 1 && rows_next(&rows)) {
				a->user = rows.value[0];
				a->password = rows.value[1];
			}
	}
	if (a->user == NULL || (strcmp(a->user, in->replication_user) != 0 &&
				   strcmp(a->user, import_user(in)) != 0))
		return false;
	a->user = import_user(in);
	return true;
}

/* The account comes last: an incomplete channel cannot connect. */
static void
add_configuration(struct lane *l, const struct instance *in,
    const struct rows *status, struct sql_account *account)
{
	bool test = lane_step(l)->verb == DO_TEST_IMPORT;
	const struct instance *copy = with_name(l, run_in(l->run, l->server),
	    test ? CHANNEL_TEST_NAME : in->channel_name);
	/* Also for a test: by file, MariaDB would overwrite gtid_slave_pos. */
	struct sql_source source = { .key = in->source_key,
		.by = sql_is_mariadb(in) ? BY_REPLICA_POS : BY_AUTO_POSITION,
		.heartbeat = in->heartbeat_period };
	struct buf settings = { 0 }, options = { 0 }, b = { 0 };

	channel_options_read(&settings, l->reply->rows);
	channel_options_text(&options, buf_text(&settings), copy);
	channel_filters_ids(&options, status);
	account->options = buf_text(&options);

	add_threads(l, copy->channel_name, SQL_STOP);
	add_threads(l, copy->channel_name, SQL_RESET_ALL);
	list_mark_optional(l); /* they fail unless an earlier attempt got far */
	sql_change_source(&b, copy, &source);
	buf_str(&b, NEXT);
	add_tls_reset(&b, copy);
	sql_delay(&b, copy, test ? TEST_DELAY_S : (int64_t)in->sql_delay);
	channel_filters_copy(&b, status, copy);
	channel_parallel_mode_copy(&b, status, copy);
	buf_str(&b, NEXT);
	sql_credentials(&b, copy, account);
	l->list_secret = true;
	list_add(l, buf_text(&b));
	buf_fini(&b);
	buf_fini(&options);
	buf_fini(&settings);
}

/* NULL: the channel can be copied, and "account" is complete. */
static const char *
check_channel(
    struct lane *l, const struct instance *in, struct sql_account *account)
{
	const char *failover = find_value(l, "SOURCE_CONNECTION_AUTO_FAILOVER");
	const char *why;

	if (l->reply->code != ERR_NONE)
		return l->reply->error;
	if (in == NULL)
		return "that channel no longer exists";
	if ((why = import_obstacle(l->run->world, in, &l->arena)) != NULL)
		return why;
	if (failover != NULL && strcmp(failover, "1") == 0)
		return "it has SOURCE_CONNECTION_AUTO_FAILOVER=1";
	if (!find_account(l, in, account))
		return arena_printf(&l->arena,
		    "the password of its user '%s' is %s", in->replication_user,
		    sql_is_mariadb(in)
			? "not returned by ReplicationCredentialsQuery"
			: "not in mysql.slave_master_info");
	return NULL;
}

/*
 * A MariaDB candidate asks for an older position than it will get with
 * import_positions(), so the source may refuse that. The source does have the
 * binary log that it is sending to the primary.
 */
static bool
tests_only_login(struct lane *l, const struct instance *in)
{
	return import_has_unlogged(in, &l->arena) &&
	       in->io_state == THREAD_RUNNING &&
	       strcmp(in->exec_coord.file, in->read_coord.file) == 0;
}

static void
on_read_for_copy(struct lane *l)
{
	const struct step *s = lane_step(l);
	struct rows status;
	struct instance *in = find_channel(l, s->to, s->text, &status);
	struct sql_account account = { .like = in, .no_key_request = true };
	const char *heartbeat = find_value(l, "HEARTBEAT_INTERVAL");
	const char *why = check_channel(l, in, &account);

	if (l->reply->code != ERR_NONE && s->verb == DO_COPY_IMPORT) {
		on_read_failed(l);
		return;
	}
	if (why != NULL) {
		refuse(l, why);
		return;
	}
	if (heartbeat != NULL)
		in->heartbeat_period = heartbeat;
	if (in->has_filters)
		plan_warn(l->run->plan, IMPORT_FILTERS_WARNING,
		    run_name(l->run, s->to), run_name(l->run, s->server));
	l->lenient = tests_only_login(l, in);
	add_configuration(l, in, &status, &account);
	if (s->verb == DO_TEST_IMPORT)
		run_before(l, BEFORE_TEST_CHANNEL, l->server);
	list_send(l, s->verb == DO_TEST_IMPORT ? on_test_configured : on_sent);
}

void
begin_copy_import(struct lane *l)
{
	const struct step *s = lane_step(l);
	const struct instance *in =
	    with_name(l, run_in(l->run, s->to), s->text);
	const char *query = l->run->world->policy->credentials_query;
	struct buf b = { 0 };

	buf_str(&b, status_query(in));
	if (!sql_is_mariadb(in)) {
		buf_str(&b, NEXT);
		channel_options_query(&b, in);
		buf_str(&b, NEXT);
		sql_read_credentials(&b, in);
	} else if (query != NULL && query[0] != '\0') {
		buf_printf(&b, NEXT "%s", query);
	}
	lane_query(
	    l, s->to, buf_text(&b), lane_left(l), true, on_read_for_copy);
	buf_fini(&b);
}

/* ---- gtid_slave_pos ---- */

bool
position_is(struct lane *l, const char *text)
{
	struct arena *a = &l->arena;
	const char *current = run_in(l->run, l->server)->mariadb_current_pos;

	return mariadb_pos_cmp(history_parse_position(current, a).pos,
		   history_parse_position(text, a).pos) == MARIADB_EQUAL;
}

static const char *
expected_position(struct lane *l)
{
	const char *text = lane_step(l)->text;

	return arena_strndup(&l->run->arena, text, strcspn(text, " "));
}

/* A server that has replicated since would skip or repeat transactions. */
bool
position_has_changed(struct lane *l)
{
	return !position_is(l, expected_position(l));
}

void
remember_position(struct lane *l)
{
	struct before *b = run_before(l, BEFORE_GTID_POSITION, l->server);

	b->text = expected_position(l);
	b->executed = strchr(lane_step(l)->text, ' ') + 1;
}
