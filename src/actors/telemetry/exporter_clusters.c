/* SPDX-License-Identifier: Apache-2.0 */
/* The metrics of clusters and servers; see exporter.h. */
#include "config.h"

#include <string.h>

#include "actors/failure.h"
#include "actors/routing/proxy_checks.h"
#include "actors/telemetry/exporter.h"
#include "analysis/note.h"
#include "base/mem.h"
#include "control/event.h"

/* One replication tree. A cluster has several while it has a former primary. */
struct tree {
	const struct cluster_snap *snap;
	const struct control_cluster_record *record; /* or NULL */
	const char *alias;
	bool stands_for_cluster; /* it has the primary, or there is no record */
};

struct fleet {
	const struct control *control;
	struct tree *tree;
	size_t n, capacity;
};

static void
add_tree(void *arg, const char *name, void *shared)
{
	const struct cluster_snap *snap = shared;
	struct fleet *f = arg;
	struct tree *t;

	(void)name;
	if (snap->n == 0)
		return;
	if (f->n == f->capacity) {
		f->capacity = 2 * f->capacity + 64;
		f->tree = mem_resize(f->tree, f->capacity, sizeof *f->tree);
	}
	t = &f->tree[f->n++];
	t->snap = shared_ref(snap);
	t->record = record_of(f->control, snap->members[0].in->key);
	t->alias = t->record != NULL
		       ? control_alias_override(f->control, t->record->name)
		       : NULL;
	if (t->alias == NULL)
		t->alias = failure_alias(f->control, snap);
	t->stands_for_cluster = t->record == NULL;
	for (size_t i = 0; !t->stands_for_cluster && i < snap->n; i++)
		t->stands_for_cluster =
		    key_eq(snap->members[i].in->key, t->record->primary);
	/* Otherwise a former primary would be labeled with its own name. */
	if (!t->stands_for_cluster && strcmp(t->alias, snap->name) == 0)
		t->alias = t->record->name;
}

static void
label_cluster(struct prom *p, const struct tree *t)
{
	if (t->record != NULL)
		prom_label_number(p, "cluster_id", t->record->id);
	else
		prom_label(p, "cluster_id", t->snap->name);
	prom_label(p, "alias", t->alias);
}

static void
label_server(struct prom *p, const struct tree *t, size_t i)
{
	char name[KEY_TEXT_MAX];

	label_cluster(p, t);
	prom_label(p, "server", key_text(t->snap->members[i].in->key, name));
}

static uint64_t
epoch_of(const struct control_cluster_record *r)
{
	return r->epoch;
}

static uint64_t
is_in_conflict(const struct control_cluster_record *r)
{
	return r->conflict || r->writers[0] != '\0';
}

static void
write_records(struct prom *p, const struct fleet *f,
    uint64_t (*value)(const struct control_cluster_record *r))
{
	for (const struct tree *t = f->tree; t < f->tree + f->n; t++) {
		if (t->record == NULL || !t->stands_for_cluster)
			continue;
		label_cluster(p, t);
		prom_value(p, value(t->record));
	}
}

static void
write_load_balancers(struct prom *p, struct ctx *ctx, const struct fleet *f)
{
	for (const struct tree *t = f->tree; t < f->tree + f->n; t++) {
		const struct proxy_checks_shared *s;

		if (t->record == NULL || !t->stands_for_cluster)
			continue;
		s = proxy_checks_ref(ctx, t->record->id);
		for (size_t i = 0; s != NULL && i < s->proxies; i++) {
			const struct checking_proxy *proxy = &s->proxy[i];
			bool haproxy = strcmp(proxy->kind, "HAProxy") == 0;

			prom_label(
			    p, "target", haproxy ? "haproxy" : "load-balancer");
			prom_label(p, "address",
			    haproxy ? proxy->address : proxy->name);
			label_cluster(p, t);
			prom_value(
			    p, proxy_is_in_sync(proxy, f->control, t->record));
		}
		shared_unref(s);
	}
}

static void
write_last_failovers(struct prom *p, const struct fleet *f)
{
	prom_gauge(p, "cluster_last_failover_time_seconds",
	    "When a failover last promoted a server, in Unix time; 0: never.");
	for (const struct tree *t = f->tree; t < f->tree + f->n; t++) {
		const struct control_cluster_tenure *tenure;
		struct control_iter it;
		int64_t last = 0;

		if (t->record == NULL || !t->stands_for_cluster)
			continue;
		record_tenures(f->control, t->record->id, &it);
		while ((tenure = control_next(&it)) != NULL)
			if (tenure->cause == CAUSE_FAILOVER)
				last = wall_seconds(tenure->began);
		label_cluster(p, t);
		prom_value(p, (uint64_t)last);
	}
}

