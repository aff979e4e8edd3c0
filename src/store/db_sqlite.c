/* SPDX-License-Identifier: Apache-2.0 */
/* SQLite: a file, or memory. */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <sqlite3.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "store/db.h"

struct lite_stmt {
	struct db_stmt stmt;
	sqlite3_stmt *p;
};

static sqlite3_stmt *
of(struct db_stmt *stmt)
{
	return ((struct lite_stmt *)stmt)->p;
}

/* ---- errors ---- */

/* What a primary result code means to us. */
static const struct {
	int sqlite;
	enum err_code code;
	const char *hint;
} codes[] = {
	{ SQLITE_BUSY, ERR_BUSY, "the file is locked by another process" },
	{ SQLITE_LOCKED, ERR_BUSY, "the database is locked" },
	{ SQLITE_FULL, ERR_IO, "the disk is full" },
	{ SQLITE_READONLY, ERR_IO, "the file is not writable" },
	{ SQLITE_PERM, ERR_IO, "permission denied" },
	{ SQLITE_CANTOPEN, ERR_IO, "the file cannot be opened" },
	{ SQLITE_IOERR, ERR_IO, "I/O error" },
	{ SQLITE_CORRUPT, ERR_MALFORMED, "the file is corrupt. Move it away, or "
	    "repair it with the sqlite3 command .recover" },
	{ SQLITE_NOTADB, ERR_MALFORMED, "the file is not a database" },
	{ SQLITE_TOOBIG, ERR_INVALID, "a value is too long" },
	{ SQLITE_CONSTRAINT, ERR_INVALID, "a value violates a constraint" },
	{ SQLITE_MISMATCH, ERR_INVALID, "a value violates a constraint" },
};

/* errno is only of use when SQLite says that the system call failed. */
static int
system_errno(sqlite3 *db, int rc)
{
	if (rc != SQLITE_IOERR && rc != SQLITE_CANTOPEN && rc != SQLITE_FULL)
		return 0;
	return db != NULL ? sqlite3_system_errno(db) : 0;
}

static enum err_code
fail(struct store *s, struct err *err, const char *what)
{
	int rc = s->db != NULL ? sqlite3_errcode(s->db) & 0xff : SQLITE_NOMEM;
	int no = system_errno(s->db, rc);

	s->lacks_room = rc == SQLITE_FULL || no == ENOSPC || no == EDQUOT;
	for (size_t i = 0; i < MEM_COUNT(codes); i++) {
		if (codes[i].sqlite != rc)
			continue;
		return err_set(err, codes[i].code,
		    "backend database %.200s: %s: %s%s%s",
		    s->path, what, codes[i].hint, no != 0 ? ": " : "",
		    no != 0 ? strerror(no) : "");
	}
	return err_set(err, ERR_IO, "backend database %.200s: %s: %.120s",
	    s->path, what,
	    s->db != NULL ? sqlite3_errmsg(s->db) : "out of memory");
}

/* ---- statements ---- */

static struct db_stmt *
prepare(struct store *s, const char *sql)
{
	struct lite_stmt *stmt;
	sqlite3_stmt *p;

	if (sqlite3_prepare_v3(s->db, sql, -1, SQLITE_PREPARE_PERSISTENT, &p,
	    NULL) != SQLITE_OK)
		return NULL;
	stmt = mem_zalloc(sizeof *stmt);
	stmt->stmt.engine = &db_sqlite;
	stmt->p = p;
	return &stmt->stmt;
}

static void
finalize(struct db_stmt *stmt)
{
	sqlite3_finalize(of(stmt));
	mem_free(stmt);
}

static void
reset(struct db_stmt *stmt)
{
	sqlite3_reset(of(stmt));
	sqlite3_clear_bindings(of(stmt));
}

static enum db_step
step(struct store *s, struct db_stmt *stmt)
{
	int rc = sqlite3_step(of(stmt));

	(void)s;
	return rc == SQLITE_ROW ? DB_ROW : rc == SQLITE_DONE ? DB_DONE :
	    DB_FAILED;
}

static bool
exec(struct store *s, const char *sql)
{
	return sqlite3_exec(s->db, sql, NULL, NULL, NULL) == SQLITE_OK;
}

static bool
in_transaction(struct store *s)
{
	return !sqlite3_get_autocommit(s->db);
}

static int
params(struct db_stmt *stmt)
{
	return sqlite3_bind_parameter_count(of(stmt));
}

static int
columns(struct db_stmt *stmt)
{
	return sqlite3_column_count(of(stmt));
}

/* ---- values ---- */

