/* SPDX-License-Identifier: Apache-2.0 */
/* MySQL and MariaDB: statements as text with their values in it, answers whole. */
#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "store/db.h"
#include "store/fill.h"
#include "store/my.h"

struct my_stmt {
	struct db_stmt stmt;
	struct my *my;
	char *sql;
	MYSQL_RES *result; /* of the rows that are being read */
	MYSQL_ROW row;
	unsigned long *len;
	bool runs;
	unsigned params, columns;
	char **copy; /* by parameter */
	struct fill_value value[];
};

static struct my_stmt *
of(struct db_stmt *stmt)
{
	return (struct my_stmt *)stmt;
}

static enum err_code
fail(struct store *s, struct err *err, const char *what)
{
	return err_set(err, s->my->code,
	    "backend database %.200s: %s: %s", s->path, what,
	    s->my->why);
}

/* Errors of what exec() runs that are none: it is done already. */
static bool
is_done(unsigned errnum)
{
	return errnum == 1050 || /* the table is there */
	    errnum == 1051 ||	 /* it is not there to be dropped */
	    errnum == 1060 ||	 /* the column is there */
	    errnum == 1061 ||	 /* the index */
	    errnum == 1146;	 /* a table was moved, and dropped */
}

/* All texts of one kind, whatever the database was made with. */
static void
add_options(const struct my *my, struct buf *sql)
{
	if (my->m != NULL && strncmp(sql->data, "CREATE TABLE", 12) == 0)
		buf_printf(sql, " ENGINE=InnoDB ROW_FORMAT=DYNAMIC DEFAULT "
		    "CHARACTER SET utf8mb4 COLLATE %s", my_collation(my));
}

/*
 * Definitions end a transaction by themselves, so that one of a migration that
 * was broken off is met again.
 */
static bool
exec(struct store *s, const char *sql)
{
	struct my *my = s->my;
	struct buf text = { 0 };
	bool good;

	if (my->broken && strcmp(sql, "ROLLBACK") == 0)
		my->broken = false;
	buf_str(&text, sql);
	add_options(my, &text);
	good = my_bulk_flush(my) &&
	    (my_run(my, text.data, text.len) || is_done(my->errnum));
	buf_fini(&text);
	return good;
}

void
db_join_inserts(struct store *s, bool enabled)
{
	if (s->engine != &db_mysql)
		return;
	my_bulk_end(s->my);
	s->my->bulk.enabled = enabled;
}

uint64_t
db_changed(const struct store *s)
{
	return s->my->changed;
}

/* Each answer in turn; false after the first error. */
static bool
take_answers(struct my *my, uint64_t *changed)
{
	int more;

	do {
		MYSQL_RES *result = mysql_store_result(my->m);

		if (result == NULL && mysql_errno(my->m) != 0)
			return my_failed(my);
		if (result == NULL)
			*changed += mysql_affected_rows(my->m);
		mysql_free_result(result);
		more = mysql_next_result(my->m);
	} while (more == 0);
	return more < 0 || my_failed(my);
}

enum err_code
db_batch(struct store *s, const struct buf *sql, uint64_t *changed,
    const char *what, struct err *err)
{
	struct my *my = s->my;

	*changed = 0;
	if (my_run(my, buf_text(sql), sql->len) && take_answers(my, changed))
		return ERR_NONE;
	if (my->errnum == 1062)
		my->code = ERR_EXISTS;
	fail(s, err, what);
	store_rollback(s);
	return err != NULL ? err->code : ERR_IO;
}

static bool
in_transaction(struct store *s)
{
	return my_in_transaction(s->my);
}

/* ---- statements ---- */

static struct db_stmt *
prepare(struct store *s, const char *sql)
{
	unsigned n = fill_count(sql);
	struct my_stmt *stmt = mem_zalloc(sizeof *stmt +
	    n * sizeof stmt->value[0]);

	stmt->stmt.engine = &db_mysql;
	stmt->my = s->my;
	stmt->sql = mem_strdup(sql);
	stmt->params = n;
	stmt->copy = mem_zalloc((n + 1) * sizeof *stmt->copy);
	return &stmt->stmt;
}

static void
reset(struct db_stmt *stmt)
{
	struct my_stmt *st = of(stmt);

	mysql_free_result(st->result);
	st->result = NULL;
	st->runs = false;
	for (unsigned i = 0; i < st->params; i++) {
		mem_free(st->copy[i]);
		st->copy[i] = NULL;
		st->value[i] = (struct fill_value){ .kind = FILL_NULL };
	}
}

static void
finalize(struct db_stmt *stmt)
{
	struct my_stmt *st = of(stmt);

	reset(stmt);
	mem_free(st->copy);
	mem_free(st->sql);
	mem_free(st);
}

/* All rows are taken at once: others may be asked for meanwhile. */
static bool
begin(struct store *s, struct my_stmt *st)
{
	struct my *my = s->my;
	struct buf sql = { 0 };
	bool good;

	if (my->broken && strcmp(st->sql, "ROLLBACK") == 0) {
		my->broken = false; /* the server did, when it lost us */
		return true;
	}
	if (my_bulk_accepts(my, st->sql))
		return my_bulk_add(my, st->sql, st->value);
	if (!my_bulk_flush(my))
		return false;
	fill(&sql, st->sql, st->value);
	good = my_run(my, buf_text(&sql), sql.len);
	buf_fini(&sql);
	if (!good)
		return false;
	st->result = mysql_store_result(my->m);
	if (st->result == NULL && mysql_errno(my->m) != 0)
		return my_failed(my);
	my->changed = mysql_affected_rows(my->m);
	st->columns = st->result != NULL ? mysql_num_fields(st->result) : 0;
	return true;
}

