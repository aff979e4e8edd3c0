/* SPDX-License-Identifier: Apache-2.0 */
/* The reconciler of one ProxySQL; see proxysql.h. */
#include "config.h"

#include "actors/routing/proxysql.h"

#include <stdlib.h>
#include <string.h>

#include "actors/consensus/consensus.h"
#include "actors/consensus/current.h"
#include "actors/routing/proxysql_admin.h"
#include "actors/routing/proxysql_routing.h"
#include "actors/state/control.h"
#include "analysis/routing.h"
#include "base/mem.h"

#define TICK_EVERY DUR_MS(50)
#define PASS_EVERY DUR_S(2)

/* A switchover whose writer stays OFFLINE_SOFT until it promotes or ends. */
struct drain {
	struct drain *next;
	uint64_t recovery;
	struct ask ask;
	bool answered;
};

struct proxysql {
	char *address;
	struct admin admin;
	struct routed_cluster *cluster; /* of the last pass, in admin.arena */
	size_t clusters;
	struct drain *drains;
	mono_t next_pass;
};

const char *
proxysql_problem(
    struct ctx *ctx, const char *address, const char *alias, struct arena *a)
{
	const struct proxysql_shared *s = board_get(ctx, BOARD_PROXY, address);
	const char *problem = NULL;

	for (size_t i = 0; s != NULL && i < s->clusters; i++)
		if (strcmp(s->cluster[i].alias, alias) == 0)
			problem = arena_strdup(a, s->cluster[i].problem);
	shared_unref(s);
	return problem;
}

static void
free_shared(struct shared *s)
{
	arena_fini(&((struct proxysql_shared *)s)->arena);
	mem_free(s);
}

static void
publish(struct proxysql *p, struct ctx *ctx)
{
	struct proxysql_shared *s = mem_zalloc(sizeof *s);

	shared_init(&s->shared, free_shared);
	arena_init(&s->arena);
	s->actor = act_self(ctx);
	s->reachable = p->admin.connection != NULL;
	s->clusters = p->clusters;
	s->cluster =
	    arena_alloc(&s->arena, (s->clusters + 1) * sizeof *s->cluster);
	for (size_t i = 0; i < p->clusters; i++) {
		const struct routed_cluster *c = &p->cluster[i];
		const char *was = proxysql_problem(
		    ctx, p->address, c->alias, &p->admin.arena);

		s->cluster[i].alias = arena_strdup(&s->arena, c->alias);
		s->cluster[i].problem = arena_strdup(&s->arena, c->problem);
		if (strcmp(was != NULL ? was : "", c->problem) == 0)
			continue;
		if (c->problem[0] != '\0')
			act_log(ctx, LOG_WARNING,
			    "Routing of cluster %s is out of date: %s",
			    c->alias, c->problem);
		else
			act_log(ctx, LOG_NOTICE,
			    "Routing of cluster %s is up to date", c->alias);
	}
	board_put(ctx, BOARD_PROXY, p->address, s);
}

/* ---- drains ---- */

static struct routed_cluster *
drained_cluster(const struct proxysql *p, const struct drain *d)
{
	for (size_t i = 0; i < p->clusters; i++)
		if (p->cluster[i].recovery == d->recovery)
			return &p->cluster[i];
	return NULL;
}

static void
answer_drains(struct proxysql *p, struct ctx *ctx)
{
	for (struct drain **at = &p->drains, *d; (d = *at) != NULL;) {
		const struct routed_cluster *c = drained_cluster(p, d);

		if (!d->answered &&
		    (c == NULL || c->problem[0] != '\0' ||
			act_now(ctx).us >= d->ask.deadline.us ||
			admin_connections_used(
			    &p->admin, c->routing.writer_hostgroup) == 0)) {
			act_answer(ctx, d->ask, proxysql_drained);
			d->answered = true;
		}
		if (c != NULL) {
			at = &d->next;
			continue;
		}
		*at = d->next;
		mem_free(d);
	}
}

/* ---- one pass ---- */

/* ProxySQL's read_only monitor would undo our changes. */
static void
skip_monitored(struct proxysql *p)
{
	struct text_table t = admin_monitored_hostgroups(&p->admin);

	for (size_t n = 0; n < t.rows * t.columns; n++) {
		unsigned long hostgroup = strtoul(t.cell[n], NULL, 10);

		for (size_t i = 0; i < p->clusters; i++) {
			struct routed_cluster *c = &p->cluster[i];

			if (hostgroup == c->routing.writer_hostgroup ||
			    hostgroup == c->routing.reader_hostgroup)
				c->problem =
				    "its hostgroups are also listed in "
				    "mysql_replication_hostgroups. Delete that "
				    "row, or set ProxySQLObserveOnly";
		}
	}
}

static struct proxy_plan *
make_plans(struct proxysql *p)
{
	struct admin *a = &p->admin;
	struct proxy_rows configured = admin_servers(a, "mysql_servers");
	struct proxy_rows runtime = admin_servers(a, "runtime_mysql_servers");
	struct proxy_plan *plan =
	    arena_alloc(&a->arena, (p->clusters + 1) * sizeof *plan);

	for (size_t i = 0; i < p->clusters; i++) {
		const struct routed_cluster *c = &p->cluster[i];

		plan[i] = (struct proxy_plan){ .difference = "",
			.obstacle = c->problem };
		if (c->problem[0] == '\0')
			plan[i] = proxy_plan(
			    &c->routing, configured, runtime, &a->arena);
	}
	return plan;
}

