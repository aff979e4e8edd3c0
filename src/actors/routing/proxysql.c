/* SPDX-License-Identifier: Apache-2.0 */
/* The reconciler of one ProxySQL; see proxysql.h. */
#include "config.h"

#include "actors/routing/proxysql.h"

#include <inttypes.h>
#include <string.h>

#include "actors/consensus/consensus.h"
#include "actors/discovery/directory.h"
#include "actors/consensus/current.h"
#include "actors/routing/proxysql_state.h"
#include "analysis/routing.h"
#include "actors/state/control.h"
#include "base/mem.h"

#define TICK_EVERY DUR_MS(50)
#define TICK_WHILE_DRAINING DUR_MS(10)
#define PASS_EVERY DUR_S(2)
/* A restarted ProxySQL serves its saved rows until it is reached again. */
#define RECONNECT_EVERY DUR_MS(200)
/* A downtime, a tag or a job can change the readers. */
#define AFTER_CHANGE DUR_MS(200)
#define SETTINGS_EVERY DUR_S(5)
/* Ends a drain before ProxySQL fails the held statements, by default after 10
 * s. */
#define DRAIN_HOLD DUR_S(7)
/* Loading the servers can clear SHUNNED for a moment. */
#define FALLBACK_HOLD DUR_S(5)

/* A writer that stays OFFLINE_SOFT until its switchover promotes or gives up.
 */
struct drain {
	struct drain *next;
	struct ask ask;
	bool answered;
	mono_t end;
	struct proxy_routing routing; /* without rows */
	char writer[KEY_TEXT_MAX];
};

/* A reader hostgroup in which ProxySQL has recently avoided all readers. */
struct fallback {
	struct fallback *next;
	uint32_t hostgroup;
	mono_t end;
};

/* ---- the published state ---- */

const struct proxysql_cluster *
proxysql_cluster_of(
    const struct proxysql_shared *s, uint64_t id, const char *alias)
{
	for (size_t i = 0; s != NULL && i < s->clusters; i++) {
		const struct proxysql_cluster *c = &s->cluster[i];

		if (c->id != 0 ? c->id == id
			       : alias != NULL && strcmp(c->alias, alias) == 0)
			return c;
	}
	/* Until its cluster is known, the problem of this entry concerns all.
	 */
	for (size_t i = 0; s != NULL && i < s->clusters; i++)
		if (s->cluster[i].id == 0 &&
		    strcmp(s->cluster[i].alias, PROXYSQL_ANY_ALIAS) == 0)
			return &s->cluster[i];
	return NULL;
}

bool
proxysql_omits(const struct proxysql_cluster *c, struct key server)
{
	for (size_t i = 0; i < c->omissions; i++)
		if (key_eq(c->omitted[i], server))
			return true;
	return false;
}

bool
proxysql_can_drain(const struct proxysql_shared *s, uint64_t id)
{
	const struct proxysql_cluster *c = proxysql_cluster_of(s, id, NULL);

	return c != NULL && c->managed && s->reachable;
}

static void
free_shared(struct shared *s)
{
	arena_fini(&((struct proxysql_shared *)s)->arena);
	mem_free(s);
}

/* NULL: the entry of ProxySQLHostgroups is new. */
static const struct proxysql_cluster *
published_before(const struct proxysql_shared *before, const char *alias)
{
	for (size_t i = 0; before != NULL && i < before->clusters; i++)
		if (strcmp(before->cluster[i].alias, alias) == 0)
			return &before->cluster[i];
	return NULL;
}

static void
log_change(struct ctx *ctx, const char *was, const struct routed_cluster *c,
    bool observes)
{
	if (strcmp(was, c->problem.text) == 0)
		return;
	if (c->problem.text[0] != '\0')
		act_log(ctx, observes ? LOG_NOTICE : LOG_WARNING,
		    "Routing of cluster %s is out of date: %s. %s", c->alias,
		    c->problem.text, c->problem.fix);
	else
		act_log(ctx, LOG_NOTICE, "Routing of cluster %s is up to date",
		    c->alias);
}

