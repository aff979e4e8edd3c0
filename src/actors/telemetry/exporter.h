/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The text of /metrics. The metrics actor writes the part about this node, and
 * the HTTP thread the part that grows with the fleet.
 */
#ifndef ORC_ACTORS_TELEMETRY_EXPORTER_H
#define ORC_ACTORS_TELEMETRY_EXPORTER_H

#include "actors/app.h"
#include "base/prometheus.h"
#include "control/recovery_kind.h"

struct report;

struct exporter {
	struct histogram probes, store_writes;
	uint64_t probe_failures, store_failures;
	uint64_t recoveries_started[RECOVERY_KINDS];
	struct histogram recoveries[RECOVERY_KINDS][2]; /* succeeded, failed */
};

void exporter_write_node(struct exporter *e, struct ctx *ctx, struct buf *out);
void exporter_write_fleet(struct ctx *ctx, const struct report *const *report,
    size_t n, struct buf *out);

/* ---- for exporter.c ---- */

void exporter_write_clusters(struct ctx *ctx, struct prom *p);
void exporter_write_status(
    struct prom *p, const struct report *const *report, size_t n);

#endif
