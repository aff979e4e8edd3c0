/* SPDX-License-Identifier: Apache-2.0 */
/* The import_legacy command; see legacy.h. */
#include "config.h"

#include "control/legacy.h"

#include <string.h>

#include "base/mem.h"
#include "control/control_change.h"
#include "control/feature.h"
#include "control/record_change.h"
#include "control/token.h"

/* ---- making the command ---- */

void
legacy_disable_recoveries(struct control_build *b, wall_t at)
{
	control_build_row(b, CONTROL_setting,
	    &(struct control_setting){
		.name = SETTING_RECOVERIES, .value = "1", .changed = at },
	    NULL);
}

struct changes {
	const struct control *after;
	struct control_build *put, *removed;
	size_t n;
};

static void
add_steps(struct changes *changes, const struct control_recovery *recovery)
{
	const struct control_recovery_step *step;
	struct control_iter it;

	control_recovery_steps(changes->after, recovery->id, &it);
	while ((step = control_next(&it)) != NULL)
		control_build_row(
		    changes->put, CONTROL_recovery_step, step, NULL);
}

/* History that orchestrator 3 purged stays here until it expires. */
static void
note_change(
    void *arg, enum control_table table, const void *was, const void *is)
{
	struct changes *changes = arg;

	if (table == CONTROL_recovery_step ||
	    (table == CONTROL_detection && was != NULL) ||
	    (table == CONTROL_recovery && is == NULL))
		return;
	changes->n++;
	if (is == NULL) {
		control_build_row(changes->removed, table, was, NULL);
		return;
	}
	control_build_row(changes->put, table, is, NULL);
	if (table == CONTROL_recovery)
		add_steps(changes, is);
}

static struct bin
pack_built(struct buf *b, struct control_build *build)
{
	struct control *state = control_build_end(build);

	control_pack(b, state);
	control_unref(state);
	return (struct bin){ (uint8_t *)b->data, b->len };
}

bool
legacy_command(struct buf *out, const struct control *before,
    const struct control *after, wall_t now)
{
	struct changes changes = { after, control_build_begin(),
		control_build_begin(), 0 };
	struct command_import_legacy command = { .at = now };
	struct buf put = { 0 }, removed = { 0 };

	control_diff(before, after, note_change, &changes);
	command.put = pack_built(&put, changes.put);
	command.removed = pack_built(&removed, changes.removed);
	if (changes.n > 0)
		command_pack_import_legacy(out, &command);
	buf_fini(&put);
	buf_fini(&removed);
	return changes.n > 0;
}

void
legacy_pack_baseline(struct buf *out, const struct control *state)
{
	struct control without_steps = { 0 };

	memcpy(without_steps.table, state->table, sizeof state->table);
	without_steps.table[CONTROL_recovery_step] = NULL;
	control_pack(out, &without_steps);
}

/* ---- applying it ---- */

/* Tables whose rows are stored as they come. */
static const enum control_table plain_tables[] = { CONTROL_downtime,
	CONTROL_candidate, CONTROL_alias_override, CONTROL_domain, CONTROL_tag,
	CONTROL_pool, CONTROL_unresolve, CONTROL_attribute, CONTROL_token,
	CONTROL_server, CONTROL_setting };

struct merge {
	struct change *ch;
	const struct control *put;
	uint64_t *detection_ids; /* assigned here, in the order of "put" */
	bool promotions;	 /* the cluster records must be rebuilt */
};

/* A downtime or lock that was replaced here since the last import stays. */
static bool
is_same(enum control_table table, const void *live, const void *removed)
{
	const struct control_maintenance *a = live, *b = removed;

	if (table == CONTROL_maintenance)
		return a->begin.us == b->begin.us;
	return table != CONTROL_downtime ||
	       row_equal(control_schema(table), live, removed);
}

static void
remove_rows(
    struct change *ch, const struct control *removed, enum control_table table)
{
	struct control_iter it;
	const void *row;

	control_each(removed, table, &it);
	while ((row = control_next(&it)) != NULL) {
		const void *live = change_find(ch, table, row);

		if (live != NULL && is_same(table, live, row))
			change_take(ch, table, row);
		if (table == CONTROL_token)
			token_take_hashed(ch, row);
	}
}

static enum err_code
put_rows(struct merge *m, enum control_table table)
{
	enum err_code code = ERR_NONE;
	struct control_iter it;
	const void *row;

	control_each(m->put, table, &it);
	while (code == ERR_NONE && (row = control_next(&it)) != NULL)
		code = change_put(m->ch, table, row);
	return code;
}

/* Keeps the old id unless this program has used it. */
static enum err_code
assign_id(struct change *ch, const char *counter, wall_t at, uint64_t *id)
{
	return change_next_id(ch, counter, at, *id > 0 ? *id - 1 : 0, id);
}

