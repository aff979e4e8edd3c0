/* SPDX-License-Identifier: Apache-2.0 */
/* A writer of the Prometheus text format. */
#ifndef ORC_BASE_PROMETHEUS_H
#define ORC_BASE_PROMETHEUS_H

#include <stdint.h>

#include "base/buf.h"
#include "base/clock.h"

#define PROMETHEUS_TYPE "text/plain; version=0.0.4; charset=utf-8"

struct prom {
	struct buf *out;
	const char *family;
	struct buf labels; /* of the next sample */
};

enum { HISTOGRAM_BUCKETS = 14 };

struct histogram {
	uint64_t bucket[HISTOGRAM_BUCKETS]; /* not cumulative */
	uint64_t count;
	dur_t sum;
};

void histogram_add(struct histogram *h, dur_t value);

/* Begins a metric; "orchestrator_" is put before the name. */
void prom_gauge(struct prom *p, const char *name, const char *help);
void prom_counter(struct prom *p, const char *name, const char *help);
void prom_histogram(struct prom *p, const char *name, const char *help);

void prom_label(struct prom *p, const char *name, const char *value);
void prom_label_number(struct prom *p, const char *name, uint64_t value);
/* These write a sample with the labels given since the last one. */
void prom_value(struct prom *p, uint64_t value);
void prom_seconds(struct prom *p, dur_t value);
void prom_buckets(struct prom *p, const struct histogram *h);

void prom_fini(struct prom *p);

#endif