static void
bind_text(struct db_stmt *stmt, int at, const char *text, bool copy)
{
	int rc = sqlite3_bind_text(of(stmt), at, text, -1,
	    copy ? SQLITE_TRANSIENT : SQLITE_STATIC);

	/* TOOBIG leaves NULL there, which NOT NULL refuses for that row. */
	assert(rc == SQLITE_OK || rc == SQLITE_TOOBIG);
}

static void
bind_int(struct db_stmt *stmt, int at, int64_t v)
{
	int rc = sqlite3_bind_int64(of(stmt), at, v);

	assert(rc == SQLITE_OK);
}

static void
bind_bytes(struct db_stmt *stmt, int at, struct bin bytes)
{
	/* A pointer of NULL would give NULL, not an empty value. */
	int rc = sqlite3_bind_blob64(of(stmt), at,
	    bytes.data != NULL ? (const void *)bytes.data : "", bytes.len,
	    SQLITE_STATIC);

	assert(rc == SQLITE_OK || rc == SQLITE_TOOBIG);
}

static const char *
column_text(struct db_stmt *stmt, int at)
{
	return (const char *)sqlite3_column_text(of(stmt), at);
}

static int64_t
column_int(struct db_stmt *stmt, int at)
{
	return sqlite3_column_int64(of(stmt), at);
}

static struct bin
column_bytes(struct db_stmt *stmt, int at)
{
	const void *p = sqlite3_column_blob(of(stmt), at);

	return (struct bin){ p, (size_t)sqlite3_column_bytes(of(stmt), at) };
}

static bool
is_null(struct db_stmt *stmt, int at)
{
	return sqlite3_column_type(of(stmt), at) == SQLITE_NULL;
}

/* ---- opening ---- */

static enum err_code
no_directory(const char *dir, int no, struct err *err)
{
	return err_set(err, ERR_IO, "backend database directory %.200s: %s", dir,
	    strerror(no));
}

/* Every directory above the file. */
static enum err_code
make_directories(const char *path, struct err *err)
{
	char *dir = mem_strdup(path), *slash = dir;
	enum err_code code = ERR_NONE;

	while (code == ERR_NONE && (slash = strchr(slash + 1, '/')) != NULL) {
		*slash = '\0';
		if (mkdir(dir, 0700) < 0 && errno != EEXIST &&
		    access(dir, F_OK) < 0)
			code = no_directory(dir, errno, err);
		*slash = '/';
	}
	mem_free(dir);
	return code;
}

/* A command that root runs first must not lock the service out of its file. */
static bool
give_to_service(int fd, const char *path)
{
	char *dir = mem_strdup(path), *slash = strrchr(dir, '/'), bytes[4096];
	struct passwd entry, *user = NULL;
	struct stat st;
	bool in_its_directory;

	if (slash != NULL && geteuid() == 0) {
		slash[1] = '\0';
		getpwnam_r("orchestrator", &entry, bytes, sizeof bytes, &user);
	}
	in_its_directory = user != NULL && stat(dir, &st) == 0 &&
	    st.st_uid == user->pw_uid;
	mem_free(dir);
	return !in_its_directory || fchown(fd, st.st_uid, st.st_gid) == 0;
}

/*
 * SQLite would use the umask.  Only ever a new file is opened here: closing one
 * that SQLite has open in this process would drop its locks.
 */
static enum err_code
make_file(const char *path, struct err *err)
{
	int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	enum err_code code = ERR_NONE;

	if (fd >= 0 ? !give_to_service(fd, path) : errno != EEXIST)
		code = err_set(err, ERR_IO,
		    "backend database %.200s: cannot create the file: %s",
		    path, strerror(errno));
	if (fd >= 0)
		close(fd);
	return code;
}

/* FULL: a recorded promotion must survive a power failure of this host. */
static const char pragmas[] =
    "PRAGMA synchronous=FULL;"
    "PRAGMA cache_size=-16384;"
    "PRAGMA temp_store=MEMORY;"
    "PRAGMA wal_autocheckpoint=1000;"
    "PRAGMA trusted_schema=OFF;"
    "PRAGMA cell_size_check=ON;";

/* SQLite does not wait by itself when another process does the same now. */
static enum err_code
use_wal(struct store *s, struct err *err)
{
	enum err_code code;
	int waited = 0;

	while ((code = db_exec(s, "PRAGMA journal_mode=WAL", "opening", err)) ==
	    ERR_BUSY && waited < STORE_BUSY_MS)
		waited += sqlite3_sleep(50);
	return code;
}

