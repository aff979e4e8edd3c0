/* SPDX-License-Identifier: Apache-2.0 */
/* Wanted ProxySQL rows; see proxysql_routing.h. */
#include "config.h"

#include "actors/routing/proxysql_routing.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "actors/failure.h"
#include "actors/routing/readers.h"
#include "actors/world_board.h"

#define ALIAS_FIX \
	"Correct ProxySQLHostgroups, or the alias with set-cluster-alias"

struct alias_search {
	const struct control *control;
	struct routed_cluster *cluster;
	size_t n;
	bool *ambiguous;
};

/* The record has the alias at once, while topologies follow a promotion later.
 */
static void
match_alias(void *arg, const char *name, void *shared)
{
	const struct cluster_snap *snap = shared;
	const struct alias_search *s = arg;
	struct key root = snap->n > 0 ? snap->members[0].in->key : KEY_NONE;
	const struct control_cluster_record *r =
	    snap->n > 0 ? record_of(s->control, root) : NULL;
	char id[sizeof "id:" + 20];
	const char *alias;

	(void)name;
	if (r == NULL || record_has_role(s->control, root, ROLE_RELEASED))
		return;
	alias = control_alias_override(s->control, r->name);
	if (alias == NULL)
		alias = failure_alias(s->control, snap);
	snprintf(id, sizeof id, "id:%" PRIu64, r->id);
	for (size_t i = 0; i < s->n; i++) {
		struct proxy_routing *routing = &s->cluster[i].routing;

		if (strcmp(s->cluster[i].alias, alias) != 0 &&
		    strcmp(s->cluster[i].alias, id) != 0)
			continue;
		s->ambiguous[i] |=
		    routing->cluster != 0 && routing->cluster != r->id;
		routing->cluster = r->id;
	}
}

/* The cluster of a row in the writer hostgroup, perhaps only by its marker; or
 * 0. */
static uint64_t
cluster_of_rows(const struct control *control, const struct routed_cluster *c,
    struct proxy_rows configured, bool marked)
{
	for (size_t i = 0; i < configured.n; i++) {
		const struct proxy_row *row = &configured.at[i];
		const struct control_cluster_record *r;

		if (row->hostgroup != c->routing.writer_hostgroup)
			continue;
		r = record_of(control, row->key);
		if (r != NULL &&
		    (!marked || r->id == proxy_marked_cluster(row)))
			return r->id;
	}
	return 0;
}

/* The id of a cluster other than "id" with a row in the writer hostgroup; or 0.
 */
static uint64_t
other_cluster_of_rows(const struct control *control,
    const struct routed_cluster *c, struct proxy_rows configured, uint64_t id)
{
	for (size_t i = 0; i < configured.n; i++) {
		const struct proxy_row *row = &configured.at[i];
		const struct control_cluster_record *r =
		    record_of(control, row->key);

		if (row->hostgroup == c->routing.writer_hostgroup &&
		    r != NULL && r->id != id)
			return r->id;
	}
	return 0;
}

/* For PROXYSQL_ANY_ALIAS. Once orchestrator has marked rows, the marker
 * decides. */
static void
find_cluster_by_rows(const struct control *control, struct routed_cluster *c,
    struct proxy_rows configured, struct arena *a)
{
	uint64_t first = cluster_of_rows(control, c, configured, false);

	c->routing.cluster = cluster_of_rows(control, c, configured, true);
	if (c->routing.cluster == 0 &&
	    other_cluster_of_rows(control, c, configured, first) == 0)
		c->routing.cluster = first;
	c->problem = (struct proxy_problem){
		arena_printf(a,
		    "its writer hostgroup %u has %s, so the cluster of that hostgroup is unknown",
		    c->routing.writer_hostgroup,
		    first != 0 ? "servers of several clusters"
			       : "no server that orchestrator monitors"),
		"Name the cluster by its alias in ProxySQLHostgroups, "
		"and use the host names that orchestrator shows in mysql_servers"
	};
}

/* Such a row may be a member under another name, which then reads while it
 * should not. */
