/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Converts the tables of orchestrator 3 into a control state. The result does
 * not depend on the current time, so that two conversions can be compared.
 */
#include "config.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "base/mem.h"
#include "control/control_table.h"
#include "control/legacy.h"
#include "control/recovery_kind.h"
#include "store/legacy_source.h"

struct conversion {
	const struct legacy_options *options;
	const struct mapping *mapping;
	struct control_build *build;
	struct arena arena; /* of one row */
	wall_t heartbeat;
};

struct mapping {
	enum control_table table;
	/* The first "plain" columns of the table come first, in its order. */
	unsigned plain;
	struct legacy_query query;
	/* Reads the other columns, from "at". false: the row is not imported.
	 */
	bool (*complete)(struct conversion *c, struct db_stmt *from, int at,
	    union any_row *row);
};

/* Cuts a text to a limit, at a character boundary. */
static const char *
text_of(struct conversion *c, struct db_stmt *from, int at, size_t limit)
{
	const char *text = db_text(from, at);

	if (strlen(text) <= limit)
		return text;
	while (limit > 0 && (text[limit] & 0xc0) == 0x80)
		limit--;
	return arena_strndup(&c->arena, text, limit);
}

static int
read_column(struct conversion *c, struct db_stmt *from, int at,
    enum control_column_kind kind, void *to)
{
	switch (kind) {
	case COLUMN_KEY: *(struct key *)to = db_key(from, at); return at + 2;
	case COLUMN_U64: *(uint64_t *)to = (uint64_t)db_int(from, at); break;
	case COLUMN_BOOL: *(bool *)to = db_int(from, at) != 0; break;
	case COLUMN_TIME: *(wall_t *)to = legacy_time(from, at); break;
	case COLUMN_RULE:
		promotion_rule_parse(to, db_text(from, at), NULL);
		break;
	default:
		*(const char **)to = text_of(c, from, at,
		    kind == COLUMN_STR	  ? CONTROL_NAME_MAX
		    : kind == COLUMN_TEXT ? CONTROL_TEXT_MAX
					  : CONTROL_LONG_MAX);
	}
	return at + 1;
}

/* Locks that an operation took for itself ended with its process. */
static bool
complete_lock(
    struct conversion *c, struct db_stmt *from, int at, union any_row *row)
{
	(void)c;
	(void)row;
	return db_is_null(from, at) || db_int(from, at) != 0;
}

static bool
complete_detection(
    struct conversion *c, struct db_stmt *from, int at, union any_row *row)
{
	struct control_detection *d = &row->detection;

	d->active_until = db_int(from, at) != 0
			      ? wall_add(d->at, c->options->detection_block)
			      : d->at;
	return true;
}

static enum recovery_kind
kind_of_analysis(const char *code)
{
	static const struct {
		const char *part;
		enum recovery_kind kind;
	} kinds[] = {
		{ "CoMaster", RECOVERY_CO_PRIMARY },
		{ "IntermediateMaster", RECOVERY_INTERMEDIATE },
		{ "ReplicationGroup", RECOVERY_GROUP_MEMBER },
		{ "SemiSync", RECOVERY_SEMI_SYNC },
		{ "NoWriteable", RECOVERY_READ_ONLY },
	};

	for (size_t i = 0; i < MEM_COUNT(kinds); i++)
		if (strstr(code, kinds[i].part) != NULL)
			return kinds[i].kind;
	return RECOVERY_PRIMARY;
}

#define RECOVERY_COLUMNS                                                       \
	"recovery_id uid - hostname port analysis cluster_name cluster_alias " \
	"count_affected_slaves slave_hosts "                                   \
	"last_detection_id start_active_period end_recovery in_active_period " \
	"processing_node_hostname processcing_node_token is_successful "       \
	"successor_hostname successor_port successor_alias lost_slaves "       \
	"participating_instances all_errors acknowledged acknowledged_at "     \
	"acknowledged_by acknowledge_comment"

static void
read_outcome(struct conversion *c, struct db_stmt *from, int at,
    struct control_recovery *r)
{
	struct key successor = db_key(from, at + 1);
	char text[KEY_TEXT_MAX];

