/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the outages of one cluster in its successive summaries. Every node
 * watches, so that a new leader knows when a running outage began. The leader
 * stores each as an incident. Pure.
 */
#ifndef ORC_STATUS_INCIDENT_H
#define ORC_STATUS_INCIDENT_H

#include "status/summary.h"

struct incident_watch {
	uint64_t epoch;		/* of the last summary; 0: there was none */
	wall_t last_healthy;	/* probe of a writable primary */
	wall_t redundant_since; /* unset: the cluster is not redundant */
	/* The outage that this node has seen; "detected" is unset if none. */
	struct control_incident seen;
	bool failed_over; /* in that outage */
	bool is_stored;	  /* that outage, though perhaps not its end */
	/* The primary's start, if that outage began before this process did. */
	wall_t restarted;
	/* When that outage began to wait for a leader; unset: it did not. */
	wall_t leaderless;
	struct arena arena; /* of its texts */
};

void
incident_observe(struct incident_watch *w, const struct summary *s, wall_t now);

/*
 * Adds the next version of the cluster's incident, if one is due. "out" is NULL
 * on a follower. Returns true if nothing becomes due without a new summary.
 */
bool incident_write(struct incident_watch *w, const struct summary *s,
    const struct control *stored, wall_t now, struct event_batch *out);

void incident_watch_fini(struct incident_watch *w);

#endif
