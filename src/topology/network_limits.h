/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Time limits that span several network round trips. Each has a minimum, which
 * applies on a local network, and grows with the round trip that probes
 * measure.
 *
 * Limits for one statement on an open connection, and those of raft, are fixed:
 * they are at least twice ROUND_TRIP_MAX.
 */
#ifndef ORC_TOPOLOGY_NETWORK_LIMITS_H
#define ORC_TOPOLOGY_NETWORK_LIMITS_H

#include "topology/cluster.h"

/* A shorter probe mostly measures the server, and a longer one its overload. */
#define ROUND_TRIP_MIN DUR_MS(10)
#define ROUND_TRIP_MAX DUR_MS(250)

enum network_limit {
	NET_LOGIN,
	NET_STEP_READ,
	NET_STEP_CHANGE,
	NET_FACTS_FRESH,
	NET_CATCH_UP,
	NET_RECHECK,
	NET_VOTE_PROBE,
	NET_VOTE,
	NET_WITNESS_PROBE,
	NET_WITNESS_LOGIN,
	NET_WITNESS_RESTART,
	NET_VERIFY,
};

dur_t network_limit(enum network_limit which, dur_t round_trip);

/* The same, for a limit whose minimum the caller chooses. */
dur_t
network_limit_above(dur_t minimum, enum network_limit which, dur_t round_trip);

/* The estimate after a successful probe. It falls at once, and rises slowly. */
dur_t round_trip_update(dur_t estimate, dur_t latency);

/* The longest estimate also stands for the distance between these servers. */
dur_t round_trip_longest(const struct member *members, size_t count);

#endif