	r->successful = db_int(from, at) != 0;
	if (key_valid(successor))
		r->successor =
		    arena_strdup(&c->arena, key_text(successor, text));
	r->successor_alias = text_of(c, from, at + 3, CONTROL_NAME_MAX);
	r->lost = text_of(c, from, at + 4, CONTROL_LONG_MAX);
	r->participants = text_of(c, from, at + 5, CONTROL_LONG_MAX);
	r->errors = text_of(c, from, at + 6, CONTROL_LONG_MAX);
	r->acknowledged = db_int(from, at + 7) != 0;
	r->acknowledged_at = legacy_time(from, at + 8);
	r->acknowledged_by = text_of(c, from, at + 9, CONTROL_NAME_MAX);
	r->acknowledged_comment = text_of(c, from, at + 10, CONTROL_TEXT_MAX);
}

static bool
complete_recovery(
    struct conversion *c, struct db_stmt *from, int at, union any_row *row)
{
	struct control_recovery *r = &row->recovery;

	if (r->uid[0] == '\0')
		r->uid = arena_printf(&c->arena, "imported:%" PRIu64, r->id);
	r->kind = recovery_kind_name(kind_of_analysis(r->code));
	r->attempt = 1;
	r->detection = (uint64_t)db_int(from, at);
	r->began = r->renewed = legacy_time(from, at + 1);
	r->ended = legacy_time(from, at + 2);
	if (db_int(from, at + 3) != 0)
		r->blocks_until =
		    wall_add(r->began, c->options->recovery_block);
	r->node = text_of(c, from, at + 4, CONTROL_NAME_MAX);
	r->token = text_of(c, from, at + 5, CONTROL_NAME_MAX);
	r->loss = "orchestrator 3 did not record it";
	read_outcome(c, from, at + 6, r);
	if (r->ended.us == 0) {
		r->ended = r->began;
		r->errors = "orchestrator 3 did not finish this recovery";
	}
	return r->began.us != 0;
}

static bool
complete_switch(
    struct conversion *c, struct db_stmt *from, int at, union any_row *row)
{
	(void)row;
	if (db_int(from, at) != 0)
		legacy_disable_recoveries(c->build, c->heartbeat);
	return false;
}

static_assert(CONTROL_DETECTIONS_MAX == 5000 && CONTROL_RECOVERIES_MAX == 2000,
    "the limits of the queries below");

/* "-" is a column that orchestrator 3 does not have. */
static const struct mapping mappings[] = {
	{ CONTROL_server, 1, { "database_instance", "hostname port", NULL },
	    NULL },
	{ CONTROL_downtime, 5,
	    { "database_instance_downtime",
		"hostname port owner reason begin_timestamp end_timestamp",
		"WHERE downtime_active = 1" },
	    NULL },
	{ CONTROL_maintenance, 6,
	    { "database_instance_maintenance",
		"hostname port database_instance_maintenance_id owner "
		"reason begin_timestamp end_timestamp explicitly_bounded",
		"WHERE maintenance_active = 1" },
	    complete_lock },
	{ CONTROL_candidate, 3,
	    { "candidate_database_instance",
		"hostname port promotion_rule last_suggested", NULL },
	    NULL },
	{ CONTROL_alias_override, 2,
	    { "cluster_alias_override", "cluster_name alias", NULL }, NULL },
	{ CONTROL_domain, 3,
	    { "cluster_domain_name", "cluster_name domain_name last_registered",
		NULL },
	    NULL },
	{ CONTROL_tag, 3,
	    { "database_instance_tags", "hostname port tag_name tag_value",
		NULL },
	    NULL },
	{ CONTROL_pool, 3,
	    { "database_instance_pool", "pool hostname port registered_at",
		NULL },
	    NULL },
	{ CONTROL_unresolve, 3,
	    { "hostname_unresolve",
		"hostname unresolved_hostname last_registered", NULL },
	    NULL },
	{ CONTROL_attribute, 4,
	    { "host_attributes",
		"hostname attribute_name attribute_value submit_timestamp",
		NULL },
	    NULL },
	{ CONTROL_token, 7,
	    { "access_token",
		"public_token secret_token generated_by generated_at is_reentrant is_acquired acquired_at",
		NULL },
	    NULL },
	{ CONTROL_setting, 0,
	    { "global_recovery_disable", "disable_recovery", NULL },
	    complete_switch },
	{ CONTROL_detection, 12,
	    { "topology_failure_detection",
		"detection_id hostname port start_active_period - is_actionable "
		"analysis cluster_name cluster_alias count_affected_slaves slave_hosts "
		"processing_node_hostname processcing_node_token in_active_period",
		"ORDER BY detection_id DESC LIMIT 5000" },
	    complete_detection },
	{ CONTROL_recovery, 9,
	    { "topology_recovery", RECOVERY_COLUMNS,
		"ORDER BY recovery_id DESC LIMIT 2000" },
	    complete_recovery },
};

