/* SPDX-License-Identifier: Apache-2.0 */
/* Who is active on a shared database, and their list; see lease.h. */
#include "config.h"

#include "store/lease.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "control/feature.h"
#include "store/db.h"
#include "store/fill.h"

enum { COPY_PART = 1 << 20 }; /* far below any max_allowed_packet */

#define LEASE DUR_S(LEASE_S)
/* Whoever was silent for so long is believed to be gone at once. */
#define LONG_GONE DUR_S(12 * LEASE_S)

enum lease_act
lease_decide(const struct lease_row *row, const struct lease_self *self)
{
	bool ours = strcmp(row->holder, self->token) == 0;

	if (ours && self->epoch == row->epoch && !self->ran_out)
		return LEASE_KEEP;
	if (self->abstains)
		return LEASE_STAND_BY;
	if (ours || row->holder[0] == '\0' || row->age.us > LONG_GONE.us)
		return LEASE_TAKE;
	return !self->guest && row->age.us > LEASE.us &&
	    self->still.us >= LEASE.us - DUR_MS(LEASE_POLL_MS).us
	    ? LEASE_TAKE : LEASE_STAND_BY;
}

/* ---- the row ---- */

static void
copy_text(char *to, size_t size, struct db_stmt *stmt, int at)
{
	snprintf(to, size, "%s", db_text(stmt, at));
}

enum err_code
lease_read(struct store *s, struct lease_row *row, struct err *err)
{
	struct db_stmt *stmt = db_stmt(s, DB_lease_read, err);
	enum err_code code;

	memset(row, 0, sizeof *row);
	if (stmt == NULL)
		return db_fail(s, err, "reading the lease");
	if (!db_row(s, stmt, "reading the lease", &code, err))
		return code != ERR_NONE ? code : err_set(err, ERR_MALFORMED,
		    "backend database %.200s: the row in table lease is missing",
		    s->path);
	row->epoch = (uint64_t)db_int(stmt, 0);
	copy_text(row->holder, sizeof row->holder, stmt, 1);
	copy_text(row->host, sizeof row->host, stmt, 2);
	copy_text(row->uri, sizeof row->uri, stmt, 3);
	row->age = DUR_US(db_int(stmt, 4));
	row->beat = (uint64_t)db_int(stmt, 5);
	row->entries = (uint64_t)db_int(stmt, 6);
	row->copied = db_int(stmt, 7);
	db_reset(stmt);
	return ERR_NONE;
}

/* Whether a statement that names the epoch met it. */
static enum err_code
run_if(struct store *s, struct db_stmt *stmt, bool *done, const char *what,
    struct err *err)
{
	enum err_code code = db_run(s, stmt, what, err);

	*done = code == ERR_NONE && db_changed(s) > 0;
	return code;
}

enum err_code
lease_take(struct store *s, const struct lease_row *row,
    const struct lease_node *self, bool *done, struct err *err)
{
	struct db_stmt *stmt = db_stmt(s, DB_lease_take, err), *old;
	enum err_code code;

	*done = false;
	if (stmt == NULL)
		return db_fail(s, err, "taking the lease");
	db_bind_text(stmt, 1, self->token);
	db_bind_text(stmt, 2, self->host);
	db_bind_text(stmt, 3, self->uri);
	db_bind_int(stmt, 4, (int64_t)row->epoch);
	db_bind_int(stmt, 5, (int64_t)row->beat);
	code = run_if(s, stmt, done, "taking the lease", err);
	/* Somebody has to, now and then. */
	if (*done && (old = db_stmt(s, DB_lease_old_nodes, NULL)) != NULL)
		db_run(s, old, "dropping old nodes", NULL);
	return code;
}

enum err_code
lease_renew(struct store *s, uint64_t epoch, const char *token, bool *done,
    struct err *err)
{
	struct db_stmt *stmt = db_stmt(s, DB_lease_renew, err);

	*done = false;
	if (stmt == NULL)
		return db_fail(s, err, "renewing the lease");
	db_bind_int(stmt, 1, (int64_t)epoch);
	db_bind_text(stmt, 2, token);
	return run_if(s, stmt, done, "renewing the lease", err);
}

enum err_code
lease_give_back(struct store *s, uint64_t epoch, const char *token,
    struct err *err)
{
	struct db_stmt *stmt = db_stmt(s, DB_lease_give_back, err);

	if (stmt == NULL)
		return db_fail(s, err, "releasing the lease");
	db_bind_int(stmt, 1, (int64_t)epoch);
	db_bind_text(stmt, 2, token);
	return db_run(s, stmt, "releasing the lease", err);
}

