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

#define PROGRESS "audit"

enum { BATCH_ROWS = 10000, REPORT_ROWS = 100000 };

struct batch {
	struct store *store;
	int64_t last_id;
	unsigned rows;
};

static enum err_code
copy_row(void *arg, struct db_stmt *from, struct err *err)
{
	struct batch *b = arg;
	const struct audit_row row = { .at = legacy_time(from, 1),
		.type = db_text(from, 2),
		.key = db_key(from, 3),
		.cluster = db_text(from, 5),
		.message = db_text(from, 6) };

	b->rows++;
	b->last_id = db_int(from, 0);
	return store_put_audit(b->store, &row, err);
}

static enum err_code
copy_rows(struct batch *b, struct store *old, struct err *err)
{
	char tail[96];
	const struct legacy_query query = { "audit",
		"audit_id audit_timestamp audit_type hostname port cluster_name message",
		tail };
	struct buf id = { 0 };
	enum err_code code;

	snprintf(tail, sizeof tail,
	    "WHERE audit_id > %" PRId64 " ORDER BY audit_id LIMIT %d",
	    b->last_id, BATCH_ROWS);
	code = legacy_select(old, &query, copy_row, b, err);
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

	b->rows = 0;
	if (code != ERR_NONE)
		return code;
	db_join_inserts(b->store, true);
	code = legacy_get(b->store, PROGRESS, &id, err);
	b->last_id = strtoll(buf_text(&id), NULL, 10);
	if (code == ERR_NONE)
		code = copy_rows(b, old, err);
	buf_fini(&id);
	if (code == ERR_NONE)
		return store_commit(b->store, err);
	store_rollback(b->store);
	return code;
}

enum err_code
legacy_copy_audit(struct store *s, struct store *old,
    const struct legacy_options *options, struct err *err)
{
	struct batch b = { .store = s, .rows = BATCH_ROWS };
	enum err_code code = ERR_NONE;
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
	if (code == ERR_NONE && copied > 0)
		legacy_report(options,
		    "Imported the audit log of orchestrator 3: %" PRIu64
		    " rows",
		    copied);
	return code;
}
