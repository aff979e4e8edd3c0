/* SPDX-License-Identifier: Apache-2.0 */
/* Connecting, errors, and sending; see my.h. */
#include "config.h"

#include "store/my.h"

#include <errmsg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "mysql/connect.h"
#include "topology/server_error.h"

enum {
	RECEIVE_MAX = 64 << 20, /* one packet, when the configuration is silent */
	IDLE_S = 1,		/* afterwards the server is asked whether it is there */
	CLOSED_AFTER_S = 20,	/* the server ends an idle connection */
	LOCK_WAIT_S = 5,
	OLDEST_MYSQL = 80013,
	OLDEST_MARIADB = 100300,
};

/* ---- errors ---- */

/* What a server's error means to us; all others: IO. */
static const struct {
	unsigned errnum;
	enum err_code code;
} codes[] = {
	{ 1205, ERR_BUSY }, /* lock wait timeout */
	{ 1213, ERR_BUSY }, /* deadlock */
	{ 1048, ERR_INVALID }, /* cannot be null */
	{ 1062, ERR_INVALID }, /* duplicate entry */
	{ 1264, ERR_INVALID }, /* out of range */
	{ 1292, ERR_INVALID }, /* incorrect value */
	{ 1366, ERR_INVALID }, /* incorrect string or number */
	{ 1406, ERR_INVALID }, /* too long */
};

/* A server that can only be read; behind a proxy the next one may be another. */
static bool
is_read_only(unsigned errnum)
{
	return errnum == 1290 || errnum == 1792 || errnum == 1836;
}

bool
my_set_why(struct my *my, enum err_code code, unsigned errnum, const char *why)
{
	my->code = code;
	my->errnum = errnum;
	snprintf(my->why, sizeof my->why, "%.300s", why);
	return false;
}

static void
lose(struct my *my)
{
	if (my->m == NULL)
		return;
	my->broken |= (my->m->server_status & SERVER_STATUS_IN_TRANS) != 0;
	connect_drop(my->m);
	my->m = NULL;
}

/* Takes the library's words; false. */
bool
my_failed(struct my *my)
{
	unsigned errnum = mysql_errno(my->m);
	bool own = errnum == 0 || server_error_is_local(errnum);

	my_set_why(my, ERR_IO, errnum, errnum != 0 ? mysql_error(my->m)
						: "the connection was lost");
	for (size_t i = 0; i < MEM_COUNT(codes); i++)
		if (codes[i].errnum == errnum)
			my->code = codes[i].code;
	if (own || errnum == 1053 || errnum == 1153 || errnum == 1927 ||
	    (is_read_only(errnum) && my->to.leave_read_only))
		lose(my);
	return false;
}

/* ---- connecting ---- */

static struct connect_options
options(const struct store_server *to)
{
	return (struct connect_options){
		.host = to->host,
		.host_list = true,
		.port = to->port,
		.user = to->user,
		.password = to->password,
		.connect_limit = to->connect_limit,
		.limit = to->limit.us < 5 * to->connect_limit.us
		    ? to->limit : DUR_US(5 * to->connect_limit.us),
		.tls = to->tls ? TLS_ALWAYS : TLS_WHEN_NEEDED,
		.verify = to->verify,
		.ca_file = to->ca_file,
		.cert_file = to->cert_file,
		.key_file = to->key_file,
		.packet_max = to->packet_max > 0 ? (size_t)to->packet_max :
		    to->packet_max == 0 ? 1u << 30 : RECEIVE_MAX,
		.keys = "MySQLOrchestrator",
	};
}

static time_t
seconds(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return t.tv_sec;
}

/* One statement whose answer is a number at most. */
static bool
ask(struct my *my, const char *sql, long long *number)
{
	MYSQL_RES *result;
	MYSQL_ROW row;

	connect_allow(my->to.limit);
	if (mysql_query(my->m, sql) != 0)
		return my_failed(my);
	result = mysql_store_result(my->m);
	if (result == NULL)
		return mysql_errno(my->m) == 0 || my_failed(my);
	row = mysql_fetch_row(result);
	if (number != NULL && row != NULL && row[0] != NULL)
		*number = strtoll(row[0], NULL, 10);
	mysql_free_result(result);
	return true;
}

static bool
check_version(struct my *my)
{
	bool maria = mariadb_connection(my->m);
	unsigned long version = mysql_get_server_version(my->m);
	char why[300];

	if (my->to.any_version ||
	    version >= (maria ? OLDEST_MARIADB : OLDEST_MYSQL))
		return true;
	snprintf(why, sizeof why, "the server version is %.60s; MySQL 8.0.13 or "
	    "MariaDB 10.3 or later is required. To import a database of "
	    "orchestrator 3 from it, set BackendDB to sqlite and "
	    "ImportMySQLBackend to true", mysql_get_server_info(my->m));
	my_set_why(my, ERR_UNSUPPORTED, 0, why);
	lose(my);
	return false;
}

const char *
my_collation(const struct my *my)
{
	if (my->to.any_version)
		return "utf8mb4_bin";
	return mariadb_connection(my->m) ? "utf8mb4_nopad_bin"
					 : "utf8mb4_0900_bin";
}

