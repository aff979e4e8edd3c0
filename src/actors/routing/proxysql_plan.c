/* SPDX-License-Identifier: Apache-2.0 */
/* Statements for ProxySQL's admin interface; see proxysql_plan.h. */
#include "config.h"

#include "actors/routing/proxysql_plan.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define MARKER_WORD "orchestrator:"
#define MARKER_FORMAT MARKER_WORD "%010" PRIu64 ":%010" PRIu64

enum {
	DIGITS = 10,
	MARKER_LEN = sizeof MARKER_WORD - 1 + DIGITS + 1 + DIGITS,
};

struct planner {
	const struct proxy_routing *routing;
	struct proxy_rows configured, runtime;
	struct arena *arena;
	const char *marker, *guard;
	struct proxy_plan plan;
};

const char *
proxy_problem_text(struct proxy_problem problem, struct arena *a)
{
	return problem.fix[0] == '\0'
		   ? problem.text
		   : arena_printf(a, "%s. %s", problem.text, problem.fix);
}

const char *
proxy_status_name(enum proxy_status status)
{
	static const char *const names[] = { "ONLINE", "OFFLINE_SOFT",
		"OFFLINE_HARD", "unchanged" };

	return names[status];
}

enum proxy_status
proxy_status_parse(const char *name)
{
	if (strcasecmp(name, "OFFLINE_SOFT") == 0)
		return PROXY_SOFT;
	return strcasecmp(name, "OFFLINE_HARD") == 0 ? PROXY_HARD
						     : PROXY_ONLINE;
}

/* NULL: the comment does not end with a marker. */
static const char *
marker_of(const struct proxy_row *row)
{
	size_t len = strlen(row->comment);
	const char *marker;

	if (len < MARKER_LEN)
		return NULL;
	marker = row->comment + len - MARKER_LEN;
	return strncmp(marker, MARKER_WORD, strlen(MARKER_WORD)) == 0 ? marker
								      : NULL;
}

uint64_t
proxy_marked_cluster(const struct proxy_row *row)
{
	const char *marker = marker_of(row);

	return marker != NULL ? strtoull(marker + strlen(MARKER_WORD), NULL, 10)
			      : 0;
}

const struct proxy_row *
proxy_find_row(struct proxy_rows rows, const struct proxy_row *like)
{
	for (size_t i = 0; i < rows.n; i++)
		if (rows.at[i].hostgroup == like->hostgroup &&
		    key_eq(rows.at[i].key, like->key))
			return &rows.at[i];
	return NULL;
}

static bool
is_usable(const struct proxy_row *row)
{
	return !row->shunned && row->weight > 0;
}

bool
proxy_avoids_all_readers(
    const struct proxy_routing *routing, struct proxy_rows runtime)
{
	bool has_reader = false;

	for (size_t i = 0; i < routing->wanted.n; i++) {
		const struct proxy_row *row = &routing->wanted.at[i], *live;

		if (row->hostgroup != routing->reader_hostgroup ||
		    row == routing->fallback ||
		    (row->status != PROXY_ONLINE && row->status != PROXY_KEEP))
			continue;
		live = proxy_find_row(runtime, row);
		if (live == NULL || is_usable(live))
			return false;
		has_reader = true;
	}
	return has_reader;
}

static bool
is_in_cluster(const struct planner *p, const struct proxy_row *row)
{
	return row->hostgroup == p->routing->writer_hostgroup ||
	       row->hostgroup == p->routing->reader_hostgroup;
}

/* ProxySQL rewrites white space even inside quotes, so unusual text is hex. */
const char *
proxy_literal(const char *text, struct arena *a)
{
	struct buf hex = { 0 };
	const char *result;
	bool plain = true;

	for (const unsigned char *c = (const void *)text; *c != '\0'; c++) {
		plain &= *c < 0x80 && (isalnum(*c) || strchr("._-:", *c));
		buf_printf(&hex, "%02x", *c);
	}
	result = plain ? arena_printf(a, "'%s'", text)
		       : arena_printf(a, "CAST(X'%s' AS TEXT)", buf_text(&hex));
	buf_fini(&hex);
	return result;
}

static const char *
where_row(const struct planner *p, const struct proxy_row *row)
{
	return arena_printf(p->arena,
	    "hostgroup_id = %u AND hostname = %s AND port = %u AND %s",
	    row->hostgroup, proxy_literal(row->key.host, p->arena),
	    row->key.port, p->guard);
}

static void
add_statement(struct planner *p, const char *sql)
{
	p->plan.statement[p->plan.statements++] = sql;
}

static void
insert_row(struct planner *p, const struct proxy_row *wanted)
{
	const struct proxy_row *model = NULL;
	const char *settings = "";

	for (size_t i = 0; i < p->configured.n; i++) {
		const struct proxy_row *row = &p->configured.at[i];

		if (is_in_cluster(p, row) &&
		    (model == NULL || (model->hostgroup != wanted->hostgroup &&
					  row->hostgroup == wanted->hostgroup)))
			model = row;
	}
	if (model != NULL)
		settings = arena_printf(p->arena, ", %u, %s",
		    model->weight > 0 ? model->weight : 1, model->settings);
	add_statement(
	    p, arena_printf(p->arena,
		   "INSERT INTO mysql_servers (hostgroup_id, hostname, "
		   "port, comment%s) SELECT %u, %s, %u, '%s'%s WHERE %s",
		   model != NULL ? ", weight, " PROXY_SETTINGS : "",
		   wanted->hostgroup, proxy_literal(wanted->key.host, p->arena),
		   wanted->key.port, p->marker, settings, p->guard));
}