static void
warn_of_foreign_reader(
    struct routed_cluster *c, struct proxy_rows configured, struct arena *a)
{
	char name[KEY_TEXT_MAX];

	for (size_t i = 0; i < configured.n && c->warning.text[0] == '\0';
	     i++) {
		const struct proxy_row *row = &configured.at[i];

		if (row->hostgroup == c->routing.reader_hostgroup &&
		    row->status == PROXY_ONLINE &&
		    proxy_marked_cluster(row) == 0 &&
		    proxy_find_row(c->routing.wanted, row) == NULL)
			c->warning = (struct proxy_problem){
				arena_printf(a,
				    "%s is ONLINE in hostgroup %u, but is not a member of the cluster, "
				    "so orchestrator never takes it out of service",
				    key_text(row->key, name), row->hostgroup),
				"Remove the row, or use the host name that orchestrator shows"
			};
	}
}

static bool
is_configured(const struct alias_search *s, uint32_t hostgroup)
{
	for (size_t i = 0; i < s->n; i++)
		if (s->cluster[i].routing.writer_hostgroup == hostgroup ||
		    s->cluster[i].routing.reader_hostgroup == hostgroup)
			return true;
	return false;
}

/* After a change of ProxySQLHostgroups, clients may still use the old ones. */
static void
warn_of_abandoned_rows(struct routed_cluster *c, const struct alias_search *s,
    struct proxy_rows configured, struct arena *a)
{
	for (size_t i = 0; i < configured.n && c->warning.text[0] == '\0';
	     i++) {
		const struct proxy_row *row = &configured.at[i];

		if (row->status == PROXY_ONLINE &&
		    proxy_marked_cluster(row) == c->routing.cluster &&
		    !is_configured(s, row->hostgroup))
			c->warning = (struct proxy_problem){
				arena_printf(a,
				    "hostgroup %u is no longer in ProxySQLHostgroups, "
				    "so its clients would not follow a new primary",
				    row->hostgroup),
				"Move its users and query rules to the "
				"new hostgroups, and delete its rows"
			};
	}
}

static enum proxy_status
reader_status(
    const struct reader_case *c, const struct config *config, uint64_t role)
{
	enum route_answer answer = readers_check(*c, config).answer;

	if (answer != ROUTE_NO)
		return answer == ROUTE_YES ? PROXY_ONLINE : PROXY_KEEP;
	return role == ROLE_REPLICA || role == ROLE_PRIMARY ? PROXY_SOFT
							    : PROXY_HARD;
}

static size_t
count_members(const struct control *control, uint64_t id)
{
	struct control_iter it;
	size_t n = 0;

	record_members(control, id, &it);
	while (control_next(&it) != NULL)
		n++;
	return n;
}

static void
add_members(struct proxy_routing *routing, struct reader_case c,
    const struct world_board *b, struct arena *a)
{
	struct proxy_rows *rows = &routing->wanted;
	const struct control_cluster_member *m;
	struct control_iter it;
	bool has_reader = false;

	rows->at =
	    arena_alloc(a, (2 * count_members(c.control, c.record->id) + 1) *
			       sizeof *rows->at);
	record_members(c.control, c.record->id, &it);
	while ((m = control_next(&it)) != NULL) {
		bool writes =
		    key_eq(m->key, routing_writer(c.control, c.record));
		struct proxy_row *pair = rows->at + rows->n;

		c.key = key_dup(m->key, a);
		c.server = world_find(&b->world, c.key);
		pair[0] = (struct proxy_row){ routing->writer_hostgroup, c.key,
			.status = writes ? PROXY_ONLINE : PROXY_HARD };
		if (routing->reader_hostgroup == PROXYSQL_NO_HOSTGROUP) {
			rows->n++;
			continue;
		}
		pair[1] = (struct proxy_row){ routing->reader_hostgroup, c.key,
			.status =
			    reader_status(&c, b->config->config, m->role) };
		has_reader |= pair[1].status == PROXY_ONLINE ||
			      pair[1].status == PROXY_KEEP;
		if (writes)
			routing->fallback = &pair[1];
		rows->n += 2;
	}
	if (!has_reader && routing->fallback != NULL)
		routing->fallback->status = PROXY_ONLINE;
}