/* Returns whether anything was sent. */
static bool
apply_plans(struct proxysql *p, struct ctx *ctx, const struct proxy_plan *plan)
{
	bool changed = false;

	for (size_t i = 0; i < p->clusters && p->admin.err.code == ERR_NONE;
	     i++) {
		for (size_t n = 0; n < plan[i].statements; n++)
			admin_run(&p->admin, plan[i].statement[n]);
		changed |=
		    plan[i].statements > 0 || plan[i].difference[0] != '\0';
		if (plan[i].difference[0] != '\0')
			act_log(ctx, LOG_NOTICE, "Updating cluster %s: %s",
			    p->cluster[i].alias, plan[i].difference);
	}
	if (changed) {
		admin_run(&p->admin, "LOAD MYSQL SERVERS TO RUNTIME");
		admin_run(&p->admin, "SAVE MYSQL SERVERS TO DISK");
	}
	return changed;
}

static void
reconcile(struct proxysql *p, struct ctx *ctx, const struct config *config)
{
	bool observes = config->proxysql_observe_only || app_of(ctx)->noop;
	const struct proxy_plan *plan;

	if (!observes)
		skip_monitored(p);
	plan = make_plans(p);
	if (!observes && raft_is_certain(ctx) && apply_plans(p, ctx, plan))
		plan = make_plans(p);
	for (size_t i = 0; i < p->clusters; i++)
		p->cluster[i].problem =
		    p->admin.err.code != ERR_NONE
			? arena_strdup(&p->admin.arena, p->admin.err.text)
		    : plan[i].difference[0] != '\0' ? plan[i].difference
						    : plan[i].obstacle;
}

static void
run_pass(struct proxysql *p, struct ctx *ctx)
{
	const struct config_shared *c = config_ref(ctx);

	admin_begin(&p->admin, c->config, p->address);
	p->cluster = routed_clusters(ctx, c->config, &p->admin.arena);
	p->clusters = c->config->proxysql_hostgroups.count;
	for (struct drain *d = p->drains; d != NULL; d = d->next)
		if (drained_cluster(p, d) != NULL)
			routed_cluster_drain(drained_cluster(p, d));
	if (state_is_current(ctx))
		reconcile(p, ctx, c->config);
	else
		for (size_t i = 0; i < p->clusters; i++)
			p->cluster[i].problem = STATE_NOT_CURRENT;
	publish(p, ctx);
	p->next_pass = mono_add(act_now(ctx), PASS_EVERY);
	shared_unref(c);
}

static bool
records_have_changed(const struct proxysql *p, struct ctx *ctx)
{
	const struct control_shared *c = control_shared_ref(ctx);
	bool changed = false;

	for (size_t i = 0; i < p->clusters; i++) {
		const struct control_cluster_record *r =
		    record_by_id(c->control, p->cluster[i].routing.cluster);

		changed |= r != NULL &&
			   (r->revision != p->cluster[i].revision ||
			       key_is_none(routing_writer(c->control, r)) ==
				   p->cluster[i].has_writer);
	}
	shared_unref(c);
	return changed;
}

static void
on_tick(struct proxysql *p, struct ctx *ctx)
{
	if (board_version(ctx, BOARD_CONTROL) > 0 &&
	    (act_now(ctx).us >= p->next_pass.us ||
		records_have_changed(p, ctx)))
		run_pass(p, ctx);
	answer_drains(p, ctx);
	act_after(ctx, TICK_EVERY, proxysql_tick);
}

static void
on_drain(struct proxysql *p, struct ctx *ctx, const struct msg *m)
{
	struct drain *d = mem_alloc(sizeof *d);

	*d = (struct drain){ .next = p->drains,
		.recovery = as_proxysql_drain(m)->recovery,
		.ask = ask_of(m) };
	p->drains = d;
	run_pass(p, ctx);
	answer_drains(p, ctx);
}

static void
handle(void *self, struct ctx *ctx, struct msg *m)
{
	switch (m->type) {
	case MSG_proxysql_tick: on_tick(self, ctx); break;
	case MSG_proxysql_drain: on_drain(self, ctx, m); break;
	default: act_unexpected(ctx, m);
	}
}

static void
init(void *self, struct ctx *ctx, const void *arg)
{
	const struct config_shared *c = config_ref(ctx);
	const struct proxysql_arg *which = arg;
	struct proxysql *p = self;

	p->address =
	    mem_strdup(c->config->proxysql_admin_addresses.item[which->index]);
	shared_unref(c);
	arena_init(&p->admin.arena);
	act_after(ctx, TICK_EVERY, proxysql_tick);
}

static void
fini(void *self, struct ctx *ctx)
{
	struct proxysql *p = self;

	(void)ctx;
	for (struct drain *d; (d = p->drains) != NULL;) {
		p->drains = d->next;
		mem_free(d);
	}
	admin_close(&p->admin);
	arena_fini(&p->admin.arena);
	mem_free(p->address);
}

static const char *
key_of(const void *self)
{
	return ((const struct proxysql *)self)->address;
}

const struct actor_class proxysql_class = {
	.name = "proxysql",
	.size = sizeof(struct proxysql),
	.arg_size = sizeof(struct proxysql_arg),
	.init = init,
	.handle = handle,
	.fini = fini,
	.key = key_of,
};
