/* SPDX-License-Identifier: Apache-2.0 */
/* The text of /metrics. The metrics actor owns the state. */
#ifndef ORC_ACTORS_TELEMETRY_EXPORTER_H
#define ORC_ACTORS_TELEMETRY_EXPORTER_H

#include "actors/app.h"
#include "base/prometheus.h"
#include "control/recovery_kind.h"

struct alias_cache;
struct readiness;

struct exporter {
	struct histogram probes, store_writes;
	uint64_t probe_failures, store_failures;
	uint64_t recoveries_started[RECOVERY_KINDS];
	struct histogram recoveries[RECOVERY_KINDS][2]; /* succeeded, failed */
	struct readiness *readiness; /* hash table by cluster_id */
	struct alias_cache *aliases; /* as of the last scrape */
};

void exporter_write(struct exporter *e, struct ctx *ctx, struct buf *out);

/* ---- exporter_clusters.c ---- */

void
exporter_write_clusters(struct exporter *e, struct ctx *ctx, struct prom *p);

/* ---- metrics_readiness.c ---- */

struct control;

/*
 * The metrics of the cluster status. It plans a whole failover, which takes too
 * long for all clusters of a large fleet in one scrape. A scrape evaluates
 * some, and schedules the rest with metrics_tick for the next scrape.
 */
void readiness_write(struct exporter *e, struct ctx *ctx,
    const struct control *control, struct prom *p);
void readiness_continue(struct exporter *e, struct ctx *ctx);
void readiness_free(struct exporter *e);

#endif
