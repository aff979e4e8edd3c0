/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A source that only orchestrator cannot reach. Once a replica has connected to
 * it or received from it during the outage, only a failed connection attempt
 * shows that it has failed. A stop or a restart of replication does not. Pure.
 */
#ifndef ORC_ANALYSIS_PARTITION_H
#define ORC_ANALYSIS_PARTITION_H

#include "topology/instance.h"

/* The evidence of one outage. */
struct partition {
	wall_t last_seen; /* of the source; identifies the outage */
	wall_t began;
	/* Of the previous update; the maximum until it is known. */
	uint64_t connected, received;
	wall_t advanced; /* the probe that last showed new events */
	bool proven;
	bool sending;		 /* the source still sends events */
	wall_t connect_deadline; /* unset: no attempt is awaited */
};

/* The reachable replicas of the source. */
struct partition_replicas {
	uint32_t connected, connecting, failed;
	uint64_t received; /* sum of the positions of the connected ones */
	wall_t probed;	   /* the latest probe of a connected one */
	bool outdated; /* a connected one was not probed during the outage */
};

struct partition partition_begin(wall_t last_seen, wall_t began);
void partition_count(struct partition_replicas *all, const struct partition *p,
    const struct instance *replica, wall_t probed);
/* Updates the evidence. Call it again at p->connect_deadline. */
void partition_update(
    struct partition *p, const struct partition_replicas *all, wall_t now);

#endif
