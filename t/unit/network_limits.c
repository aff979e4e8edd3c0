/* SPDX-License-Identifier: Apache-2.0 */
/* Time limits follow the distance, but not a single slow probe. */
#include "config.h"

#include "tap.h"
#include "topology/network_limits.h"

static dur_t estimate;

static int64_t
vote_limit_after(int probes, dur_t latency)
{
	for (int i = 0; i < probes; i++)
		estimate = round_trip_update(estimate, latency);
	return network_limit(NET_VOTE_PROBE, estimate).us;
}

int
main(void)
{
	ok(vote_limit_after(20, DUR_MS(1)) == DUR_S(1).us,
	    "a local server gets the minimum");
	ok(network_limit(NET_WITNESS_LOGIN, estimate).us == 0,
	    "and no added wait");
	ok(vote_limit_after(1, DUR_S(9)) == DUR_S(1).us,
	    "one slow probe does not extend a vote");
	ok(vote_limit_after(10, DUR_MS(150)) > DUR_S(2).us,
	    "a distant server gets time for a login");
	ok(vote_limit_after(99, DUR_S(9)) < DUR_S(4).us,
	    "an overloaded server does not get much more");
	ok(vote_limit_after(1, DUR_MS(1)) == DUR_S(1).us,
	    "one fast probe restores the minimum");
	return tap_done();
}
