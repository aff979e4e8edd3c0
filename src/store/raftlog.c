/* SPDX-License-Identifier: Apache-2.0 */
/* The raft log's file; see raftlog.h. */
#include "config.h"

#include "store/raftlog.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sqlite3.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/digest.h"
#include "base/mem.h"
#include "store/db.h"

enum { FORMAT = 1 };

struct raftlog {
	struct store s;
};

/*
 * The lock is taken once and kept, which spares the shared memory of WAL as
 * well.  FULL: a commit returns when the disk has it.
 */
static const char pragmas[] = "PRAGMA locking_mode=EXCLUSIVE;"
			      "PRAGMA synchronous=FULL;"
			      "PRAGMA temp_store=MEMORY;"
			      "PRAGMA trusted_schema=OFF;"
			      "PRAGMA cell_size_check=ON;"
			      "PRAGMA journal_mode=WAL;";

static const char schema[] =
    "BEGIN IMMEDIATE;"
    "CREATE TABLE IF NOT EXISTS node (id INTEGER PRIMARY KEY, self, grp, sum);"
    "CREATE TABLE IF NOT EXISTS state"
    " (id INTEGER PRIMARY KEY, term, vote, commit_index, sum);"
    "CREATE TABLE IF NOT EXISTS entry"
    " (id INTEGER PRIMARY KEY, term, kind, data BLOB, sum);"
    "CREATE TABLE IF NOT EXISTS snapshot"
    " (id INTEGER PRIMARY KEY, term, members BLOB, data BLOB, sum);"
    "PRAGMA user_version=1;"
    "COMMIT;";

/* ---- values ---- */

/* Numbers are of 64 bits without a sign; SQLite's have one. */
static void
bind_u64(struct db_stmt *stmt, int at, uint64_t v)
{
	db_bind_int(stmt, at, (int64_t)v);
}

static uint64_t
column_u64(struct db_stmt *stmt, int at)
{
	return (uint64_t)db_int(stmt, at);
}

static struct bin
blob_bytes(const struct raft_blob *b)
{
	return b == NULL ? (struct bin){ NULL, 0 } :
	    (struct bin){ b->data, b->len };
}

static struct raft_blob *
blob_of(struct bin bytes)
{
	return bytes.len > 0 ? raft_blob_new(bytes.data, bytes.len) : NULL;
}

static uint64_t
sum_of(const uint64_t *numbers, size_t n, struct bin bytes)
{
	uint64_t h = DIGEST_START;

	for (size_t i = 0; i < n; i++)
		h = digest_num(h, numbers[i]);
	return bytes.len > 0 ? digest_bytes(h, bytes.data, bytes.len) : h;
}
#define SUM(bytes, ...) \
	sum_of((uint64_t[]){ __VA_ARGS__ }, \
	    MEM_COUNT(((uint64_t[]){ __VA_ARGS__ })), (bytes))
#define NO_BYTES ((struct bin){ NULL, 0 })

/* ---- opening ---- */

static char *
file_in(const char *dir)
{
	/* SQLite may read a name that begins with "file:" as a URI. */
	return mem_printf("%s%s/raft.db", strncmp(dir, "file:", 5) == 0 ? "./" : "",
	    dir);
}

/* Makes the tables in a new file; an old one is not written to. */
static enum err_code
check_format(struct store *s, struct err *err)
{
	struct db_stmt *stmt = db_stmt(s, DB_user_version, err);
	enum err_code code;
	int64_t version = 0;

	if (stmt == NULL)
		return db_fail(s, err, "reading the format version");
	if (db_row(s, stmt, "reading the format version", &code, err)) {
		version = db_int(stmt, 0);
		db_reset(stmt);
	}
	if (code == ERR_NONE && version > FORMAT)
		return err_set(err, ERR_UNSUPPORTED, "raft log %.200s: it was "
		    "written by a newer version of orchestrator", s->path);
	if (code == ERR_NONE && version == 0)
		code = db_exec(s, schema, "opening", err);
	return code;
}

static enum err_code
connect(struct store *s, struct err *err)
{
	enum err_code code;

	if (sqlite3_open_v2(s->path, &s->db, SQLITE_OPEN_READWRITE |
	    SQLITE_OPEN_NOMUTEX, NULL) != SQLITE_OK)
		return db_fail(s, err, "opening");
	code = db_exec(s, pragmas, "opening", err);
	if (code == ERR_NONE)
		code = check_format(s, err);
	return code;
}