static void
update_row(
    struct planner *p, const struct proxy_row *row, enum proxy_status status)
{
	const char *marker = marker_of(row);
	const char *kept = row->comment[0] == '\0' ? "" : "comment || ' ' || ";
	/* With weight 0, a newly promoted primary would receive no writes. */
	bool raises_weight = row->weight == 0 && status == PROXY_ONLINE &&
			     row->status != PROXY_ONLINE &&
			     row->hostgroup == p->routing->writer_hostgroup;

	if (row->status == status && marker != NULL &&
	    strcmp(marker, p->marker) == 0)
		return;
	if (marker != NULL)
		kept = arena_printf(p->arena,
		    "substr(comment, 1, length(comment) - %d) || ", MARKER_LEN);
	add_statement(p,
	    arena_printf(p->arena,
		"UPDATE mysql_servers SET status = '%s', %scomment = %s'%s' WHERE %s",
		proxy_status_name(status), raises_weight ? "weight = 1, " : "",
		kept, p->marker, where_row(p, row)));
}

static const char *
describe(
    const struct planner *p, const struct proxy_row *row, const char *state)
{
	char name[KEY_TEXT_MAX];

	return arena_printf(p->arena, "%s is %s in hostgroup %u",
	    key_text(row->key, name), state, row->hostgroup);
}

static void
compare_runtime(
    struct planner *p, const struct proxy_row *row, enum proxy_status wanted)
{
	const struct proxy_row *live = proxy_find_row(p->runtime, row);
	enum proxy_status status = live != NULL ? live->status : PROXY_HARD;

	/* A server that is not to be used needs no row. */
	if (status == wanted || (live == NULL && wanted != PROXY_ONLINE))
		return;
	p->plan.difference[p->plan.differences++] =
	    arena_printf(p->arena, "%s, and should be %s",
		describe(p, row,
		    live != NULL ? proxy_status_name(status) : "missing"),
		proxy_status_name(wanted));
}

static bool
has_other_reader(const struct planner *p)
{
	for (size_t i = 0; i < p->runtime.n; i++) {
		const struct proxy_row *row = &p->runtime.at[i];

		if (row->hostgroup == p->routing->reader_hostgroup &&
		    row->status == PROXY_ONLINE && is_usable(row))
			return true;
	}
	return false;
}

/* The writer must be usable, also where it is the only usable reader. */
static void
check_usable(struct planner *p, const struct proxy_row *wanted)
{
	const struct proxy_row *live = proxy_find_row(p->runtime, wanted);

	if (live == NULL || live->status != PROXY_ONLINE || is_usable(live) ||
	    p->plan.obstacle.text[0] != '\0')
		return;
	if (wanted->hostgroup != p->routing->writer_hostgroup &&
	    (wanted != p->routing->fallback || has_other_reader(p)))
		return;
	if (live->shunned)
		p->plan.obstacle =
		    (struct proxy_problem){ describe(p, live, "SHUNNED"),
			    "Check that ProxySQL can connect to the server" };
	else
		p->plan.obstacle = (struct proxy_problem){
			arena_printf(p->arena, "%s, but has weight 0",
			    describe(p, live, "ONLINE")),
			"Give the row a weight"
		};
}

static void
plan_member(struct planner *p, const struct proxy_row *wanted)
{
	const struct proxy_row *row = proxy_find_row(p->configured, wanted);

	if (wanted->status == PROXY_KEEP)
		return;
	compare_runtime(p, wanted, wanted->status);
	if (wanted->status == PROXY_ONLINE)
		check_usable(p, wanted);
	if (row != NULL)
		update_row(p, row, wanted->status);
	else if (wanted->status == PROXY_ONLINE)
		insert_row(p, wanted);
}

static void
plan_stranger(struct planner *p, const struct proxy_row *row)
{
	if (p->routing->lacks_primary &&
	    row->hostgroup == p->routing->writer_hostgroup)
		return;
	if (marker_of(row) != NULL) {
		compare_runtime(p, row, PROXY_HARD);
		add_statement(p,
		    arena_printf(p->arena, "DELETE FROM mysql_servers WHERE %s",
			where_row(p, row)));
	} else if (row->hostgroup == p->routing->writer_hostgroup &&
		   row->status == PROXY_ONLINE) {
		p->plan.obstacle = (struct proxy_problem){
			arena_printf(p->arena,
			    "%s, but is not a member of the cluster and can receive writes",
			    describe(p, row, "ONLINE")),
			"Remove the row, or use the host name that orchestrator shows"
		};
		p->plan.misroutes = true;
	}
}