static bool
observes_only(struct ctx *ctx, const struct config *config)
{
	return config->proxysql_observe_only || app_of(ctx)->noop;
}

/* A monitor of ProxySQL chooses the writer among its ONLINE rows. */
static void
list_omitted(struct proxysql_cluster *out, const struct proxysql *p,
    const struct routed_cluster *c, struct arena *a)
{
	const struct proxy_monitor *m = monitor_of(p->monitors, &c->routing);
	const struct proxy_rows *wanted = &c->routing.wanted;

	/* Without a row for the primary, ProxySQL uses other host names. */
	if (m == NULL || key_is_none(c->writer) ||
	    !monitor_watches(m, p->runtime, c->writer))
		return;
	out->omitted = arena_alloc(a, (wanted->n + 1) * sizeof *out->omitted);
	for (size_t i = 0; i < wanted->n; i++)
		if (wanted->at[i].hostgroup == c->routing.writer_hostgroup &&
		    !monitor_watches(m, p->runtime, wanted->at[i].key))
			out->omitted[out->omissions++] =
			    key_dup(wanted->at[i].key, a);
}

static struct proxy_problem
copy_problem(struct proxy_problem problem, struct arena *a)
{
	return (struct proxy_problem){ arena_strdup(a, problem.text),
		arena_strdup(a, problem.fix) };
}

static void
publish(struct proxysql *p, struct ctx *ctx, const struct config *config)
{
	const struct proxysql_shared *before =
	    board_get(ctx, BOARD_PROXY, p->address);
	struct proxysql_shared *s = mem_zalloc(sizeof *s);
	struct arena *a = &s->arena;

	shared_init(&s->shared, free_shared);
	arena_init(a);
	s->actor = act_self(ctx);
	s->reachable = p->admin.connection != NULL;
	s->observed_only = observes_only(ctx, config);
	s->setting = arena_alloc(a, PROXY_VARIABLES * sizeof *s->setting);
	for (size_t i = 0; i < PROXY_VARIABLES; i++) {
		const char *text =
		    proxy_setting_warning(&p->settings, i, config, a);

		if (text != NULL)
			s->setting[s->settings++] = text;
	}
	s->clusters = p->clusters;
	s->cluster = arena_alloc(a, (s->clusters + 1) * sizeof *s->cluster);
	for (size_t i = 0; i < p->clusters; i++) {
		const struct routed_cluster *c = &p->cluster[i];
		const struct proxysql_cluster *old =
		    published_before(before, c->alias);

		s->cluster[i] = (struct proxysql_cluster){ c->routing.cluster,
			arena_strdup(a, c->alias), copy_problem(c->problem, a),
			copy_problem(c->warning, a), c->managed,
			.follows = c->follows };
		list_omitted(&s->cluster[i], p, c, a);
		/* If the alias is wrong, only the rows name the cluster. */
		if (c->routing.cluster == 0)
			s->cluster[i].id =
			    old != NULL && p->admin.err.code != ERR_NONE
				? old->id
				: c->suspected;
		log_change(ctx, old != NULL ? old->problem.text : "", c,
		    s->observed_only);
	}
	shared_unref(before);
	board_put(ctx, BOARD_PROXY, p->address, s);
}

/* ---- what the hostgroups should contain ---- */

/* NULL: the drained server is no longer the writer. */
static struct routed_cluster *
drained_cluster(const struct proxysql *p, const struct drain *d)
{
	char name[KEY_TEXT_MAX];

	for (size_t i = 0; i < p->clusters; i++)
		if (p->cluster[i].routing.cluster == d->routing.cluster &&
		    strcmp(key_text(p->cluster[i].writer, name), d->writer) ==
			0)
			return &p->cluster[i];
	return NULL;
}

/* The writer serves reads while ProxySQL can use no reader, and a little
 * longer. */