/* ---- the list ---- */

/*
 * One text, so that nobody waits for this process to go on: a row of another
 * epoch cannot be inserted a second time, and what comes behind an error is not
 * carried out.
 */
enum err_code
lease_commit(struct store *s, uint64_t epoch, struct err *err)
{
	const struct fill_value value = { .kind = FILL_INT,
		.n = (int64_t)epoch };
	struct buf sql = { 0 };
	uint64_t changed;
	enum err_code code;

	fill(&sql, "INSERT INTO lease SELECT * FROM lease WHERE id = 1 AND "
	    "epoch <> ?; COMMIT", &value);
	code = db_batch(s, &sql, &changed, "committing", err);
	buf_fini(&sql);
	if (code != ERR_EXISTS)
		return code;
	err_clear(err);
	return err_set(err, ERR_DENIED, "backend database %.200s: another node "
	    "has become active", s->path);
}

/*
 * One text again.  The row counts,
 * and so orders, and on a Galera cluster whoever wrote it at another member in the
 * meantime makes this fail.
 */
enum err_code
lease_append(struct store *s, uint64_t epoch, const struct lease_entry *e,
    bool *done, struct err *err)
{
	const struct fill_value value[] = {
		{ .kind = FILL_INT, .n = (int64_t)epoch },
		{ .kind = FILL_INT, .n = (int64_t)e->life },
		{ .kind = FILL_INT, .n = (int64_t)e->serial },
		{ .kind = FILL_BYTES, .bytes = e->entry },
	};
	uint64_t changed;
	struct buf sql = { 0 };
	enum err_code code;

	fill(&sql, "START TRANSACTION; "
	    "UPDATE lease SET entries = entries + 1 WHERE id = 1 AND epoch = ?1;"
	    "INSERT INTO lease_entry (id, epoch, life, serial, entry) "
	    "SELECT entries, epoch, ?2, ?3, ?4 FROM lease "
	    "WHERE id = 1 AND epoch = ?1; COMMIT", value);
	code = db_batch(s, &sql, &changed, "appending", err);
	buf_fini(&sql);
	*done = code == ERR_NONE && changed == 2;
	return code;
}

enum err_code
lease_entries(struct store *s, uint64_t from,
    void (*fn)(void *, const struct lease_entry *), void *arg, struct err *err)
{
	struct db_stmt *stmt = db_stmt(s, DB_lease_entries, err);
	struct lease_entry e = { 0 };
	enum err_code code;

	if (stmt == NULL)
		return db_fail(s, err, "reading entries");
	db_bind_int(stmt, 1, (int64_t)from);
	db_bind_int(stmt, 2, STORE_BATCH);
	while (db_row(s, stmt, "reading entries", &code, err)) {
		e.id = (uint64_t)db_int(stmt, 0);
		e.life = (uint64_t)db_int(stmt, 1);
		e.serial = (uint64_t)db_int(stmt, 2);
		e.entry = db_bytes(stmt, 3);
		fn(arg, &e);
	}
	return code;
}

/* ---- copies ---- */

static enum err_code
put_parts(struct store *s, uint64_t id, struct bin copy, struct err *err)
{
	struct db_stmt *old = db_stmt(s, DB_lease_drop_copy, err);
	enum err_code code;

	if (old == NULL)
		return db_fail(s, err, "writing the shared state");
	db_bind_int(old, 1, (int64_t)id);
	code = db_run(s, old, "writing the shared state", err);

	for (size_t at = 0, part = 0; code == ERR_NONE && at < copy.len;
	    at += COPY_PART, part++) {
		size_t left = copy.len - at;
		struct db_stmt *stmt = db_stmt(s, DB_lease_put_copy, err);

		if (stmt == NULL)
			return db_fail(s, err, "writing the shared state");
		db_bind_int(stmt, 1, (int64_t)id);
		db_bind_int(stmt, 2, (int64_t)part);
		db_bind_bytes(stmt, 3, (struct bin){ copy.data + at,
		    left < COPY_PART ? left : COPY_PART });
		code = db_run(s, stmt, "writing the shared state", err);
	}
	return code;
}

