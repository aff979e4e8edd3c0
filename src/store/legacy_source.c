/* SPDX-License-Identifier: Apache-2.0 */
/* Opening and querying a backend database of orchestrator 3. */
#include "config.h"

#include "store/legacy_source.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"

#define READING "reading the tables of orchestrator 3"

enum err_code
legacy_open(struct store **old, const struct store_arg *place, struct err *err)
{
	struct store_arg arg = { .path = place->path, .readonly = true };
	struct store_server server;
	struct stat file;
	enum err_code code;
	int64_t tables = 0;

	*old = NULL;
	if (place->server != NULL) {
		server = *place->server;
		server.any_version = true;
		arg.server = &server;
	} else if (stat(place->path, &file) != 0 || file.st_size == 0) {
		return ERR_NONE;
	}
	*old = mem_zalloc(sizeof **old);
	code = arg.server != NULL ? db_open_server(*old, &arg, err)
				  : db_open_file(*old, &arg, err);
	if (code == ERR_NONE)
		code = db_count_tables(*old, DB_LEGACY_TABLE, &tables, err);
	if (tables == 0) {
		store_close(*old);
		*old = NULL;
	}
	return code;
}

char *
db_own_file(const char *path)
{
	char *successor = mem_printf("%s" LEGACY_SUCCESSOR_SUFFIX, path);
	struct store *old;
	struct stat file;

	/* The operator may have removed the old file after the switch. */
	if (stat(path, &file) != 0 && stat(successor, &file) == 0)
		return successor;
	legacy_open(&old, &(struct store_arg){ .path = path }, NULL);
	if (old != NULL) {
		store_close(old);
		return successor;
	}
	mem_free(successor);
	return mem_strdup(path);
}

/* The names of the table's columns, each between two spaces. */
static enum err_code
list_columns(
    struct store *old, const char *table, struct buf *names, struct err *err)
{
	struct db_stmt *stmt = NULL;
	enum err_code code;

	if (db_prepare(old, &stmt, old->engine->column_names, err) == NULL)
		return db_fail(old, err, READING);
	db_bind_text(stmt, 1, table);
	while (db_row(old, stmt, READING, &code, err))
		buf_printf(names, " %s ", db_text(stmt, 0));
	db_finalize(stmt);
	return code;
}

static void
print_select(
    struct buf *sql, const struct legacy_query *query, const char *names)
{
	const char *next = query->columns;

	buf_str(sql, "SELECT ");
	while (*next != '\0') {
		int len = (int)strcspn(next, " ");
		char word[DB_COLUMN_NAME_MAX];

		snprintf(word, sizeof word, " %.*s ", len, next);
		buf_printf(sql, "%s,", strstr(names, word) ? word : " NULL");
		next += len + (next[len] == ' ');
	}
	buf_printf(sql, " CURRENT_TIMESTAMP FROM %s %s", query->table,
	    query->tail != NULL ? query->tail : "");
}

static enum err_code
each_row(struct store *old, const char *sql, legacy_row_fn *fn, void *arg,
    struct err *err)
{
	struct db_stmt *stmt = NULL;
	enum err_code code = ERR_NONE;

	if (db_prepare(old, &stmt, sql, err) == NULL)
		return db_fail(old, err, READING);
	while (code == ERR_NONE && db_row(old, stmt, READING, &code, err))
		code = fn(arg, stmt, err);
	db_finalize(stmt);
	return code;
}

enum err_code
legacy_select(struct store *old, const struct legacy_query *query,
    legacy_row_fn *fn, void *arg, struct err *err)
{
	struct buf names = { 0 }, sql = { 0 };
	enum err_code code = list_columns(old, query->table, &names, err);

	if (code == ERR_NONE && names.len > 0) {
		print_select(&sql, query, buf_text(&names));
		code = each_row(old, buf_text(&sql), fn, arg, err);
	}
	buf_fini(&names);
	buf_fini(&sql);
	return code;
}

/* Both engines return UTC. The Go driver may have appended a zone name. */
wall_t
legacy_time(struct db_stmt *row, int at)
{
	char text[sizeof "YYYY-MM-DD HH:MM:SS"];
	wall_t time;

	snprintf(text, sizeof text, "%s", db_text(row, at));
	if (strcmp(text, "1971-01-02") < 0 ||
	    wall_parse(&time, text, NULL) != ERR_NONE)
		time.us = 0;
	return time;
}

static enum err_code
note_daemon(void *arg, struct db_stmt *row, struct err *err)
{
	struct legacy_daemon *daemon = arg;
	wall_t heartbeat = legacy_time(row, 1);

	(void)err;
	if (heartbeat.us <= daemon->heartbeat.us ||
	    strcmp(db_text(row, 2), "CLIMode") == 0)
		return ERR_NONE;
	snprintf(daemon->host, sizeof daemon->host, "%s", db_text(row, 0));
	daemon->heartbeat = heartbeat;
	daemon->silence = wall_sub(legacy_time(row, 3), heartbeat);
	return ERR_NONE;
}

enum err_code
legacy_last_daemon(
    struct store *old, struct legacy_daemon *daemon, struct err *err)
{
	struct legacy_query query = { "active_node",
		"hostname last_seen_active extra_info", NULL };
	enum err_code code;

	memset(daemon, 0, sizeof *daemon);
	code = legacy_select(old, &query, note_daemon, daemon, err);
	query.table = "node_health";
	return code == ERR_NONE
		   ? legacy_select(old, &query, note_daemon, daemon, err)
		   : code;
}