static const struct member *
find_member(void *world, struct key key)
{
	return world_find(world, key);
}

static void
fill_cluster(struct routed_cluster *out, struct ctx *ctx, struct arena *a)
{
	struct world_board b;
	const struct control_cluster_record *r =
	    world_board_open_record(&b, ctx, out->routing.cluster);

	if (r != NULL) {
		out->problem = PROXY_NO_PROBLEM;
		out->revision = r->revision;
		out->writer = key_dup(routing_writer(b.control->control, r), a);
		out->routing.epoch = r->epoch;
		out->recovering = r->recovery != 0;
		out->routing.lacks_primary =
		    !out->recovering &&
		    record_member(b.control->control, r->primary) == NULL;
		add_members(&out->routing,
		    (struct reader_case){ .control = b.control->control,
			.record = r,
			.primary = world_find(&b.world, r->primary),
			.now = act_wall(ctx),
			.started = app_of(ctx)->started,
			.max_lag = b.policy.lag,
			.find = find_member,
			.find_arg = &b.world },
		    &b, a);
	} else
		out->routing.cluster = 0;
	world_board_close(&b);
}

struct routed_cluster *
routed_clusters(struct ctx *ctx, const struct config *config,
    struct proxy_rows configured, struct arena *a)
{
	const struct control_shared *control = control_shared_ref(ctx);
	const struct str_map *map = &config->proxysql_hostgroups;
	struct alias_search s = { control->control,
		arena_alloc(a, (map->count + 1) * sizeof *s.cluster),
		map->count, arena_alloc(a, map->count + 1) };

	for (size_t i = 0; i < s.n; i++) {
		struct routed_cluster *c = &s.cluster[i];

		*c = (struct routed_cluster){ arena_strdup(a, map->item[i].key),
			.warning = PROXY_NO_PROBLEM, .writer = KEY_NONE };
		config_parse_hostgroups(map->item[i].value,
		    &c->routing.writer_hostgroup, &c->routing.reader_hostgroup);
		s.ambiguous[i] = false;
	}
	board_each(ctx, BOARD_CLUSTER, match_alias, &s);
	for (size_t i = 0; i < s.n; i++) {
		struct routed_cluster *c = &s.cluster[i];

		c->problem = (struct proxy_problem){
			arena_printf(a,
			    "ProxySQLHostgroups names the alias %s, which %s",
			    c->alias,
			    s.ambiguous[i] ? "several clusters have"
					   : "no cluster has"),
			ALIAS_FIX
		};
		if (strcmp(c->alias, PROXYSQL_ANY_ALIAS) == 0) {
			find_cluster_by_rows(s.control, c, configured, a);
		} else if (s.ambiguous[i] || c->routing.cluster == 0) {
			c->suspected =
			    cluster_of_rows(s.control, c, configured, false);
			c->routing.cluster =
			    cluster_of_rows(s.control, c, configured, true);
			if (c->routing.cluster != 0)
				c->warning = (struct proxy_problem){
					arena_printf(a,
					    "%s. The hostgroups still follow cluster id:%" PRIu64,
					    c->problem.text,
					    c->routing.cluster),
					ALIAS_FIX
				};
		}
		if (c->routing.cluster != 0)
			fill_cluster(c, ctx, a);
		if (c->routing.cluster != 0) {
			warn_of_abandoned_rows(c, &s, configured, a);
			warn_of_foreign_reader(c, configured, a);
		}
	}
	shared_unref(control);
	return s.cluster;
}

void
routed_cluster_drain(struct routed_cluster *c)
{
	for (size_t i = 0; i < c->routing.wanted.n; i++) {
		struct proxy_row *row = &c->routing.wanted.at[i];

		if (row->hostgroup == c->routing.writer_hostgroup &&
		    row->status == PROXY_ONLINE)
			row->status = PROXY_SOFT;
	}
}
