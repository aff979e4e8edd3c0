/* SPDX-License-Identifier: Apache-2.0 */
/* The metrics of the published cluster status; see exporter.h. */
#include "config.h"

#include "actors/status/report.h"
#include "actors/telemetry/exporter.h"

static void
label_cluster(struct prom *p, const struct report *r)
{
	prom_label(p, "cluster_id", r->label);
	prom_label(p, "alias", r->summary.alias);
}

static unsigned
count_durability_warnings(const struct summary *s)
{
	unsigned count = 0;

	for (size_t i = 0; i < s->conditions; i++)
		if (concern_breaks_promise(s->condition[i].what))
			count += s->condition[i].count;
	return count;
}

static void
write_conditions(struct prom *p, const struct report *r)
{
	for (size_t i = 0; i < r->summary.conditions; i++) {
		const struct merged_condition *c = &r->summary.condition[i];

		label_cluster(p, r);
		prom_label(p, "code", concern_name(c->what));
		prom_label(p, "dimension",
		    dimension_name(concern_row(c->what)->dimension));
		prom_label(p, "severity", severity_name(c->severity));
		if (c->server[0] != '\0')
			prom_label(p, "server", c->server);
		prom_value(p, c->count);
	}
}

void
exporter_write_status(
    struct prom *p, const struct report *const *report, size_t n)
{
	static const char *const gauges[DIMENSIONS][2] = {
		{ "cluster_writable", "1 if the primary accepts commits." },
		{ "cluster_durable",
		    "1 if commits are as durable as configured." },
		{ "cluster_redundant",
		    "1 if the cluster has replicas, and all of them replicate." },
		{ "cluster_failover_ready",
		    "1 if the cluster would fail over automatically." },
	};

	for (int d = 0; d < DIMENSIONS; d++) {
		prom_gauge(p, gauges[d][0], gauges[d][1]);
		for (size_t i = 0; i < n; i++) {
			label_cluster(p, report[i]);
			prom_value(p, report[i]->summary.holds[d]);
		}
	}
	prom_gauge(p, "cluster_durability_warnings",
	    "Conditions under which a failover can lose acknowledged writes.");
	for (size_t i = 0; i < n; i++) {
		label_cluster(p, report[i]);
		prom_value(p, count_durability_warnings(&report[i]->summary));
	}
	prom_gauge(
	    p, "cluster_condition", "The conditions of the cluster status.");
	for (size_t i = 0; i < n; i++)
		write_conditions(p, report[i]);
}
