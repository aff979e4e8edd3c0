/* SPDX-License-Identifier: Apache-2.0 */
/* See network_limits.h. */
#include "config.h"

#include "topology/network_limits.h"

/* A login with TLS takes about seven round trips. */
static const struct {
	int minimum_ms, round_trips;
} limits[] = {
	/* A connection attempt of the daemon. */
	[NET_LOGIN] = { 0, 14 },
	/* A new connection may replace a dropped one before the server counts
	   as silent. */
	[NET_REDIAL] = { 50, 10 },
	/* A step that only probes; it may wait for a running probe. */
	[NET_STEP_READ] = { 0, 3 },
	/* Any other step: probe, journal, login, statement and check. */
	[NET_STEP_CHANGE] = { 0, 20 },
	/* An operation reuses its last probe of an unchanged server. */
	[NET_FACTS_FRESH] = { 200, 4 },
	/* The wait for a replica that has no lag at all. */
	[NET_CATCH_UP] = { 0, 4 },
	/* A refused connection remains evidence; its repetition gets as long.
	 */
	[NET_RECHECK] = { 250, 3 },
	/* Another raft node probes a failed server, and the leader awaits that.
	 */
	[NET_VOTE_PROBE] = { 1000, 14 },
	[NET_VOTE] = { 1500, 18 },
	/* A reconnect check: one probe, the replica's login, and the whole
	   restart. */
	[NET_WITNESS_PROBE] = { 500, 6 },
	[NET_WITNESS_LOGIN] = { 0, 25 },
	[NET_WITNESS_RESTART] = { 1000, 40 },
	/* After a promotion, the primary comes to count its semi-sync replicas.
	 */
	[NET_VERIFY] = { 1000, 20 },
	/* The readiness checks before a switchover, with their test logins. */
	[NET_READINESS] = { 1000, 50 },
	/* A diagnostic query between two probes, which it must not delay. */
	[NET_SHORT_QUERY] = { 500, 6 },
	/* A query or probe that may need a login first. */
	[NET_QUERY] = { 1000, 16 },
	/* The log rotation that releases waiting commits, with its journal
	   entry. */
	[NET_FLUSH_LOGS] = { 700, 6 },
};

enum { RISE_DIVISOR = 4 };

bool
round_trip_is_long(dur_t round_trip)
{
	return round_trip.us >= ROUND_TRIP_MIN.us;
}

dur_t
network_limit_above(dur_t minimum, enum network_limit which, dur_t round_trip)
{
	dur_t scaled = DUR_US(round_trip.us * limits[which].round_trips);

	return round_trip_is_long(round_trip) && scaled.us > minimum.us
		   ? scaled
		   : minimum;
}

dur_t
network_limit(enum network_limit which, dur_t round_trip)
{
	return network_limit_above(
	    DUR_MS(limits[which].minimum_ms), which, round_trip);
}

dur_t
round_trip_update(dur_t estimate, dur_t latency)
{
	if (latency.us > ROUND_TRIP_MAX.us)
		latency = ROUND_TRIP_MAX;
	if (latency.us <= estimate.us)
		return latency;
	return DUR_US(estimate.us + (latency.us - estimate.us) / RISE_DIVISOR);
}

dur_t
round_trip_longest(const struct member *members, size_t count)
{
	dur_t longest = DUR_ZERO;

	for (size_t i = 0; i < count; i++)
		if (members[i].health.round_trip.us > longest.us)
			longest = members[i].health.round_trip;
	return longest;
}