static void
apply_fallback(struct proxysql *p, struct proxy_routing *routing, mono_t now)
{
	struct fallback *f = p->fallbacks;

	while (f != NULL && f->hostgroup != routing->reader_hostgroup)
		f = f->next;
	if (proxy_avoids_all_readers(routing, p->runtime)) {
		if (f == NULL) {
			f = mem_alloc(sizeof *f);
			f->next = p->fallbacks;
			f->hostgroup = routing->reader_hostgroup;
			p->fallbacks = f;
		}
		f->end = mono_add(now, FALLBACK_HOLD);
	}
	if (f != NULL && now.us < f->end.us && routing->fallback != NULL)
		routing->fallback->status = PROXY_ONLINE;
}

/* A monitor of ProxySQL would undo our changes, so its hostgroups are left
 * alone. */
static void
check_monitor(struct proxysql *p, struct routed_cluster *c, bool observes)
{
	const struct proxy_monitor *m = monitor_of(p->monitors, &c->routing);
	struct arena *a = &p->admin.arena;
	const struct proxy_row *stale;
	char name[KEY_TEXT_MAX];

	c->managed = c->routing.cluster != 0 && m == NULL && !observes;
	if (m == NULL || c->routing.cluster == 0)
		return;
	if (!observes)
		c->problem = (struct proxy_problem){
			arena_printf(a,
			    "its hostgroups are also listed in %s%s, so orchestrator does not change them",
			    m->loaded ? "runtime_" : "", m->table->name),
			"Run adopt-proxysql, or set ProxySQLObserveOnly"
		};
	stale = monitor_stale_writer(m, p->configured, p->runtime);
	if (stale != NULL)
		c->warning = (struct proxy_problem){
			arena_printf(a,
			    "mysql_servers still has %s in hostgroup %u, "
			    "so LOAD MYSQL SERVERS TO RUNTIME would send writes to it",
			    key_text(stale->key, name), stale->hostgroup),
			"Run adopt-proxysql, or SAVE MYSQL SERVERS FROM RUNTIME in ProxySQL"
		};
}

static void
read_servers(struct proxysql *p)
{
	p->configured = admin_servers(&p->admin, "mysql_servers");
	p->runtime = admin_servers(&p->admin, "runtime_mysql_servers");
}

static bool
records_have_changed(const struct proxysql *p, struct ctx *ctx)
{
	const struct control_shared *c = control_shared_ref(ctx);
	bool changed = false;

	for (size_t i = 0; i < p->clusters; i++) {
		const struct control_cluster_record *r =
		    record_by_id(c->control, p->cluster[i].routing.cluster);

		changed |=
		    r != NULL && (r->revision != p->cluster[i].revision ||
				     !key_eq(routing_writer(c->control, r),
					 p->cluster[i].writer));
	}
	shared_unref(c);
	return changed;
}

static void
read_monitors(struct proxysql *p, mono_t now)
{
	struct proxy_monitors all = admin_monitors(&p->admin);

	if (p->admin.err.code != ERR_NONE)
		return;
	p->monitors.at = mem_resize(p->monitors.at, all.n + 1, sizeof *all.at);
	p->monitors.n = all.n;
	for (size_t i = 0; i < all.n; i++)
		p->monitors.at[i] = all.at[i];
	p->next_monitors = mono_add(now, PASS_EVERY);
}

static void
read_settings(struct proxysql *p, mono_t now)
{
	proxy_settings_read(&p->settings, &p->admin);
	if (p->admin.err.code == ERR_NONE)
		p->next_settings = mono_add(now, SETTINGS_EVERY);
}