static const struct proxy_row *
find_later_epoch(const struct planner *p)
{
	for (size_t i = 0; i < p->configured.n; i++) {
		const struct proxy_row *row = &p->configured.at[i];
		const char *marker = marker_of(row);

		if (is_in_cluster(p, row) && marker != NULL &&
		    strncmp(marker, p->marker, MARKER_LEN - DIGITS) == 0 &&
		    strcmp(marker, p->marker) > 0)
			return row;
	}
	return NULL;
}

/*
 * The reader hostgroup has only the primary, and the writer hostgroup several
 * servers, among them a healthy replica. Stale routing never looks like that.
 */
static bool
looks_swapped(const struct planner *p)
{
	const struct proxy_routing *routing = p->routing;
	size_t writers = 0, readers = 0;
	bool primary_reads = false, replica_writes = false;

	for (size_t i = 0; routing->fallback != NULL && i < p->runtime.n; i++) {
		const struct proxy_row *row = &p->runtime.at[i];
		const struct proxy_row *as_reader = proxy_find_row(
		    routing->wanted,
		    &(struct proxy_row){ .hostgroup = routing->reader_hostgroup,
			.key = row->key });

		if (row->status != PROXY_ONLINE || as_reader == NULL)
			continue;
		if (row->hostgroup == routing->reader_hostgroup) {
			readers++;
			primary_reads |= as_reader == routing->fallback;
		} else if (row->hostgroup == routing->writer_hostgroup) {
			writers++;
			replica_writes |= as_reader != routing->fallback &&
					  as_reader->status != PROXY_SOFT &&
					  as_reader->status != PROXY_HARD;
		}
	}
	return readers == 1 && primary_reads && writers > 1 && replica_writes;
}

static const char *
epoch_guard(const struct planner *p)
{
	return arena_printf(p->arena,
	    "NOT EXISTS (SELECT 1 FROM mysql_servers WHERE hostgroup_id IN (%u, "
	    "%u) AND substr(comment, -%d, %d) = '%.*s' AND substr(comment, -%d) > '%s')",
	    p->routing->writer_hostgroup, p->routing->reader_hostgroup,
	    MARKER_LEN, MARKER_LEN - DIGITS, MARKER_LEN - DIGITS, p->marker,
	    MARKER_LEN, p->marker);
}

const char *
proxy_undrain_statement(const struct proxy_routing *routing, struct arena *a)
{
	return arena_printf(a,
	    "UPDATE mysql_servers SET status = 'ONLINE' WHERE hostgroup_id "
	    "= %u AND status = 'OFFLINE_SOFT' AND substr(comment, -%d) = '" MARKER_FORMAT
	    "'",
	    routing->writer_hostgroup, MARKER_LEN, routing->cluster,
	    routing->epoch);
}

struct proxy_plan
proxy_plan(const struct proxy_routing *routing, struct proxy_rows configured,
    struct proxy_rows runtime, struct arena *a)
{
	struct planner p = { routing, configured, runtime, a,
		.plan = { .obstacle = PROXY_NO_PROBLEM } };
	const size_t size =
	    (routing->wanted.n + configured.n + 1) * sizeof(const char *);
	const struct proxy_row *later;

	p.marker =
	    arena_printf(a, MARKER_FORMAT, routing->cluster, routing->epoch);
	p.guard = epoch_guard(&p);
	later = find_later_epoch(&p);
	if (later != NULL) {
		p.plan.obstacle = (struct proxy_problem){
			describe(&p, later, "marked with a later epoch"),
			arena_printf(a,
			    "If the state of orchestrator was reset, run in ProxySQL: "
			    "UPDATE mysql_servers SET comment = '' WHERE hostgroup_id IN (%u, %u)",
			    routing->writer_hostgroup,
			    routing->reader_hostgroup)
		};
		p.plan.misroutes = true;
		return p.plan;
	}
	if (looks_swapped(&p)) {
		p.plan.obstacle = (struct proxy_problem){
			arena_printf(a,
			    "the writer hostgroup %u has replicas, "
			    "and the reader hostgroup %u only the primary, so they seem to be swapped",
			    routing->writer_hostgroup,
			    routing->reader_hostgroup),
			"Write ProxySQLHostgroups as WRITER,READER. "
			"If it is correct, take the replicas out of the writer hostgroup"
		};
		p.plan.misroutes = true;
		return p.plan;
	}
	p.plan.statement = arena_alloc(a, size);
	p.plan.difference = arena_alloc(a, size);
	/* Whichever statements are loaded, there is at most one writer. */
	for (size_t i = 0; i < routing->wanted.n; i++)
		if (routing->wanted.at[i].status != PROXY_ONLINE)
			plan_member(&p, &routing->wanted.at[i]);
	for (size_t i = 0; i < configured.n; i++)
		if (is_in_cluster(&p, &configured.at[i]) &&
		    proxy_find_row(routing->wanted, &configured.at[i]) == NULL)
			plan_stranger(&p, &configured.at[i]);
	for (size_t i = 0; i < routing->wanted.n; i++)
		if (routing->wanted.at[i].status == PROXY_ONLINE)
			plan_member(&p, &routing->wanted.at[i]);
	return p.plan;
}
