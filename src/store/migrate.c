/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The schema's version and the way there: migrations/NNNN_*.def in order, each
 * in a transaction of its own, then the columns that .def tables ask for.
 */
#include "config.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"
#include "control/feature.h"
#include "store/db.h"
#include "store/my.h"

/* Version n is the nth one of them. */
#define SQL(text) text,
#define MIGRATIONS(dialect) \
	const char *const *const db_migrations_##dialect[] = { \
		first_##dialect, analysis_##dialect, pulse_##dialect, \
		move_##dialect, detection_##dialect, \
		detection_moved_##dialect, source_change_##dialect, \
		lease_##dialect }

#define NAMED(name) name##_sqlite
#include "store/words_sqlite.h"
#include "store/migrations/all.def"
#include "store/words_end.h"
#undef NAMED
MIGRATIONS(sqlite);

#define NAMED(name) name##_mysql
#include "store/words_mysql.h"
#include "store/migrations/all.def"
#include "store/words_end.h"
#undef NAMED
MIGRATIONS(mysql);
#undef SQL

enum { SCHEMA = MEM_COUNT(db_migrations_sqlite) };

/*
 * The later versions have no migration. Each is written with a feature level, so
 * that an earlier release can use the store until then and refuses it afterwards.
 * run_columns() creates the tables of all levels, which earlier releases ignore.
 */
#define SCHEMA_OF_LEVEL(level) (SCHEMA - FEATURE_BASE + (level))
enum { SCHEMA_SUPPORTED = SCHEMA_OF_LEVEL(FEATURE_SUPPORTED) };
static_assert(SCHEMA == 8, "the versions from 9 on belong to feature levels");

enum err_code
db_count_tables(struct store *s, const char *like, int64_t *n, struct err *err)
{
	struct db_stmt *stmt = NULL;
	enum err_code code = ERR_IO;

	*n = 0;
	if (db_prepare(s, &stmt, s->engine->count_tables, err) == NULL)
		return db_fail(s, err, "reading the schema");
	db_bind_text(stmt, 1, like);
	if (db_row(s, stmt, "reading the schema", &code, err))
		*n = db_int(stmt, 0);
	db_finalize(stmt);
	return code;
}

/* 0: an empty file. */
static enum err_code
read_version(struct store *s, int64_t *version, struct err *err)
{
	struct db_stmt *stmt;
	enum err_code code;
	int64_t mine, all, beside = 0;

	*version = 0;
	/* In this order: another process may be making them, that one first. */
	code = db_count_tables(s, "%", &all, err);
	if (code == ERR_NONE)
		code = db_count_tables(s, "schema_version", &mine, err);
	if (code == ERR_NONE && s->engine == &db_mysql)
		code = db_count_tables(s, DB_LEGACY_TABLE, &beside, err);
	s->has_legacy_tables = beside > 0;
	if (code != ERR_NONE || all == 0 || (mine == 0 && beside > 0))
		return code;
	if (mine == 0)
		return err_set(err, ERR_UNSUPPORTED,
		    "backend database %.200s: it contains tables of another "
		    "program. Choose a different database with %s",
		    s->path, s->engine->place);
	stmt = db_stmt(s, DB_schema_version, err);
	if (stmt == NULL)
		return db_fail(s, err, "reading the schema version");
	if (db_row(s, stmt, "reading the schema version", &code, err)) {
		*version = db_int(stmt, 0);
		db_reset(stmt);
	}
	return code;
}

static enum err_code
note_version(struct store *s, int64_t version, struct err *err)
{
	struct db_stmt *stmt = db_stmt(s, DB_put_schema_version, err);

	if (stmt == NULL)
		return db_fail(s, err, "writing the schema version");
	db_bind_int(stmt, 1, version);
	return db_run(s, stmt, "writing the schema version", err);
}

enum err_code
db_note_level(struct store *s, unsigned level, struct err *err)
{
	return note_version(s, SCHEMA_OF_LEVEL((int64_t)level), err);
}

/* One step inside a transaction; done by another process meanwhile: nothing. */
static enum err_code
step(struct store *s, int64_t to, struct err *err)
{
	int64_t version;
	enum err_code code = read_version(s, &version, err);

	if (code != ERR_NONE || version >= to)
		return code;
	if (to == 1)
		code = db_exec(s, "CREATE TABLE schema_version (version "
		    "INTEGER PRIMARY KEY, applied TEXT NOT NULL)", "creating "
		    "the schema", err);
	for (const char *const *sql = s->engine->migrations[to - 1];
	    code == ERR_NONE && *sql != NULL; sql++)
		code = db_exec(s, *sql, "changing the schema", err);
	return code == ERR_NONE ? note_version(s, to, err) : code;
}