static void
write_outages(struct prom *p, const struct fleet *f, wall_t now)
{
	prom_counter(p, "cluster_outage_seconds_total",
	    "Time without a writable primary in ended outages.");
	for (const struct tree *t = f->tree; t < f->tree + f->n; t++) {
		const struct control_incident *i;

		if (t->record == NULL || !t->stands_for_cluster)
			continue;
		i = incident_latest(f->control, t->record->id);
		label_cluster(p, t);
		/* A running outage counts as zero, because its end is stored
		 * late. */
		prom_seconds(p, i == NULL
				    ? DUR_ZERO
				    : DUR_US((int64_t)i->earlier_us +
					     incident_outage(i, i->began).us));
	}
	prom_gauge(p, "cluster_current_outage_seconds",
	    "Duration of a running outage so far.");
	for (const struct tree *t = f->tree; t < f->tree + f->n; t++) {
		const struct control_incident *i =
		    t->record != NULL
			? incident_latest(f->control, t->record->id)
			: NULL;

		if (i == NULL || i->ended.us != 0 || !t->stands_for_cluster)
			continue;
		label_cluster(p, t);
		prom_seconds(p, incident_outage(i, now));
	}
}

static void
write_former_primaries(struct prom *p, const struct fleet *f)
{
	prom_gauge(p, "former_primary_unfenced",
	    "1 for each former primary that is writable or unreachable.");
	for (const struct tree *t = f->tree; t < f->tree + f->n; t++)
		for (size_t i = 0; i < t->snap->n; i++) {
			const struct member *m = &t->snap->members[i];
			bool reachable = note_is_valid(&m->health);

			if ((reachable && m->in->read_only) ||
			    !record_has_role(
				f->control, m->in->key, ROLE_FORMER_PRIMARY))
				continue;
			label_server(p, t, i);
			prom_label(
			    p, "state", reachable ? "writable" : "unreachable");
			prom_value(p, 1);
		}
}

static void
write_analyses(struct prom *p, const struct fleet *f)
{
	prom_gauge(
	    p, "analysis", "1 for each server that has a failure analysis.");
	for (const struct tree *t = f->tree; t < f->tree + f->n; t++) {
		const struct analyses *all = &t->snap->analysis->all;

		for (size_t i = 0; i < all->n; i++) {
			if (all->at[i].code == ANALYSIS_NO_PROBLEM)
				continue;
			label_server(p, t, i);
			prom_label(p, "code", analysis_name(all->at[i].code));
			prom_value(p, 1);
		}
	}
}

/* A server's value, or a negative number if it has none. */
static int64_t
server_up(const struct member *m)
{
	return note_is_valid(&m->health);
}

static int64_t
server_read_only(const struct member *m)
{
	return server_up(m) ? m->in->read_only : -1;
}

static int64_t
server_lag(const struct member *m)
{
	return server_up(m) && m->in->lag_seconds.valid ? m->in->lag_seconds.v
							: -1;
}

static void
write_server_values(struct prom *p, const struct fleet *f,
    int64_t (*value)(const struct member *m))
{
	for (const struct tree *t = f->tree; t < f->tree + f->n; t++)
		for (size_t i = 0; i < t->snap->n; i++) {
			int64_t v = value(&t->snap->members[i]);

			if (v < 0)
				continue;
			label_server(p, t, i);
			prom_value(p, (uint64_t)v);
		}
}

static void
write_servers(struct prom *p, const struct fleet *f)
{
	prom_gauge(p, "server_up", "1 if the last probe succeeded.");
	write_server_values(p, f, server_up);
	prom_gauge(p, "server_read_only", "The value of read_only.");
	write_server_values(p, f, server_read_only);
	prom_gauge(p, "server_replication_lag_seconds", "Replication lag.");
	write_server_values(p, f, server_lag);
}

void
exporter_write_clusters(struct ctx *ctx, struct prom *p)
{
	const struct control_shared *control = control_shared_ref(ctx);
	const struct config_shared *config = config_ref(ctx);
	struct fleet f = { .control = control->control };

	f.capacity = 1;
	f.tree = mem_alloc(sizeof *f.tree);
	board_each(ctx, BOARD_CLUSTER, add_tree, &f);
	/* These continue routing_in_sync, which the caller has written last. */
	write_load_balancers(p, ctx, &f);
	prom_gauge(p, "cluster_epoch", "Increases with every promotion.");
	write_records(p, &f, epoch_of);
	prom_gauge(p, "cluster_conflict",
	    "1 if the cluster has more than one writable primary.");
	write_records(p, &f, is_in_conflict);
	write_last_failovers(p, &f);
	write_outages(p, &f, act_wall(ctx));
	write_former_primaries(p, &f);
	write_analyses(p, &f);
	if (config->config->prometheus_per_server_metrics)
		write_servers(p, &f);
	for (size_t i = 0; i < f.n; i++)
		shared_unref(f.tree[i].snap);
	mem_free(f.tree);
	shared_unref(config);
	shared_unref(control);
}