static enum err_code
convert_row(void *arg, struct db_stmt *from, struct err *err)
{
	struct conversion *c = arg;
	const struct mapping *m = c->mapping;
	const struct control_schema *schema = control_schema(m->table);
	struct err invalid = ERR_INIT;
	union any_row row;
	int at = 0;

	(void)err;
	arena_init(&c->arena);
	row_init(schema, &row);
	for (unsigned i = 0; i < m->plain; i++)
		at = read_column(c, from, at, schema->columns[i].kind,
		    (char *)&row + schema->columns[i].offset);
	if ((m->complete == NULL || m->complete(c, from, at, &row)) &&
	    control_build_row(c->build, m->table, &row, &invalid) != ERR_NONE)
		legacy_report(c->options,
		    "Skipped a row of table %s (%.80s): %s", m->query.table,
		    db_text(from, 0), invalid.text);
	arena_fini(&c->arena);
	return ERR_NONE;
}

struct steps {
	struct conversion *conversion;
	const struct control *state;
	const struct control_recovery *last; /* steps come in runs */
};

static enum err_code
convert_step(void *arg, struct db_stmt *from, struct err *err)
{
	struct steps *steps = arg;
	struct conversion *c = steps->conversion;
	const char *uid = db_text(from, 0);

	(void)err;
	if (steps->last == NULL || strcmp(steps->last->uid, uid) != 0)
		steps->last = control_recovery_uid(steps->state, uid);
	if (steps->last == NULL)
		return ERR_NONE;
	arena_init(&c->arena);
	control_build_row(c->build, CONTROL_recovery_step,
	    &(struct control_recovery_step){ .recovery = steps->last->id,
		.n = (uint64_t)db_int(from, 1),
		.at = legacy_time(from, 2),
		.text = text_of(c, from, 3, CONTROL_TEXT_MAX) },
	    NULL);
	arena_fini(&c->arena);
	return ERR_NONE;
}

/* Steps name their recovery by uid, so they are read after the recoveries. */
static enum err_code
add_steps(struct store *old, struct conversion *c, struct control *state,
    struct err *err)
{
	static const struct legacy_query query = { "topology_recovery_steps",
		"recovery_uid recovery_step_id audit_at message",
		"ORDER BY recovery_step_id DESC LIMIT 50000" };
	struct steps steps = { c, state, NULL };
	struct control *read;
	enum err_code code;

	c->build = control_build_begin();
	code = legacy_select(old, &query, convert_step, &steps, err);
	read = control_build_end(c->build);
	state->table[CONTROL_recovery_step] =
	    table_ref(read->table[CONTROL_recovery_step]);
	control_unref(read);
	return code;
}

enum err_code
legacy_read_state(struct store *old, const struct legacy_options *options,
    struct control **state, struct err *err)
{
	struct conversion c = { .options = options,
		.build = control_build_begin() };
	struct legacy_daemon daemon;
	enum err_code code = legacy_last_daemon(old, &daemon, err);

	c.heartbeat = daemon.heartbeat;
	for (size_t i = 0; code == ERR_NONE && i < MEM_COUNT(mappings); i++) {
		c.mapping = &mappings[i];
		code = legacy_select(
		    old, &mappings[i].query, convert_row, &c, err);
	}
	*state = control_build_end(c.build);
	if (code == ERR_NONE)
		code = add_steps(old, &c, *state, err);
	*state = legacy_move_aliases(*state);
	return code;
}