static enum err_code
run_steps(struct store *s, int64_t from, struct err *err)
{
	enum err_code code = ERR_NONE;

	for (int64_t to = from + 1; code == ERR_NONE && to <= SCHEMA; to++) {
		code = store_begin(s, err);
		if (code != ERR_NONE)
			return code;
		code = step(s, to, err);
		if (code == ERR_NONE)
			code = store_commit(s, err);
		else
			store_rollback(s);
	}
	return code;
}

static enum err_code
run_columns(struct store *s, struct err *err)
{
	struct db_table *t = mem_zalloc(sizeof *t);
	enum err_code code;

	instance_table(t);
	code = db_columns(s, t, err);
	if (code == ERR_NONE && s->engine == &db_mysql) {
		/* Not a migration: the previous release still uses the table. */
		memset(t, 0, sizeof *t);
		t->name = "lease_node";
		t->nkeys = 1;
		db_column_add(t, DB_TEXT_GIVEN, "token");
		db_column_add(t, DB_NUMBER_GIVEN, "feature_level");
		code = db_columns(s, t, err);
	}
	for (unsigned i = 0; i < CONTROL_TABLES && code == ERR_NONE; i++) {
		memset(t, 0, sizeof *t);
		control_table_of((enum control_table)i, t);
		code = db_columns(s, t, err);
	}
	mem_free(t);
	return code;
}

/*
 * One process at a time.  Where such locks are not to be had, all is done in steps
 * that may be repeated.
 */
static void
lock_schema(struct store *s, bool lock)
{
	if (s->engine == &db_mysql)
		db_exec(s, lock
		    ? "DO GET_LOCK(CONCAT('orchestrator ', DATABASE()), 20)"
		    : "DO RELEASE_LOCK(CONCAT('orchestrator ', DATABASE()))",
		    "locking", NULL);
}

enum err_code
db_lock_import(struct store *s, struct err *err)
{
	enum err_code code = ERR_NONE;
	struct db_stmt *stmt;
	bool locked = s->engine != &db_mysql;

	/* Another node may be copying a long audit log. */
	while (code == ERR_NONE && !locked) {
		stmt = db_stmt(s, DB_lock_import, err);
		while (db_row(s, stmt, "waiting for an import", &code, err))
			locked = db_int(stmt, 0) != 0 || db_is_null(stmt, 0);
	}
	/* Galera has no named locks. */
	return code != ERR_NONE && s->my->errnum == 1235 ? ERR_NONE : code;
}

void
db_unlock_import(struct store *s)
{
	if (s->engine == &db_mysql)
		db_exec(s, s->engine->text[DB_unlock_import], "unlocking", NULL);
}

bool
store_has_legacy_tables(const struct store *s)
{
	return s->has_legacy_tables;
}

static enum err_code
update(struct store *s, int64_t version, struct err *err)
{
	enum err_code code;

	s->created = version == 0;
	lock_schema(s, true);
	code = run_steps(s, version, err);
	if (code == ERR_NONE)
		code = run_columns(s, err);
	lock_schema(s, false);
	return code;
}

bool
store_was_created(const struct store *s)
{
	return s->created;
}

/* The name of a table of control.def that the store lacks, or NULL. */
static enum err_code
find_missing_table(struct store *s, const char **missing, struct err *err)
{
	enum err_code code = ERR_NONE;
	int64_t n = 1;

	for (unsigned i = 0; i < CONTROL_TABLES && code == ERR_NONE && n > 0; i++) {
		*missing = control_schema((enum control_table)i)->name;
		code = db_count_tables(s, *missing, &n, err);
	}
	if (n > 0)
		*missing = NULL;
	return code;
}

enum err_code
db_migrate(struct store *s, bool migrate, struct err *err)
{
	const char *missing = NULL;
	int64_t version;
	enum err_code code = read_version(s, &version, err);

	if (code != ERR_NONE)
		return code;
	if (version > SCHEMA_SUPPORTED)
		return err_set(err, ERR_UNSUPPORTED,
		    "backend database %.200s: the schema has version %lld, but "
		    "this program supports up to %d. Upgrade orchestrator", s->path,
		    (long long)version, SCHEMA_SUPPORTED);
	if (migrate)
		return update(s, version, err);
	/* During an upgrade, another process may have added the new tables. */
	if (version >= SCHEMA)
		code = find_missing_table(s, &missing, err);
	if (code != ERR_NONE || (version >= SCHEMA && missing == NULL))
		return code;
	return err_set(err, ERR_UNSUPPORTED,
	    "backend database %.200s: the schema has version %lld and must be "
	    "upgraded%s%s, but SkipOrchestratorDatabaseUpdate or "
	    "PanicIfDifferentDatabaseDeploy forbids that", s->path,
	    (long long)version, missing != NULL ? " with the table " : "",
	    missing != NULL ? missing : "");
}