enum err_code
raftlog_open(struct raftlog **out, const char *dir, struct err *err)
{
	struct raftlog *l;
	char *path = file_in(dir);
	enum err_code code = db_was_truncated(path) ? err_set(err,
	    ERR_MALFORMED, "raft log %.200s: the file was truncated to 0 bytes",
	    path) : db_make_file(path, err);

	*out = NULL;
	if (code != ERR_NONE) {
		mem_free(path);
		return code;
	}
	l = mem_zalloc(sizeof *l);
	l->s.engine = &db_sqlite;
	l->s.path = path;
	code = connect(&l->s, err);
	if (code != ERR_NONE) {
		raftlog_close(l);
		return code;
	}
	store_reserve(&l->s);
	*out = l;
	return code;
}

void
raftlog_close(struct raftlog *l)
{
	if (l != NULL)
		store_close(&l->s); /* its first member: all of it */
}

enum err_code
raftlog_set_aside(const char *dir, struct err *err)
{
	static const char *const parts[] = { "", "-wal" };
	char *path = file_in(dir);

	for (size_t i = 0; i < MEM_COUNT(parts); i++) {
		char *from = mem_printf("%s%s", path, parts[i]);
		char *to = mem_printf("%s.damaged%s", path, parts[i]);

		if (rename(from, to) != 0 && errno != ENOENT)
			err_set(err, ERR_IO, "%.200s: cannot be renamed: %s",
			    from, strerror(errno));
		mem_free(from);
		mem_free(to);
	}
	mem_free(path);
	return err->code;
}

/* ---- reading ---- */

static enum err_code
damaged(struct raftlog *l, struct err *err, const char *what, uint64_t which)
{
	return err_set(err, ERR_MALFORMED,
	    "raft log %.200s: %s %" PRIu64 " is damaged", l->s.path, what, which);
}

static enum err_code
load_node(struct raftlog *l, struct raftlog_node *n, struct err *err)
{
	struct db_stmt *stmt = db_stmt(&l->s, DB_raft_node, err);
	enum err_code code;

	*n = (struct raftlog_node){ 0 };
	if (stmt == NULL)
		return err->code;
	if (!db_row(&l->s, stmt, "reading", &code, err))
		return code;
	n->self = column_u64(stmt, 0);
	n->group = column_u64(stmt, 1);
	if (column_u64(stmt, 2) != SUM(NO_BYTES, n->self, n->group)
	    || n->self == 0)
		code = damaged(l, err, "identity", n->self);
	db_reset(stmt);
	return code;
}

static enum err_code
load_state(struct raftlog *l, struct raft_write *w, struct err *err)
{
	struct db_stmt *stmt = db_stmt(&l->s, DB_raft_state, err);
	enum err_code code;

	w->state = true;
	if (stmt == NULL)
		return err->code;
	if (!db_row(&l->s, stmt, "reading", &code, err))
		return code;
	w->term = column_u64(stmt, 0);
	w->vote = column_u64(stmt, 1);
	w->commit = column_u64(stmt, 2);
	if (column_u64(stmt, 3) != SUM(NO_BYTES, w->term, w->vote, w->commit))
		code = damaged(l, err, "term", w->term);
	db_reset(stmt);
	return code;
}

static enum err_code
load_snapshot(struct raftlog *l, struct raft_kept *k, struct err *err)
{
	struct db_stmt *stmt = db_stmt(&l->s, DB_raft_snapshot, err);
	struct raft_snapshot *s = &k->snapshot;
	struct bin members, data;
	enum err_code code;

	if (stmt == NULL)
		return err->code;
	if (!db_row(&l->s, stmt, "reading", &code, err))
		return code;
	s->index = column_u64(stmt, 0);
	s->term = column_u64(stmt, 1);
	members = db_bytes(stmt, 2);
	data = db_bytes(stmt, 3);
	if (column_u64(stmt, 4) != SUM(data, s->index, s->term,
		SUM(members, 0))
	    || raft_members_unpack(&s->members, members, NULL) != ERR_NONE)
		code = damaged(l, err, "snapshot", s->index);
	s->data = blob_of(data);
	k->write.snapshot = s;
	db_reset(stmt);
	return code;
}

static bool
read_entry(struct db_stmt *stmt, struct raft_entry *e)
{
	struct bin data = db_bytes(stmt, 3);
	uint64_t kind = column_u64(stmt, 2);

	e->index = column_u64(stmt, 0);
	e->term = column_u64(stmt, 1);
	e->kind = (enum raft_kind)kind;
	e->data = blob_of(data);
	return kind < RAFT_KINDS
	    && column_u64(stmt, 4) == SUM(data, e->index, e->term, kind);
}

