/* SPDX-License-Identifier: Apache-2.0 */
/* Reading the tables of orchestrator 3; inside src/store only. */
#ifndef ORC_STORE_LEGACY_SOURCE_H
#define ORC_STORE_LEGACY_SOURCE_H

#include "store/db.h"
#include "store/legacy.h"

struct legacy_query {
	const char *table;
	/* Separated by spaces. A column that an old release lacks is NULL. */
	const char *columns;
	const char *tail; /* WHERE, ORDER BY, LIMIT; or NULL */
};

typedef enum err_code
legacy_row_fn(void *arg, struct db_stmt *row, struct err *err);

/* Calls fn for each row, until it fails. A missing table has no rows. */
enum err_code legacy_select(struct store *old, const struct legacy_query *query,
    legacy_row_fn *fn, void *arg, struct err *err);
/* Unset if the column is NULL or a zero date. */
wall_t legacy_time(struct db_stmt *row, int at);

/* legacy_state.c. Invalid rows are reported and left out. */
enum err_code
legacy_read_state(struct store *old, const struct legacy_options *options,
    struct control **state, struct err *err);

/* legacy_servers.c. Adds and removes rows, in the caller's transaction. */
enum err_code legacy_copy_servers(struct store *s, struct store *old,
    const struct control *before, const struct control *after, struct err *err);

/* legacy_audit.c. Continues after the last row that was copied. */
enum err_code legacy_copy_audit(struct store *s, struct store *old,
    const struct legacy_options *options, struct err *err);

/* legacy_import.c: named values that record the progress of imports. */
enum err_code legacy_get(
    struct store *s, const char *name, struct buf *value, struct err *err);
enum err_code legacy_put(struct store *s, const char *name,
    const struct buf *value, struct err *err);
void legacy_report(const struct legacy_options *options, const char *format,
    ...) __attribute__((format(printf, 2, 3)));
/*
 * orchestrator 3 can leave a manual alias on a failed primary. Takes a
 * reference to its state, and returns one in which each alias has followed the
 * failovers.
 */
struct control *legacy_move_aliases(struct control *state);

#endif