static enum err_code
put_locks(struct merge *m, wall_t at)
{
	const struct control_maintenance *row;
	struct control_iter it;
	uint64_t highest = 0;
	enum err_code code = ERR_NONE;
	bool unused = control_count(m->ch->c, CONTROL_maintenance) == 0;

	control_each(m->put, CONTROL_maintenance, &it);
	while (code == ERR_NONE && (row = control_next(&it)) != NULL) {
		struct control_maintenance lock = *row;

		if (!unused)
			code = assign_id(
			    m->ch, SETTING_MAINTENANCE_ID, at, &lock.id);
		if (code == ERR_NONE)
			code = change_put(m->ch, CONTROL_maintenance, &lock);
		highest = lock.id > highest ? lock.id : highest;
	}
	if (code == ERR_NONE && unused && highest > 0)
		code = assign_id(m->ch, SETTING_MAINTENANCE_ID, at, &highest);
	return code;
}

static enum err_code
put_detections(struct merge *m, wall_t at)
{
	const struct control_detection *row;
	enum err_code code = ERR_NONE;
	struct control_iter it;
	size_t n = 0;

	control_each(m->put, CONTROL_detection, &it);
	while (code == ERR_NONE && (row = control_next(&it)) != NULL) {
		struct control_detection detection = *row;

		code =
		    assign_id(m->ch, SETTING_DETECTION_ID, at, &detection.id);
		m->detection_ids[n++] = detection.id;
		if (code == ERR_NONE)
			code = change_put(m->ch, CONTROL_detection, &detection);
	}
	return code;
}

static uint64_t
assigned_detection(const struct merge *m, uint64_t old_id)
{
	const struct control_detection *row;
	struct control_iter it;

	control_each(m->put, CONTROL_detection, &it);
	for (size_t i = 0; (row = control_next(&it)) != NULL; i++)
		if (row->id == old_id)
			return m->detection_ids[i];
	return 0;
}

static enum err_code
put_steps(struct merge *m, uint64_t old_id, uint64_t id)
{
	const struct control_recovery_step *row;
	enum err_code code = ERR_NONE;
	struct control_iter it;

	control_recovery_steps(m->put, old_id, &it);
	for (uint64_t n = 1; code == ERR_NONE && n <= CONTROL_STEPS_MAX &&
			     (row = control_next(&it)) != NULL;
	     n++)
		code = CHANGE_PUT(m->ch, recovery_step, .recovery = id, .n = n,
		    .at = row->at, .text = row->text);
	return code;
}

/* A recovery that was imported before keeps its id and its acknowledgement. */
static void
inherit(struct control_recovery *recovery, const struct control_recovery *known)
{
	recovery->id = known->id;
	recovery->detection = known->detection;
	if (!known->acknowledged)
		return;
	recovery->acknowledged = true;
	recovery->acknowledged_at = known->acknowledged_at;
	recovery->acknowledged_by = known->acknowledged_by;
	recovery->acknowledged_comment = known->acknowledged_comment;
}

static enum err_code
put_recovery(struct merge *m, const struct control_recovery *row, wall_t at)
{
	const struct control_recovery *known =
	    control_recovery_uid(m->ch->c, row->uid);
	struct control_recovery recovery = *row;
	enum err_code code = ERR_NONE;

	m->promotions |=
	    strcmp(row->successor, known != NULL ? known->successor : "") != 0;
	if (known != NULL) {
		inherit(&recovery, known);
	} else {
		recovery.detection = assigned_detection(m, row->detection);
		code = assign_id(m->ch, SETTING_RECOVERY_ID, at, &recovery.id);
	}
	if (code == ERR_NONE)
		code = change_put(m->ch, CONTROL_recovery, &recovery);
	return code == ERR_NONE ? put_steps(m, row->id, recovery.id) : code;
}

static enum err_code
put_history(struct merge *m, wall_t at)
{
	const struct control_recovery *row;
	enum err_code code = put_detections(m, at);
	bool replicated = record_is_replicated(m->ch->c);
	struct control_iter it;

	control_each(m->put, CONTROL_recovery, &it);
	while (code == ERR_NONE && (row = control_next(&it)) != NULL)
		code = put_recovery(m, row, at);
	if (code != ERR_NONE || !m->promotions || !replicated)
		return code;
	return record_import_again(m->ch, at);
}

static enum err_code
merge(struct change *ch, const struct control *put,
    const struct control *removed, wall_t at)
{
	size_t detections = control_count(put, CONTROL_detection);
	struct merge m = { .ch = ch,
		.put = put,
		.detection_ids = arena_alloc(
		    ch->arena, (detections + 1) * sizeof(uint64_t)) };
	enum err_code code;

	remove_rows(ch, removed, CONTROL_maintenance);
	code = put_locks(&m, at);
	for (size_t i = 0; code == ERR_NONE && i < MEM_COUNT(plain_tables);
	     i++) {
		remove_rows(ch, removed, plain_tables[i]);
		code = put_rows(&m, plain_tables[i]);
	}
	if (code == ERR_NONE)
		code = token_hash_rows(ch);
	return code == ERR_NONE ? put_history(&m, at) : code;
}

enum err_code
control_do_import_legacy(
    struct change *ch, const struct command_import_legacy *c)
{
	struct control *put = control_unpack(c->put, ch->err);
	struct control *removed =
	    put != NULL ? control_unpack(c->removed, ch->err) : NULL;
	enum err_code code =
	    removed != NULL ? merge(ch, put, removed, c->at) : ERR_MALFORMED;

	control_unref(put);
	control_unref(removed);
	return code;
}