bool
db_was_truncated(const char *path)
{
	/* These files are created only after the database has content. */
	static const char *const suffixes[] = { "-reserve", "-daemon", "-wal" };
	struct stat st;
	bool used = false;

	for (size_t i = 0; i < MEM_COUNT(suffixes) && !used; i++) {
		char *other = mem_printf("%s%s", path, suffixes[i]);

		used = access(other, F_OK) == 0;
		mem_free(other);
	}
	return used && stat(path, &st) == 0 && st.st_size == 0;
}

/* Before SQLite 3.36, only a shared cache lets connections share a memory database. */
static const char *
memory_uri(void)
{
	return sqlite3_libversion_number() >= 3036000 ? "file:/orchestrator?vfs=memdb" :
	    "file:orchestrator?mode=memory&cache=shared";
}

enum err_code
db_open_file(struct store *s, const struct store_arg *arg, struct err *err)
{
	bool memory = strcmp(arg->path, ":memory:") == 0;
	int flags = SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_URI;
	enum err_code code;

	assert(sqlite3_threadsafe() != 0);
	s->engine = &db_sqlite;
	s->path = mem_strdup(arg->path);
	if (!memory && db_was_truncated(arg->path))
		return err_set(err, ERR_MALFORMED, "backend database %.200s: the "
		    "file was in use, but has been truncated to 0 bytes. Restore "
		    "a copy, or remove the file to start with an empty database",
		    arg->path);
	if (arg->migrate && !arg->readonly && !memory) {
		code = db_make_file(arg->path, err);
		if (code != ERR_NONE)
			return code;
	}
	flags |= arg->readonly && !memory ? SQLITE_OPEN_READONLY :
	    SQLITE_OPEN_READWRITE;
	if (memory)
		flags |= SQLITE_OPEN_CREATE; /* files: see make_file() */
	if (!memory)
		flags &= ~SQLITE_OPEN_URI;
	if (sqlite3_open_v2(memory ? memory_uri() : arg->path,
	    &s->db, flags, NULL) != SQLITE_OK)
		return fail(s, err, "opening");
	sqlite3_busy_timeout(s->db, STORE_BUSY_MS);
	sqlite3_limit(s->db, SQLITE_LIMIT_LENGTH, STORE_TEXT_MAX);
	sqlite3_db_config(s->db, SQLITE_DBCONFIG_DEFENSIVE, 1, NULL);
	code = db_exec(s, pragmas, "opening", err);
	/* In a shared cache, a reader's table lock would fail the writer. */
	if (code == ERR_NONE && memory)
		code = db_exec(s, "PRAGMA read_uncommitted = 1", "opening", err);
	if (code == ERR_NONE && !arg->readonly && !memory)
		code = use_wal(s, err);
	return code;
}

enum err_code
db_make_file(const char *path, struct err *err)
{
	enum err_code code = make_directories(path, err);

	return code != ERR_NONE ? code : make_file(path, err);
}

static void
close_file(struct store *s)
{
	int rc = sqlite3_close(s->db);

	assert(rc == SQLITE_OK);
}

static void
checkpoint(struct store *s)
{
	/* Not worth waiting for a reader: the next idle moment will do. */
	sqlite3_busy_timeout(s->db, 0);
	sqlite3_wal_checkpoint_v2(s->db, NULL, SQLITE_CHECKPOINT_TRUNCATE, NULL,
	    NULL);
	sqlite3_busy_timeout(s->db, STORE_BUSY_MS);
}

static const char *const text[] = {
#define STATEMENT(name, sql) sql,
#include "store/words_sqlite.h"
#include "store/statements.def"
#include "store/words_end.h"
#undef STATEMENT
};

const struct db_engine db_sqlite = {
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
	.checkpoint = checkpoint,
	.close = close_file,
	.place = "SQLite3DataFile",
	.count_tables = "SELECT count(*) FROM sqlite_master WHERE "
	    "type = 'table' AND name NOT LIKE 'sqlite_%' AND name LIKE ?1",
	.column_names = "SELECT name FROM pragma_table_info(?1)",
	.type = { { "TEXT", "INTEGER", "TEXT NOT NULL DEFAULT ''",
		"INTEGER NOT NULL DEFAULT 0" },
	    { "TEXT", "INTEGER", "TEXT NOT NULL DEFAULT ''",
		"INTEGER NOT NULL DEFAULT 0" } },
	.or_update = " ON CONFLICT (@) DO UPDATE SET ",
	.new_value = "@ = excluded.@",
	.migrations = db_migrations_sqlite,
};
