/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Time limits that span several network round trips. Each has a minimum, which
 * applies on a local network, and grows with the round trip that probes
 * measure.
 *
 * The table in network_limits.c and the fixed limits below are all limits under
 * two seconds that span the network. The limit of a plan's step is a minimum,
 * which NET_STEP_READ or NET_STEP_CHANGE raises.
 */
#ifndef ORC_TOPOLOGY_NETWORK_LIMITS_H
#define ORC_TOPOLOGY_NETWORK_LIMITS_H

#include "topology/cluster.h"

/* A shorter probe mostly measures the server, and a longer one its overload. */
#define ROUND_TRIP_MIN DUR_MS(10)
#define ROUND_TRIP_MAX DUR_MS(250)

/*
 * All raft nodes must use the same times, so these are fixed. A follower
 * answers routing checks for three heartbeats after the last one.
 */
#define NET_RAFT_HEARTBEAT DUR_MS(200)
#define NET_RAFT_ELECTION DUR_MS(1000)
#define NET_RAFT_CURRENT_FOR DUR_MS(700)

/*
 * For one statement or probe on an open connection. A login that takes longer
 * continues, and serves the next request.
 */
#define NET_STATEMENT DUR_S(1)

enum network_limit {
	NET_LOGIN,
	NET_REDIAL,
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
	NET_READINESS,
	NET_SHORT_QUERY,
	NET_QUERY,
	NET_FLUSH_LOGS,
};

/* Whether a server at this distance is worth saving round trips for. */
bool round_trip_is_long(dur_t round_trip);

dur_t network_limit(enum network_limit which, dur_t round_trip);

/* The same, for a limit whose minimum the caller chooses. */
dur_t
network_limit_above(dur_t minimum, enum network_limit which, dur_t round_trip);

/* The estimate after a successful probe. It falls at once, and rises slowly. */
dur_t round_trip_update(dur_t estimate, dur_t latency);

/* The longest estimate also stands for the distance between these servers. */
dur_t round_trip_longest(const struct member *members, size_t count);

#endif
