/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Takes the hostgroups of a cluster over from ProxySQL's monitor. The monitor
 * is removed and the rows are corrected in a single LOAD, so that the runtime
 * table never has another writer.
 */
#include "config.h"

#include "actors/consensus/consensus.h"
#include "actors/consensus/current.h"
#include "actors/routing/proxysql_state.h"

struct adoption {
	struct proxysql *p;
	const struct routed_cluster *cluster;
	bool dry_run;
	struct buf report; /* one line for each change or warning */
	struct err err;
};

/* A monitor usually has the same row in its configured and runtime tables. */
static bool
is_repeated(const struct proxy_monitors *all, const struct proxy_monitor *m)
{
	for (const struct proxy_monitor *k = all->at; k < m; k++)
		if (k->table == m->table && k->hostgroup[0] == m->hostgroup[0])
			return true;
	return false;
}

static void
remove_monitors(struct adoption *d)
{
	struct proxysql *p = d->p;

	for (size_t i = 0; i < p->monitors.n; i++) {
		const struct proxy_monitor *m = &p->monitors.at[i];

		if (!monitor_competes(m, &d->cluster->routing) ||
		    is_repeated(&p->monitors, m))
			continue;
		buf_printf(&d->report,
		    "  Remove hostgroups %u and %u from %s\n", m->hostgroup[0],
		    m->hostgroup[1], m->table->name);
		if (!d->dry_run)
			admin_run(&p->admin,
			    arena_printf(&p->admin.arena,
				"DELETE FROM %s WHERE writer_hostgroup = %u",
				m->table->name, m->hostgroup[0]));
	}
}

static void
add_warnings(struct adoption *d, const struct config *config)
{
	const struct proxy_routing *routing = &d->cluster->routing;
	struct proxysql *p = d->p;
	char name[KEY_TEXT_MAX];

	for (size_t i = 0; i < p->configured.n; i++) {
		const struct proxy_row *row = &p->configured.at[i];

		if (row->hostgroup == routing->reader_hostgroup &&
		    row->status == PROXY_ONLINE &&
		    proxy_find_row(routing->wanted, row) == NULL)
			buf_printf(&d->report,
			    "  Warning: %s is in hostgroup %u, but is not a "
			    "member of the "
			    "cluster. orchestrator does not manage that row\n",
			    key_text(row->key, name), row->hostgroup);
	}
	for (size_t i = 0; i < PROXY_VARIABLES; i++) {
		const char *text = proxy_setting_warning(
		    &p->settings, i, config, &p->admin.arena);

		if (text != NULL)
			buf_printf(&d->report, "  Warning: %s\n", text);
	}
}

/* Clients use the hostgroups in the roles that the monitor has given them. */
static const char *
role_mismatch(const struct adoption *d)
{
	const struct proxy_routing *routing = &d->cluster->routing;

	for (size_t i = 0; i < d->p->monitors.n; i++) {
		const struct proxy_monitor *m = &d->p->monitors.at[i];

		if (monitor_competes(m, routing) &&
		    routing->reader_hostgroup == PROXYSQL_NO_HOSTGROUP)
			return arena_printf(&d->p->admin.arena,
			    "%s has the reader hostgroup %u, but ProxySQLHostgroups has none. "
			    "Add it, and reload the configuration",
			    m->table->name, m->hostgroup[1]);
		if (monitor_competes(m, routing) &&
		    (m->hostgroup[0] != routing->writer_hostgroup ||
			m->hostgroup[1] != routing->reader_hostgroup))
			return arena_printf(&d->p->admin.arena,
			    "%s has the writer hostgroup %u and the reader hostgroup %u, but "
			    "ProxySQLHostgroups has %u,%u. Correct that key, and reload the configuration",
			    m->table->name, m->hostgroup[0], m->hostgroup[1],
			    routing->writer_hostgroup,
			    routing->reader_hostgroup);
	}
	return NULL;
}

/* Why the adoption must not begin; "" if it may. */
static const char *
refusal(const struct adoption *d, struct ctx *ctx, const struct config *config)
{
	if (d->p->admin.err.code != ERR_NONE)
		return d->p->admin.err.text;
	if (!state_is_current(ctx))
		return STATE_NOT_CURRENT;
	if (d->cluster == NULL)
		return "ProxySQLHostgroups has no entry for this cluster. "
		       "Check the spelling of its alias there";
	if (d->cluster->recovering || key_is_none(d->cluster->writer))
		return "a failover or switchover is running. Try again when it has ended";
	if (role_mismatch(d) != NULL)
		return role_mismatch(d);
	if (d->dry_run)
		return "";
	if (config->proxysql_observe_only || app_of(ctx)->noop)
		return "orchestrator only observes ProxySQL";
	return raft_is_certain(ctx) ? "" : "this node is not the leader";
}

static void
adopt(struct adoption *d, const struct config *config)
{
	struct proxysql *p = d->p;
	struct proxy_plan plan = proxy_plan(
	    &d->cluster->routing, p->configured, p->runtime, &p->admin.arena);

	if (plan.obstacle.text[0] != '\0') {
		err_set(&d->err, ERR_INVALID, "%s",
		    proxy_problem_text(plan.obstacle, &p->admin.arena));
		return;
	}
	/* The monitor stays in charge if one of these fails. */
	for (size_t i = 0; !d->dry_run && i < plan.statements; i++)
		admin_run(&p->admin, plan.statement[i]);
	remove_monitors(d);
	if (plan.statements > 0)
		buf_str(&d->report, "  Update mysql_servers to the current "
				    "writer and readers\n");
	for (size_t i = 0; i < plan.differences; i++)
		buf_printf(&d->report, "  Correct: %s\n", plan.difference[i]);
	if (d->report.len == 0)
		buf_str(&d->report, "  Routing needs no change\n");
	add_warnings(d, config);
	if (d->dry_run)
		return;
	proxysql_load(p, &d->cluster->routing);
	admin_run(&p->admin, "SAVE MYSQL SERVERS TO DISK");
	d->err = p->admin.err;
}

void
proxysql_on_adopt(struct proxysql *p, struct ctx *ctx, const struct msg *m)
{
	const struct msg_proxysql_adopt *request = as_proxysql_adopt(m);
	const struct config_shared *c = config_ref(ctx);
	struct adoption d = {
		.p = p, .dry_run = request->dry_run, .err = ERR_INIT
	};
	const char *why;

	p->next_settings = p->next_monitors = (mono_t){ 0 };
	proxysql_read(p, ctx, c->config);
	for (size_t i = 0; i < p->clusters; i++)
		if (p->cluster[i].routing.cluster == request->cluster)
			d.cluster = &p->cluster[i];
	why = refusal(&d, ctx, c->config);
	if (why[0] != '\0')
		err_set(&d.err, ERR_INVALID, "%s", why);
	else
		adopt(&d, c->config);
	shared_unref(c);
	if (!d.dry_run && d.err.code == ERR_NONE)
		act_log(ctx, LOG_NOTICE, "Adopted the hostgroups of cluster %s",
		    d.cluster->alias);
	p->next_monitors = (mono_t){ 0 };
	proxysql_run_pass(p, ctx);
	act_answer(ctx, ask_of(m), proxysql_adopted, .code = d.err.code,
	    .error = d.err.text, .report = buf_text(&d.report));
	buf_fini(&d.report);
}
