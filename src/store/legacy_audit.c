/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Copies the audit log of orchestrator 3 in batches. Each batch is committed
 * together with the id of its last row.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "store/legacy_source.h"

#define COPYING "importing the audit log"
#define PROGRESS "audit"

enum {
	BATCH_ROWS = 10000,
	REPORT_ROWS = 100000,
	/* One INSERT has this many rows, to save round trips to a server. */
	INSERT_ROWS = 50,
	COLUMNS = 6,
};

struct batch {
	struct store *store;
	struct db_stmt *insert;
	int64_t last_id;
	unsigned rows;	  /* read so far */
	unsigned grouped; /* leading rows that fill complete INSERTs */
	struct arena arena;
	struct audit_row waiting[INSERT_ROWS];
};

static enum err_code
insert_waiting(struct batch *b, struct err *err)
{
	for (int i = 0, at = 1; i < INSERT_ROWS; i++, at += COLUMNS) {
		const struct audit_row *row = &b->waiting[i];

		db_bind_time(b->insert, at, row->at);
		db_bind_text(b->insert, at + 1, row->type);
		db_bind_key(b->insert, at + 2, row->key);
		db_bind_text(b->insert, at + 4, row->cluster);
		db_bind_text(b->insert, at + 5, row->message);
	}
	b->grouped = b->rows;
	return db_run(b->store, b->insert, COPYING, err);
}

static enum err_code
copy_row(void *arg, struct db_stmt *from, struct err *err)
{
	struct batch *b = arg;
	struct audit_row *row = &b->waiting[b->rows++ % INSERT_ROWS];

	b->last_id = db_int(from, 0);
	row->at = legacy_time(from, 1);
	row->type = arena_strdup(&b->arena, db_text(from, 2));
	row->key = db_key(from, 3);
	row->key.host = arena_strdup(&b->arena, row->key.host);
	row->cluster = arena_strdup(&b->arena, db_text(from, 5));
	row->message = arena_strdup(&b->arena, db_text(from, 6));
	return b->rows % INSERT_ROWS == 0 ? insert_waiting(b, err) : ERR_NONE;
}

static enum err_code
copy_rows(struct batch *b, struct store *old, struct err *err)
{
	char tail[96];
	const struct legacy_query query = { "audit",
		"audit_id audit_timestamp audit_type hostname port "
		"cluster_name message",
		tail };
	struct buf id = { 0 };
	enum err_code code;

	snprintf(tail, sizeof tail,
	    "WHERE audit_id > %" PRId64 " ORDER BY audit_id LIMIT %d",
	    b->last_id, BATCH_ROWS);
	code = legacy_select(old, &query, copy_row, b, err);
	for (unsigned i = 0; code == ERR_NONE && i < b->rows - b->grouped; i++)
		code = store_put_audit(b->store, &b->waiting[i], err);
	buf_printf(&id, "%" PRId64, b->last_id);
	if (code == ERR_NONE && b->rows > 0)
		code = legacy_put(b->store, PROGRESS, &id, err);
	buf_fini(&id);
	return code;
}

static enum err_code
copy_batch(struct batch *b, struct store *old, struct err *err)
{
	struct buf id = { 0 };
	enum err_code code = store_begin(b->store, err);

	b->rows = b->grouped = 0;
	if (code != ERR_NONE)
		return code;
	arena_init(&b->arena);
	code = legacy_get(b->store, PROGRESS, &id, err);
	b->last_id = strtoll(buf_text(&id), NULL, 10);
	if (code == ERR_NONE)
		code = copy_rows(b, old, err);
	arena_fini(&b->arena);
	buf_fini(&id);
	if (code == ERR_NONE)
		return store_commit(b->store, err);
	store_rollback(b->store);
	return code;
}

static enum err_code
prepare_insert(struct batch *b, struct err *err)
{
	struct buf sql = { 0 };

	buf_str(&sql, b->store->engine->text[DB_put_audit]);
	for (int i = 1; i < INSERT_ROWS; i++)
		buf_str(&sql, ", (?, ?, ?, ?, ?, ?)");
	db_prepare(b->store, &b->insert, buf_text(&sql), err);
	buf_fini(&sql);
	return b->insert != NULL ? ERR_NONE : db_fail(b->store, err, COPYING);
}

enum err_code
legacy_copy_audit(struct store *s, struct store *old,
    const struct legacy_options *options, struct err *err)
{
	struct batch b = { .store = s, .rows = BATCH_ROWS };
	enum err_code code = prepare_insert(&b, err);
	uint64_t copied = 0;

	while (code == ERR_NONE && b.rows == BATCH_ROWS) {
		code = copy_batch(&b, old, err);
		copied += b.rows;
		if (code == ERR_NONE && b.rows == BATCH_ROWS &&
		    copied % REPORT_ROWS == 0)
			legacy_report(options,
			    "Importing the audit log: %" PRIu64 " rows so far",
			    copied);
	}
	db_finalize(b.insert);
	if (code == ERR_NONE && copied > 0)
		legacy_report(options,
		    "Imported the audit log of orchestrator 3: %" PRIu64
		    " rows",
		    copied);
	return code;
}