static enum db_step
step(struct store *s, struct db_stmt *stmt)
{
	struct my_stmt *st = of(stmt);

	if (!st->runs && !begin(s, st))
		return DB_FAILED;
	st->runs = true;
	if (st->result == NULL || (st->row = mysql_fetch_row(st->result)) ==
	    NULL)
		return DB_DONE;
	st->len = mysql_fetch_lengths(st->result);
	return DB_ROW;
}

static int
params(struct db_stmt *stmt)
{
	return (int)of(stmt)->params;
}

static int
columns(struct db_stmt *stmt)
{
	return (int)of(stmt)->columns;
}

/* ---- values ---- */

static struct fill_value *
value_at(struct db_stmt *stmt, int at)
{
	assert(at >= 1 && (unsigned)at <= of(stmt)->params);
	return &of(stmt)->value[at - 1];
}

static void
bind_text(struct db_stmt *stmt, int at, const char *text, bool copy)
{
	struct fill_value *v = value_at(stmt, at);
	char **own = &of(stmt)->copy[at - 1];

	mem_free(*own);
	*own = copy ? mem_strdup(text) : NULL;
	text = copy ? *own : text;
	*v = (struct fill_value){ .kind = FILL_TEXT,
		.bytes = { (const uint8_t *)text, strlen(text) } };
}

static void
bind_int(struct db_stmt *stmt, int at, int64_t v)
{
	*value_at(stmt, at) = (struct fill_value){ .kind = FILL_INT, .n = v };
}

static void
bind_bytes(struct db_stmt *stmt, int at, struct bin bytes)
{
	*value_at(stmt, at) = (struct fill_value){ .kind = FILL_BYTES,
		.bytes = bytes };
}

static const char *
column_text(struct db_stmt *stmt, int at)
{
	return of(stmt)->row[at];
}

static int64_t
column_int(struct db_stmt *stmt, int at)
{
	const char *text = of(stmt)->row[at];

	return text != NULL ? strtoll(text, NULL, 10) : 0;
}

static struct bin
column_bytes(struct db_stmt *stmt, int at)
{
	return (struct bin){ (const uint8_t *)of(stmt)->row[at],
		of(stmt)->len[at] };
}

static bool
is_null(struct db_stmt *stmt, int at)
{
	return of(stmt)->row[at] == NULL;
}

/* ---- opening ---- */

static char *
path_of(const struct store_server *to)
{
	return mem_printf("%s:%u/%s", to->host, to->port, to->database);
}

void
store_move(struct store *s, const struct store_server *server)
{
	if (s->engine != &db_mysql || my_in_transaction(s->my) ||
	    !my_move(s->my, server))
		return;
	mem_free(s->path);
	s->path = path_of(server);
}

static void
close_server(struct store *s)
{
	my_free(s->my);
}

enum err_code
db_open_server(struct store *s, const struct store_arg *arg, struct err *err)
{
	s->engine = &db_mysql;
	s->path = path_of(arg->server);
	s->my = my_new(arg->server);
	return my_reach(s->my, arg->migrate) ? ERR_NONE :
					    fail(s, err, "opening");
}

static const char *const text[] = {
#define STATEMENT(name, sql) sql,
#include "store/words_mysql.h"
#include "store/statements.def"
#include "store/words_end.h"
#undef STATEMENT
};

const struct db_engine db_mysql = {
	.text = text,
	.fail = fail,
	.prepare = prepare,
	.finalize = finalize,
	.reset = reset,
	.step = step,
	.exec = exec,
	.bind_text = bind_text,
	.bind_int = bind_int,
	.bind_bytes = bind_bytes,
	.column_text = column_text,
	.column_int = column_int,
	.column_bytes = column_bytes,
	.is_null = is_null,
	.params = params,
	.columns = columns,
	.in_transaction = in_transaction,
	.close = close_server,
	.place = "MySQLOrchestratorDatabase",
	.count_tables = "SELECT count(*) FROM information_schema.tables WHERE "
	    "table_schema = DATABASE() AND table_name LIKE ?1",
	.column_names = "SELECT column_name FROM information_schema.columns "
	    "WHERE table_schema = DATABASE() AND table_name = ?1",
	.type = { { "LONGTEXT", "BIGINT", "LONGTEXT NOT NULL DEFAULT ('')",
		"BIGINT NOT NULL DEFAULT 0" },
	    /* Three names, two numbers: 3072 bytes of a key at most. */
	    { "VARCHAR(250)", "BIGINT", "VARCHAR(250) NOT NULL DEFAULT ''",
		"BIGINT NOT NULL DEFAULT 0" } },
	.or_update = " ON DUPLICATE KEY UPDATE ",
	.new_value = "@ = VALUES(@)",
	.migrations = db_migrations_mysql,
};