static enum err_code
load_entries(struct raftlog *l, struct raft_kept *k, struct err *err)
{
	struct db_stmt *stmt = db_stmt(&l->s, DB_raft_entries, err);
	size_t cap = 0;
	enum err_code code;

	if (stmt == NULL)
		return err->code;
	k->write.first = 1;
	while (db_row(&l->s, stmt, "reading", &code, err)) {
		struct raft_entry *e;

		if (k->write.n + 2 > cap) {
			cap = cap * 2 + 64;
			k->entries = mem_resize(k->entries, cap, sizeof *e);
		}
		e = &k->entries[k->write.n++];
		k->entries[k->write.n] = (struct raft_entry){ 0 };
		if (!read_entry(stmt, e)) {
			db_reset(stmt);
			return damaged(l, err, "entry", e->index);
		}
	}
	k->write.entries = k->entries;
	return code;
}

enum err_code
raftlog_load(struct raftlog *l, struct raftlog_node *node,
    struct raft_kept *k, struct err *err)
{
	enum err_code code = load_node(l, node, err);

	*k = (struct raft_kept){ 0 };
	if (code == ERR_NONE)
		code = load_state(l, &k->write, err);
	if (code == ERR_NONE)
		code = load_snapshot(l, k, err);
	if (code == ERR_NONE)
		code = load_entries(l, k, err);
	if (code == ERR_NONE)
		return code;
	raft_kept_fini(k);
	/* The tables are not what they were. */
	if (code == ERR_IO && (sqlite3_errcode(l->s.db) & 0xff) == SQLITE_ERROR)
		err->code = ERR_MALFORMED;
	return err->code;
}

/* ---- writing ---- */

static enum err_code
put(struct raftlog *l, struct db_stmt *stmt, struct err *err)
{
	return stmt == NULL ? err->code
	    : db_run(&l->s, stmt, "writing", err);
}

static enum err_code
put_node(struct raftlog *l, const struct raftlog_node *n, struct err *err)
{
	struct db_stmt *stmt = db_stmt(&l->s, DB_raft_put_node, err);

	if (stmt != NULL) {
		bind_u64(stmt, 1, n->self);
		bind_u64(stmt, 2, n->group);
		bind_u64(stmt, 3, SUM(NO_BYTES, n->self, n->group));
	}
	return put(l, stmt, err);
}

static enum err_code
put_state(struct raftlog *l, const struct raft_write *w, struct err *err)
{
	struct db_stmt *stmt = db_stmt(&l->s, DB_raft_put_state, err);

	if (stmt != NULL) {
		bind_u64(stmt, 1, w->term);
		bind_u64(stmt, 2, w->vote);
		bind_u64(stmt, 3, w->commit);
		bind_u64(stmt, 4, SUM(NO_BYTES, w->term, w->vote, w->commit));
	}
	return put(l, stmt, err);
}

/* Entries between two indices, both included. */
static enum err_code
drop_entries(struct raftlog *l, uint64_t from, uint64_t to, struct err *err)
{
	struct db_stmt *stmt = db_stmt(&l->s, DB_raft_drop_entries, err);

	if (stmt != NULL) {
		bind_u64(stmt, 1, from);
		bind_u64(stmt, 2, to);
	}
	return put(l, stmt, err);
}

static enum err_code
put_snapshot(struct raftlog *l, const struct raft_snapshot *s, struct err *err)
{
	struct db_stmt *stmt = db_stmt(&l->s, DB_raft_put_snapshot, err);
	struct bin data = blob_bytes(s->data), members;
	enum err_code code;
	struct buf b;

	if (stmt == NULL)
		return err->code;
	buf_init(&b);
	raft_members_pack(&b, &s->members);
	members = (struct bin){ (uint8_t *)b.data, b.len };
	bind_u64(stmt, 1, s->index);
	bind_u64(stmt, 2, s->term);
	db_bind_bytes(stmt, 3, members);
	db_bind_bytes(stmt, 4, data);
	bind_u64(stmt, 5, SUM(data, s->index, s->term, SUM(members, 0)));
	code = put(l, stmt, err);
	buf_fini(&b);
	if (code == ERR_NONE)
		code = put(l, db_stmt(&l->s, DB_raft_old_snapshots, err), err);
	return code != ERR_NONE ? code : drop_entries(l, 0, s->index, err);
}