void
proxysql_read(struct proxysql *p, struct ctx *ctx, const struct config *config)
{
	mono_t now = act_now(ctx);
	bool urgent = p->drains != NULL || records_have_changed(p, ctx);

	admin_begin(&p->admin, config, p->address);
	if (p->next_monitors.us == 0 ||
	    (!urgent && now.us >= p->next_monitors.us))
		read_monitors(p, now);
	read_servers(p);
	if (p->next_settings.us == 0 ||
	    (!urgent && !p->admin.patient && now.us >= p->next_settings.us))
		read_settings(p, now);
	p->cluster =
	    routed_clusters(ctx, config, p->configured, &p->admin.arena);
	p->clusters = config->proxysql_hostgroups.count;
	for (size_t i = 0; i < p->clusters; i++) {
		check_monitor(p, &p->cluster[i], observes_only(ctx, config));
		apply_fallback(p, &p->cluster[i].routing, act_now(ctx));
	}
	for (struct drain *d = p->drains; d != NULL; d = d->next) {
		struct routed_cluster *c = drained_cluster(p, d);

		if (c == NULL)
			continue;
		routed_cluster_drain(c);
		d->routing = (struct proxy_routing){ c->routing.cluster,
			c->routing.epoch,
			.writer_hostgroup = c->routing.writer_hostgroup };
	}
}

/* ---- one pass ---- */

void
proxysql_load(struct proxysql *p, const struct proxy_routing *adopted)
{
	for (size_t i = 0; i < p->monitors.n; i++) {
		const struct proxy_monitor *m = &p->monitors.at[i];
		const char **statement;
		size_t n;

		if (!m->loaded ||
		    (adopted != NULL && monitor_competes(m, adopted)))
			continue;
		n = monitor_keep_moves(
		    m, p->configured, p->runtime, &statement, &p->admin.arena);
		for (size_t k = 0; k < n; k++)
			admin_run(&p->admin, statement[k]);
	}
	admin_run(&p->admin, "LOAD MYSQL SERVERS TO RUNTIME");
}

static struct proxy_plan *
make_plans(struct proxysql *p)
{
	struct arena *a = &p->admin.arena;
	struct proxy_plan *plan =
	    arena_alloc(a, (p->clusters + 1) * sizeof *plan);

	for (size_t i = 0; i < p->clusters; i++) {
		const struct routed_cluster *c = &p->cluster[i];

		plan[i] = (struct proxy_plan){ .obstacle = c->problem };
		if (c->problem.text[0] == '\0')
			plan[i] = proxy_plan(
			    &c->routing, p->configured, p->runtime, a);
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
		changed |= plan[i].statements > 0 || plan[i].differences > 0;
		if (plan[i].differences > 0)
			act_log(ctx, LOG_NOTICE, "Updating cluster %s: %s",
			    p->cluster[i].alias, plan[i].difference[0]);
	}
	if (changed)
		proxysql_load(p, NULL);
	p->unsaved |= changed;
	return changed;
}

static const char *
admin_fix(const struct err *err)
{
	return err->code == ERR_DENIED
		   ? "Check ProxySQLAdminUser and ProxySQLAdminPassword, "
		     "and admin-admin_credentials in ProxySQL"
		   : "Check that ProxySQL runs, "
		     "and that orchestrator can connect to its admin interface";
}

/* Sets what is reported about the cluster, from the plan that remains. */
static void
conclude(struct proxysql *p, struct routed_cluster *c,
    const struct proxy_plan *plan, bool observes)
{
	const struct err *err = &p->admin.err;
	bool monitored = monitor_of(p->monitors, &c->routing) != NULL;

	c->applied = c->managed && err->code == ERR_NONE &&
		     plan->difference != NULL && plan->differences == 0;
	if (err->code != ERR_NONE)
		c->problem = (struct proxy_problem){
			arena_strdup(&p->admin.arena, err->text), admin_fix(err)
		};
	else if (plan->differences > 0 && !plan->misroutes)
		c->problem = (struct proxy_problem){
			plan->difference[0],
			observes
			    ? "Correct the row, or remove ProxySQLObserveOnly "
			      "and ObserveOnly so that orchestrator does"
			    : "The leader corrects this within seconds. Otherwise, see its log"
		};
	else
		c->problem = plan->obstacle;

	if (monitored)
		c->follows =
		    err->code == ERR_NONE ? FOLLOWS_YES : FOLLOWS_UNKNOWN;
	else if (observes)
		c->follows = FOLLOWS_UNKNOWN;
	else if (err->code != ERR_NONE)
		c->follows =
		    err->code == ERR_DENIED ? FOLLOWS_NOT : FOLLOWS_UNKNOWN;
	else
		c->follows =
		    plan->misroutes || !c->managed ? FOLLOWS_NOT : FOLLOWS_YES;
}