/*
 * Texts are compared byte by byte, as SQLite does, blanks at their end included.
 * What is compared with them must be of the same collation.
 */
static bool
prepare_session(struct my *my)
{
	long long packet = 0;
	char sql[400];

	snprintf(sql, sizeof sql, "SET NAMES utf8mb4 COLLATE %s, "
	    "sql_mode = 'ANSI_QUOTES,STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION',"
	    " time_zone = '+00:00', wait_timeout = %d, "
	    "innodb_lock_wait_timeout = %d, autocommit = 1",
	    my_collation(my), CLOSED_AFTER_S, LOCK_WAIT_S);
	if (!check_version(my) || !ask(my, sql, NULL) ||
	    !ask(my, "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ",
		NULL) ||
	    !ask(my, "SELECT @@max_allowed_packet", &packet))
		return false;
	my->send_max = packet > 0 ? (size_t)packet : 1 << 20;
	if (my->to.packet_max > 0 && (size_t)my->to.packet_max < my->send_max)
		my->send_max = (size_t)my->to.packet_max;
	return true;
}

/* The database; with make it is made when it is not there. */
static bool
use_database(struct my *my, bool make)
{
	enum { UNKNOWN_DATABASE = 1049 };
	const char *name = my->to.database;
	struct buf sql = { 0 };
	bool good;

	connect_allow(my->to.limit);
	good = mysql_select_db(my->m, name) == 0 || my_failed(my);
	if (!good && make && my->errnum == UNKNOWN_DATABASE) {
		buf_str(&sql, "CREATE DATABASE IF NOT EXISTS \"");
		for (; *name != '\0'; name++) {
			if (*name == '"')
				buf_chr(&sql, '"');
			buf_chr(&sql, *name);
		}
		buf_str(&sql, "\" CHARACTER SET utf8mb4");
		good = ask(my, buf_text(&sql), NULL) &&
		    (mysql_select_db(my->m, my->to.database) == 0 ||
			my_failed(my));
		buf_fini(&sql);
	}
	return good;
}

bool
my_reach(struct my *my, bool make)
{
	struct connect_options o = options(&my->to);
	struct connect_outcome out;

	my->m = connect_server(&o, 0, 0, &out);
	if (my->m == NULL)
		return my_set_why(my, ERR_IO, out.errnum, out.text);
	if (prepare_session(my) && use_database(my, make))
		return true;
	lose(my);
	my->broken = false;
	return false;
}

/* There is a connection, as far as one can know. */
static bool
ready(struct my *my)
{
	if (my->broken)
		return my_set_why(my, ERR_IO, 0,
		    "the connection was lost during a transaction");
	if (my->m != NULL &&
	    (my->m->server_status & SERVER_STATUS_IN_TRANS) == 0 &&
	    seconds() - my->used > IDLE_S) {
		connect_allow(my->to.connect_limit);
		if (mysql_ping(my->m) != 0)
			lose(my);
	}
	return my->m != NULL || my_reach(my, false);
}

/* ---- sending ---- */

bool
my_run(struct my *my, const char *sql, size_t len)
{
	if (!ready(my))
		return false;
	if (len > my->send_max - 64)
		return my_set_why(my, ERR_INVALID, 0, "a value is too long for "
		    "the server's max_allowed_packet");
	connect_allow(my->to.limit);
	my->used = seconds();
	return mysql_real_query(my->m, sql, len) == 0 || my_failed(my);
}

bool
my_in_transaction(const struct my *my)
{
	return my->broken || (my->m != NULL &&
	    (my->m->server_status & SERVER_STATUS_IN_TRANS) != 0);
}

/* ---- where to ---- */

static void
copy_server(struct store_server *to, const struct store_server *from)
{
	*to = *from;
	to->host = mem_strdup(from->host);
	to->database = mem_strdup(from->database);
	to->user = mem_strdup(from->user);
	to->password = mem_strdup(from->password);
	to->ca_file = mem_strdup(from->ca_file);
	to->cert_file = mem_strdup(from->cert_file);
	to->key_file = mem_strdup(from->key_file);
}

static void
free_server(struct store_server *s)
{
	const char *text[] = { s->host, s->database, s->user, s->password,
		s->ca_file, s->cert_file, s->key_file };

	for (size_t i = 0; i < MEM_COUNT(text); i++)
		mem_free((char *)(uintptr_t)text[i]);
}

static bool
same_server(const struct store_server *a, const struct store_server *b)
{
	return strcmp(a->host, b->host) == 0 && a->port == b->port &&
	    strcmp(a->database, b->database) == 0 &&
	    strcmp(a->user, b->user) == 0 &&
	    strcmp(a->password, b->password) == 0;
}

bool
my_move(struct my *my, const struct store_server *to)
{
	struct store_server was = my->to;
	bool same = same_server(&was, to);

	copy_server(&my->to, to);
	free_server(&was);
	if (!same)
		lose(my);
	return !same;
}

struct my *
my_new(const struct store_server *to)
{
	struct my *my = mem_zalloc(sizeof *my);

	copy_server(&my->to, to);
	return my;
}

void
my_free(struct my *my)
{
	connect_drop(my->m);
	free_server(&my->to);
	mem_free(my);
}
