/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The order of an import, and the table legacy_import that records it:
 *
 *	imported	the old state as of the last completed import
 *	pending		the old state that a replicated command is importing
 *	audit		the id of the last audit row that was copied
 */
#include "config.h"

#include <stdarg.h>

#include "base/mem.h"
#include "control/legacy.h"
#include "store/legacy_source.h"

#define IMPORTING "importing from orchestrator 3"

void
legacy_report(const struct legacy_options *options, const char *format, ...)
{
	struct buf line = { 0 };
	va_list ap;

	va_start(ap, format);
	buf_vprintf(&line, format, ap);
	va_end(ap);
	options->report(options->arg, buf_text(&line));
	buf_fini(&line);
}

enum err_code
legacy_get(
    struct store *s, const char *name, struct buf *value, struct err *err)
{
	struct db_stmt *stmt = db_stmt(s, DB_get_import, err);
	enum err_code code;

	if (stmt == NULL)
		return db_fail(s, err, IMPORTING);
	db_bind_text(stmt, 1, name);
	while (db_row(s, stmt, IMPORTING, &code, err))
		buf_add(value, db_bytes(stmt, 0).data, db_bytes(stmt, 0).len);
	return code;
}

enum err_code
legacy_put(
    struct store *s, const char *name, const struct buf *value, struct err *err)
{
	struct db_stmt *stmt = db_stmt(s, DB_put_import, err);

	if (stmt == NULL)
		return db_fail(s, err, IMPORTING);
	db_bind_text(stmt, 1, name);
	db_bind_bytes(
	    stmt, 2, (struct bin){ (uint8_t *)value->data, value->len });
	return db_run(s, stmt, IMPORTING, err);
}

enum err_code
legacy_confirm(struct store *s, struct err *err)
{
	return db_exec(s, s->engine->text[DB_confirm_import], IMPORTING, err);
}

struct import {
	struct store *store, *old;
	const struct legacy_options *options;
	struct control *before; /* NULL: this is the first import */
	struct control *after;
	struct buf *command;
};

static enum err_code
read_baseline(struct import *im, struct err *err)
{
	struct buf bytes = { 0 };
	enum err_code code = legacy_get(im->store, "imported", &bytes, err);

	if (code == ERR_NONE && bytes.len > 0) {
		im->before = control_unpack(
		    (struct bin){ (uint8_t *)bytes.data, bytes.len }, err);
		if (im->before == NULL)
			code = ERR_MALFORMED;
		else /* an earlier release stored them where they were */
			im->before = legacy_move_aliases(im->before);
	}
	buf_fini(&bytes);
	return code;
}

static enum err_code
write_baseline(const struct import *im, const char *name, struct err *err)
{
	struct buf bytes = { 0 };
	enum err_code code;

	legacy_pack_baseline(&bytes, im->after);
	code = legacy_put(im->store, name, &bytes, err);
	buf_fini(&bytes);
	return code;
}

/* Applies the command to the tables of this store, and empties it. */
static enum err_code
apply_here(const struct import *im, struct err *err)
{
	struct control *was = NULL, *is = NULL;
	struct bin command = { (uint8_t *)im->command->data, im->command->len };
	unsigned skipped;
	enum err_code code = store_load_control(im->store, &was, &skipped, err);

	if (code == ERR_NONE)
		code = control_apply(was, command, &is, NULL, err);
	if (code == ERR_NONE)
		code = store_put_control(im->store, was, is, err);
	control_unref(was);
	control_unref(is);
	buf_reset(im->command);
	return code;
}

static void
count_change(
    void *arg, enum control_table table, const void *was, const void *is)
{
	size_t *counts = arg;

	(void)was;
	(void)is;
	counts[table]++;
}

static void
report_summary(const struct import *im, const struct control *before)
{
	size_t n[CONTROL_TABLES] = { 0 };

	control_diff(before, im->after, count_change, n);
	legacy_report(im->options,
	    "Imported %s of orchestrator 3 from %s: servers %zu, tags %zu, downtimes %zu, "
	    "maintenance locks %zu, promotion rules %zu, cluster aliases %zu, pool members %zu, "
	    "recoveries %zu, failure detections %zu. Recoveries were %s. The old tables are unchanged",
	    im->before == NULL ? "the state" : "the latest changes",
	    im->old->path, n[CONTROL_server], n[CONTROL_tag],
	    n[CONTROL_downtime], n[CONTROL_maintenance], n[CONTROL_candidate],
	    n[CONTROL_alias_override], n[CONTROL_pool], n[CONTROL_recovery],
	    n[CONTROL_detection],
	    control_recoveries_disabled(im->after) ? "globally disabled"
						   : "enabled");
}

static enum err_code
write_changes(
    const struct import *im, const struct control *before, struct err *err)
{
	bool here = im->before == NULL || !im->options->replicated;
	enum err_code code;

	db_join_inserts(im->store, true);
	code = legacy_copy_servers(im->store, im->old, before, im->after, err);
	if (code == ERR_NONE && here && im->command->len > 0)
		code = apply_here(im, err);
	return code == ERR_NONE
		   ? write_baseline(im, here ? "imported" : "pending", err)
		   : code;
}

static enum err_code
import_changes(struct import *im, struct err *err)
{
	struct control *before =
	    im->before != NULL ? control_ref(im->before) : control_new();
	enum err_code code = ERR_NONE;

	if (legacy_command(im->command, before, im->after, im->options->now) ||
	    im->before == NULL) {
		code = store_begin(im->store, err);
		if (code == ERR_NONE)
			code = write_changes(im, before, err);
		if (code == ERR_NONE)
			code = store_commit(im->store, err);
		if (code == ERR_NONE)
			report_summary(im, before);
		else
			store_rollback(im->store);
	}
	control_unref(before);
	return code;
}

/* The previous release imported once, and noted it as schema version 0. */
static enum err_code
was_imported_before(struct store *s, bool *imported, struct err *err)
{
	struct db_stmt *stmt = db_stmt(s, DB_was_imported, err);
	enum err_code code;

	if (stmt == NULL)
		return db_fail(s, err, IMPORTING);
	while (db_row(s, stmt, IMPORTING, &code, err))
		*imported = db_int(stmt, 0) > 0;
	return code;
}

static enum err_code
import_all(struct import *im, struct err *err)
{
	enum err_code code = read_baseline(im, err);
	bool imported = false;

	if (code != ERR_NONE || (im->before != NULL && im->options->first_only))
		return code;
	if (im->before == NULL)
		code = was_imported_before(im->store, &imported, err);
	if (code == ERR_NONE)
		code = legacy_read_state(im->old, im->options, &im->after, err);
	if (code == ERR_NONE)
		code = imported ? write_baseline(im, "imported", err)
				: import_changes(im, err);
	return code == ERR_NONE
		   ? legacy_copy_audit(im->store, im->old, im->options, err)
		   : code;
}

enum err_code
legacy_import(struct store *s, struct store *old,
    const struct legacy_options *options, struct buf *command, struct err *err)
{
	struct import im = {
		.store = s, .old = old, .options = options, .command = command
	};
	enum err_code code =
	    db_exec(s, s->engine->text[DB_create_import], IMPORTING, err);

	if (code != ERR_NONE)
		return code;
	code = db_lock_import(s, err);
	if (code == ERR_NONE)
		code = import_all(&im, err);
	db_unlock_import(s);
	control_unref(im.before);
	control_unref(im.after);
	return code;
}