/* ProxySQL's monitor leaves the writer among the readers by default. */
static void
accept_writer_as_reader(struct proxysql *p)
{
	for (size_t i = 0; i < p->clusters; i++) {
		struct proxy_row *row = p->cluster[i].routing.fallback;

		if (row != NULL && row->status == PROXY_SOFT)
			row->status = PROXY_KEEP;
	}
}

static bool
manages_a_cluster(const struct proxysql *p)
{
	for (size_t i = 0; i < p->clusters; i++)
		if (p->cluster[i].managed)
			return true;
	return false;
}

static void
reconcile(struct proxysql *p, struct ctx *ctx, const struct config *config)
{
	bool observes = observes_only(ctx, config);
	bool writes = !observes && raft_is_certain(ctx);
	const struct proxy_plan *plan;

	if (observes)
		accept_writer_as_reader(p);
	plan = make_plans(p);
	if (writes && apply_plans(p, ctx, plan)) {
		read_servers(p);
		plan = make_plans(p);
	}
	/* A drain is not saved: it must not outlast a restart of ProxySQL. */
	if (writes && p->unsaved && p->drains == NULL) {
		admin_run(&p->admin, "SAVE MYSQL SERVERS TO DISK");
		p->unsaved = p->admin.err.code != ERR_NONE;
	}
	for (size_t i = 0; i < p->clusters; i++)
		conclude(p, &p->cluster[i], &plan[i], observes);
	if (writes && manages_a_cluster(p) && p->admin.err.code == ERR_NONE &&
	    proxy_disable_retries(&p->settings, &p->admin))
		act_log(ctx, LOG_NOTICE,
		    "Set mysql-query_retries_on_failure to 0, "
		    "so that a failover cannot apply a write twice");
}

void
proxysql_run_pass(struct proxysql *p, struct ctx *ctx)
{
	const struct config_shared *c = config_ref(ctx);

	p->control_version = board_version(ctx, BOARD_CONTROL);
	proxysql_read(p, ctx, c->config);
	if (state_is_current(ctx))
		reconcile(p, ctx, c->config);
	else
		for (size_t i = 0; i < p->clusters; i++)
			p->cluster[i].problem =
			    (struct proxy_problem){ STATE_NOT_CURRENT,
				    "Ask the leader" };
	publish(p, ctx, c->config);
	p->next_pass = mono_add(act_now(ctx),
	    p->admin.err.code == ERR_NONE || p->admin.err.code == ERR_DENIED ||
		    p->admin.connection != NULL
		? PASS_EVERY
		: RECONNECT_EVERY);
	p->was_leader = raft_is_certain(ctx);
	shared_unref(c);
}

/* ---- drains ---- */

/* Answers once the writer is idle, cannot be drained, or the time is over. */
static void
answer_drain(struct proxysql *p, struct ctx *ctx, struct drain *d)
{
	const struct routed_cluster *c = drained_cluster(p, d);
	struct arena *a = &p->admin.arena;
	const char *error = "";
	uint64_t used;

	if (c == NULL || !c->applied)
		error = c != NULL ? c->problem.text
				  : "the server is not its writer";
	else if ((used = admin_connections_used(
		      &p->admin, c->routing.writer_hostgroup)) == 0)
		error = p->admin.err.code != ERR_NONE ? p->admin.err.text : "";
	else if (act_now(ctx).us < d->ask.deadline.us)
		return;
	else
		error = arena_printf(a,
		    "ProxySQLDrainMilliseconds has passed, and %" PRIu64
		    " connections are still in use%s",
		    used, proxy_drain_advice(&p->settings, a));
	act_answer(ctx, d->ask, proxysql_drained,
	    .error = error[0] == '\0'
			 ? ""
			 : arena_printf(a, "ProxySQL %s was not drained: %s",
			       p->address, error));
	d->answered = true;
}