/* Old copies and entries go in the same text in which the new one counts. */
static enum err_code
switch_copy(struct store *s, uint64_t epoch, uint64_t id, uint64_t keep,
    bool *done, struct err *err)
{
	const struct fill_value value[] = {
		{ .kind = FILL_INT, .n = (int64_t)epoch },
		{ .kind = FILL_INT, .n = (int64_t)id },
		{ .kind = FILL_INT, .n = (int64_t)(id > keep ? id - keep : 0) },
	};
	uint64_t changed;
	struct buf sql = { 0 };
	enum err_code code;

	fill(&sql, "START TRANSACTION; "
	    "UPDATE lease SET copied = ?2, beat = beat + 1 WHERE id = 1 AND "
	    "epoch = ?1 AND copied < ?2; "
	    "DELETE FROM lease_copy WHERE id < (SELECT copied FROM lease); "
	    "DELETE FROM lease_entry WHERE id <= ?3 AND id <= "
	    "(SELECT copied FROM lease); COMMIT", value);
	code = db_batch(s, &sql, &changed, "writing the shared state", err);
	buf_fini(&sql);
	*done = code == ERR_NONE && changed > 0;
	return code;
}

enum err_code
lease_put_copy(struct store *s, uint64_t epoch, uint64_t id, uint64_t keep,
    struct bin copy, bool *done, struct err *err)
{
	enum err_code code = store_begin(s, err);

	*done = false;
	if (code != ERR_NONE)
		return code;
	code = put_parts(s, id, copy, err);
	if (code != ERR_NONE) {
		store_rollback(s);
		return code;
	}
	code = store_commit(s, err);
	return code != ERR_NONE ? code :
	    switch_copy(s, epoch, id, keep, done, err);
}

enum err_code
lease_get_copy(struct store *s, uint64_t id, struct buf *out, struct err *err)
{
	struct db_stmt *stmt = db_stmt(s, DB_lease_get_copy, err);
	size_t before = out->len;
	enum err_code code;

	if (stmt == NULL)
		return db_fail(s, err, "reading the shared state");
	db_bind_int(stmt, 1, (int64_t)id);
	while (db_row(s, stmt, "reading the shared state", &code, err)) {
		struct bin part = db_bytes(stmt, 0);

		buf_add(out, part.data, part.len);
	}
	if (code == ERR_NONE && out->len == before)
		code = err_set(err, ERR_NOT_FOUND, "backend database %.200s: "
		    "copy %" PRIu64 " of the shared state is missing", s->path, id);
	return code;
}

/* ---- who is there ---- */

enum err_code
lease_hello(struct store *s, const struct lease_node *self, struct err *err)
{
	struct db_stmt *stmt = db_stmt(s, DB_lease_hello, err);

	if (stmt == NULL)
		return db_fail(s, err, "registering this node");
	db_bind_text(stmt, 1, self->token);
	db_bind_text(stmt, 2, self->host);
	db_bind_text(stmt, 3, self->uri);
	db_bind_text(stmt, 4, self->version);
	db_bind_text(stmt, 5, self->command);
	db_bind_int(stmt, 6, self->began.us);
	db_bind_int(stmt, 7, FEATURE_SUPPORTED);
	return db_run(s, stmt, "registering this node", err);
}

static enum err_code
read_nodes(struct store *s, struct db_stmt *stmt,
    void (*fn)(void *, const struct lease_node *), void *arg, struct err *err)
{
	struct lease_node n;
	enum err_code code;

	while (db_row(s, stmt, "reading the node list", &code, err)) {
		n.token = db_text(stmt, 0);
		n.host = db_text(stmt, 1);
		n.uri = db_text(stmt, 2);
		n.version = db_text(stmt, 3);
		n.command = db_text(stmt, 4);
		n.began.us = db_int(stmt, 5);
		n.seen.us = db_int(stmt, 6);
		n.level = db_int(stmt, 7) > 0 ? (unsigned)db_int(stmt, 7)
					      : FEATURE_BASE;
		fn(arg, &n);
	}
	return code;
}

enum err_code
lease_nodes(struct store *s, void (*fn)(void *, const struct lease_node *),
    void *arg, struct err *err)
{
	struct db_stmt *stmt = db_stmt(s, DB_lease_nodes, err);

	if (stmt == NULL)
		return db_fail(s, err, "reading the node list");
	db_bind_int(stmt, 1, LEASE_S);
	db_bind_int(stmt, 2, LEASE_NODES_MAX);
	return read_nodes(s, stmt, fn, arg, err);
}

enum err_code
lease_outdated_nodes(struct store *s, dur_t within,
    void (*fn)(void *, const struct lease_node *), void *arg, struct err *err)
{
	struct db_stmt *stmt = db_stmt(s, DB_lease_outdated_nodes, err);

	if (stmt == NULL)
		return db_fail(s, err, "reading the nodes' feature levels");
	db_bind_int(stmt, 1, FEATURE_SUPPORTED);
	db_bind_int(stmt, 2, within.us);
	db_bind_int(stmt, 3, DUR_S(LEASE_S).us);
	return read_nodes(s, stmt, fn, arg, err);
}
