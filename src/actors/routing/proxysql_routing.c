/* SPDX-License-Identifier: Apache-2.0 */
/* Wanted ProxySQL rows; see proxysql_routing.h. */
#include "config.h"

#include "actors/routing/proxysql_routing.h"

#include <string.h>

#include "actors/failure.h"
#include "actors/world_board.h"
#include "analysis/routing.h"

struct alias_search {
	const struct control *control;
	struct routed_cluster *cluster;
	size_t n;
	bool *ambiguous;
};

static void
match_alias(void *arg, const char *name, void *shared)
{
	const struct cluster_snap *snap = shared;
	const struct alias_search *s = arg;
	const char *alias = failure_alias(s->control, snap);

	(void)name;
	for (size_t i = 0; snap->n > 0 && i < s->n; i++) {
		struct proxy_routing *routing = &s->cluster[i].routing;
		const struct control_cluster_record *r;

		if (strcmp(s->cluster[i].alias, alias) != 0)
			continue;
		r = record_of(s->control, snap->members[0].in->key);
		if (r == NULL)
			continue;
		s->ambiguous[i] |=
		    routing->cluster != 0 && routing->cluster != r->id;
		routing->cluster = r->id;
	}
}

static enum proxy_status
reader_status(const struct reader_case *c, uint64_t role)
{
	enum route_answer answer = routing_check_reader(c).answer;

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
    const struct world *w, struct arena *a)
{
	struct proxy_rows *rows = &routing->wanted;
	struct proxy_row *fallback = NULL;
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
		c.server = world_find(w, c.key);
		pair[0] = (struct proxy_row){ routing->writer_hostgroup, c.key,
			.status = writes ? PROXY_ONLINE : PROXY_HARD };
		pair[1] = (struct proxy_row){ routing->reader_hostgroup, c.key,
			.status = reader_status(&c, m->role) };
		has_reader |= pair[1].status == PROXY_ONLINE ||
			      pair[1].status == PROXY_KEEP;
		if (writes)
			fallback = &pair[1];
		rows->n += 2;
	}
	if (!has_reader && fallback != NULL)
		fallback->status = PROXY_ONLINE;
}

static void
fill_cluster(struct routed_cluster *out, struct ctx *ctx, struct arena *a)
{
	struct world_board b;
	const struct control_cluster_record *r =
	    world_board_open_record(&b, ctx, out->routing.cluster);

	if (r != NULL) {
		out->problem = "";
		out->revision = r->revision;
		out->has_writer =
		    !key_is_none(routing_writer(b.control->control, r));
		out->routing.epoch = r->epoch;
		if (record_phase(b.control->control, r) == PHASE_PREPARING)
			out->recovery = r->recovery;
		add_members(&out->routing,
		    (struct reader_case){ .control = b.control->control,
			.record = r,
			.primary = world_find(&b.world, r->primary),
			.now = act_wall(ctx),
			.started = app_of(ctx)->started,
			.max_lag = b.policy.lag },
		    &b.world, a);
	} else
		out->routing.cluster = 0;
	world_board_close(&b);
}

struct routed_cluster *
routed_clusters(struct ctx *ctx, const struct config *config, struct arena *a)
{
	const struct control_shared *control = control_shared_ref(ctx);
	const struct str_map *map = &config->proxysql_hostgroups;
	struct alias_search s = { control->control,
		arena_alloc(a, (map->count + 1) * sizeof *s.cluster),
		map->count, arena_alloc(a, map->count + 1) };

	for (size_t i = 0; i < s.n; i++) {
		struct routed_cluster *c = &s.cluster[i];

		*c = (struct routed_cluster){ arena_strdup(a, map->item[i].key),
			.problem = "no known cluster has this alias" };
		config_parse_hostgroups(map->item[i].value,
		    &c->routing.writer_hostgroup, &c->routing.reader_hostgroup);
		s.ambiguous[i] = false;
	}
	board_each(ctx, BOARD_CLUSTER, match_alias, &s);
	shared_unref(control);
	for (size_t i = 0; i < s.n; i++) {
		if (s.ambiguous[i]) {
			s.cluster[i].routing.cluster = 0;
			s.cluster[i].problem = "several clusters have this "
					       "alias. Use set-cluster-alias";
		}
		if (s.cluster[i].routing.cluster != 0)
			fill_cluster(&s.cluster[i], ctx, a);
	}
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