/* A node that has lost its leadership or is stopping runs no further pass. */
static void
restore_writer(struct proxysql *p, const struct drain *d)
{
	admin_run(
	    &p->admin, proxy_undrain_statement(&d->routing, &p->admin.arena));
	proxysql_load(p, NULL);
}

static void
advance_drains(struct proxysql *p, struct ctx *ctx)
{
	for (struct drain **at = &p->drains, *d; (d = *at) != NULL;) {
		bool over = act_now(ctx).us >= d->end.us;

		if (over)
			d->ask.deadline = d->end;
		if (!d->answered)
			answer_drain(p, ctx, d);
		if (!over) {
			at = &d->next;
			continue;
		}
		*at = d->next;
		proxysql_run_pass(p, ctx);
		if (drained_cluster(p, d) != NULL &&
		    !drained_cluster(p, d)->applied)
			restore_writer(p, d);
		mem_free(d);
	}
}

static void
on_drain(struct proxysql *p, struct ctx *ctx, const struct msg *m)
{
	const struct msg_proxysql_drain *request = as_proxysql_drain(m);
	struct drain *d = mem_alloc(sizeof *d);

	*d = (struct drain){ .next = p->drains,
		.ask = ask_of(m),
		.end = mono_add(m->deadline, DRAIN_HOLD),
		.routing.cluster = request->cluster };
	key_text((struct key){ request->host, request->port }, d->writer);
	p->drains = d;
	proxysql_run_pass(p, ctx);
	advance_drains(p, ctx);
}

static void
on_drain_end(struct proxysql *p, struct ctx *ctx, const struct msg *m)
{
	for (struct drain *d = p->drains; d != NULL; d = d->next)
		if (d->routing.cluster == as_proxysql_drain_end(m)->cluster)
			d->end = act_now(ctx);
	advance_drains(p, ctx);
}

/* ---- the actor ---- */

static void
on_tick(struct proxysql *p, struct ctx *ctx)
{
	uint64_t version = board_version(ctx, BOARD_CONTROL);
	mono_t soon = mono_add(act_now(ctx), AFTER_CHANGE);

	if (version != p->control_version && p->was_leader &&
	    p->admin.err.code == ERR_NONE && soon.us < p->next_pass.us)
		p->next_pass = soon;
	if (version > 0 && directory_is_loaded(ctx) &&
	    (act_now(ctx).us >= p->next_pass.us ||
		(!p->was_leader && raft_is_certain(ctx)) ||
		records_have_changed(p, ctx)))
		proxysql_run_pass(p, ctx);
	advance_drains(p, ctx);
	act_after(ctx, p->drains != NULL ? TICK_WHILE_DRAINING : TICK_EVERY,
	    proxysql_tick);
}

static void
handle(void *self, struct ctx *ctx, struct msg *m)
{
	switch (m->type) {
	case MSG_proxysql_tick: on_tick(self, ctx); break;
	case MSG_proxysql_drain: on_drain(self, ctx, m); break;
	case MSG_proxysql_drain_end: on_drain_end(self, ctx, m); break;
	case MSG_proxysql_adopt: proxysql_on_adopt(self, ctx, m); break;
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
	arena_init(&p->admin.arena);
	p->admin.read_only = app_of(ctx)->noop;
	publish(p, ctx, c->config);
	shared_unref(c);
	act_after(ctx, TICK_EVERY, proxysql_tick);
}

static void
fini(void *self, struct ctx *ctx)
{
	struct proxysql *p = self;

	(void)ctx;
	for (struct drain *d; (d = p->drains) != NULL;) {
		p->drains = d->next;
		if (p->admin.connection != NULL)
			restore_writer(p, d);
		mem_free(d);
	}
	for (struct fallback *f; (f = p->fallbacks) != NULL;) {
		p->fallbacks = f->next;
		mem_free(f);
	}
	mem_free(p->monitors.at);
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
