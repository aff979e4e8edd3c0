/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the recent probes of a primary have shown it to have committed. A
 * failover uses that to tell ordinary replication lag from a larger loss. Pure.
 */
#ifndef ORC_TOPOLOGY_COMMIT_SAMPLES_H
#define ORC_TOPOLOGY_COMMIT_SAMPLES_H

#include "topology/instance.h"

struct commit_sample {
	wall_t seen; /* the time of the probe */
	struct coord position;
	const char *gtids; /* of either flavor; "": none */
};

/* The samples are at least this fraction of their maximum age apart. */
enum { COMMIT_SAMPLES_PER_AGE = 10 };

/* Oldest first. Zeroed at first. */
struct commit_samples {
	struct commit_sample *at[COMMIT_SAMPLES_PER_AGE + 2];
	size_t n;
};

/* Takes a successful probe. Keeps only the newest sample older than "age". */
void commit_samples_add(struct commit_samples *samples,
    const struct instance *in, wall_t seen, dur_t age);
/*
 * A copy, in a, of the newest sample that precedes the probe at "seen" by more
 * than "age"; or NULL.
 */
const struct commit_sample *
commit_samples_old(const struct commit_samples *samples, wall_t seen, dur_t age,
    struct arena *a);
void commit_samples_clear(struct commit_samples *samples);

#endif