static enum err_code
put_entry(struct raftlog *l, const struct raft_entry *e, struct err *err)
{
	struct db_stmt *stmt = db_stmt(&l->s, DB_raft_put_entry, err);
	struct bin data = blob_bytes(e->data);

	if (stmt != NULL) {
		bind_u64(stmt, 1, e->index);
		bind_u64(stmt, 2, e->term);
		bind_u64(stmt, 3, e->kind);
		db_bind_bytes(stmt, 4, data);
		bind_u64(stmt, 5, SUM(data, e->index, e->term, e->kind));
	}
	return put(l, stmt, err);
}

static enum err_code
write_parts(struct raftlog *l, const struct raft_write *w, struct err *err)
{
	enum err_code code = put_state(l, w, err);

	if (code == ERR_NONE && w->reset)
		code = drop_entries(l, 0, INT64_MAX, err);
	if (code == ERR_NONE && w->snapshot != NULL)
		code = put_snapshot(l, w->snapshot, err);
	if (code == ERR_NONE && w->first != 0)
		code = drop_entries(l, w->first, INT64_MAX, err);
	for (size_t i = 0; i < w->n && code == ERR_NONE; i++)
		if (w->snapshot == NULL
		    || w->entries[i].index > w->snapshot->index)
			code = put_entry(l, &w->entries[i], err);
	return code;
}

/* Did the last failure leave open what the disk has? */
static bool
is_unsure(const struct raftlog *l)
{
	int rc = sqlite3_extended_errcode(l->s.db);

	return rc == SQLITE_IOERR_FSYNC || rc == SQLITE_IOERR_DIR_FSYNC;
}

static enum err_code
end(struct raftlog *l, enum err_code code, struct err *err)
{
	struct db_stmt *stmt = db_stmt(&l->s, DB_commit, err);

	if (code == ERR_NONE)
		code = put(l, stmt, err);
	if (code == ERR_NONE)
		return code;
	if (is_unsure(l))
		code = err->code = ERR_CLOSED;
	store_rollback(&l->s);
	return code;
}

enum err_code
raftlog_write(struct raftlog *l, const struct raft_write *w, struct err *err)
{
	return raftlog_change(l, NULL, w, err);
}

enum err_code
raftlog_name(struct raftlog *l, const struct raftlog_node *node,
    struct err *err)
{
	return raftlog_change(l, node, NULL, err);
}

static enum err_code
write_node(struct raftlog *l, const struct raftlog_node *node, struct err *err)
{
	struct raftlog_node was;
	enum err_code code = load_node(l, &was, err);

	if (code == ERR_NONE && was.self != node->self)
		code = db_exec(&l->s, "DELETE FROM state; DELETE FROM entry;"
		    "DELETE FROM snapshot", "writing", err);
	return code != ERR_NONE ? code : put_node(l, node, err);
}

static enum err_code
transact(struct raftlog *l, const struct raftlog_node *node,
    const struct raft_write *w, struct err *err)
{
	enum err_code code = store_begin(&l->s, err);

	if (code != ERR_NONE)
		return code;
	if (node != NULL)
		code = write_node(l, node, err);
	if (code == ERR_NONE && w != NULL)
		code = write_parts(l, w, err);
	return end(l, code, err);
}

enum err_code
raftlog_change(struct raftlog *l, const struct raftlog_node *node,
    const struct raft_write *w, struct err *err)
{
	enum err_code code;

	store_has_room(&l->s); /* refills the reserve */
	while ((code = transact(l, node, w, err)) == ERR_IO &&
	    store_use_reserve(&l->s))
		err_clear(err);
	return code;
}

bool
raftlog_lacks_room(const struct raftlog *l)
{
	return store_lacks_room(&l->s);
}

bool
raftlog_regain_room(struct raftlog *l)
{
	return store_regain_reserve(&l->s);
}

char *
raftlog_save_replaced(struct raftlog *l, const char *text, wall_t now,
    struct err *err)
{
	char *path = mem_printf("%s-replaced-%" PRId64 ".json", l->s.path,
	    now.us / 1000000);
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	bool saved = fd >= 0 && dprintf(fd, "%s\n", text) > 0 && fsync(fd) == 0;
	int no = errno;

	if (fd >= 0)
		close(fd);
	if (saved)
		return path;
	l->s.lacks_room = no == ENOSPC || no == EDQUOT;
	err_set(err, ERR_IO, "cannot write %.200s: %s", path, strerror(no));
	unlink(path);
	mem_free(path);
	return NULL;
}
