/* SPDX-License-Identifier: Apache-2.0 */
/* See outage.h. */
#include "config.h"

#include "analysis/outage.h"

/* For the answer of a server that resumes just before the end of the delay. */
#define ANSWER_MARGIN DUR_MS(100)
/*
 * The I/O thread of MySQL cannot be stopped during its connection attempt,
 * which takes a second. Most of that second falls within the delay, and the
 * attempt is still open for a primary that resumes before the delay is over.
 */
#define CHECK_AHEAD DUR_MS(700)
#define CONNECTION_ATTEMPT DUR_S(1)
#define CHECK_EARLIEST DUR_MS(150)
#define PERIOD_SHORTEST DUR_MS(50)
#define PERIOD_SHORT DUR_MS(250)
#define PERIOD_LONG DUR_MS(500)
/* Between those limits, a node sends at most 500 heartbeats per second. */
#define PERIOD_PER_CLUSTER DUR_MS(2)
#define FREQUENT_POLL DUR_S(1)
#define LONG_DELAY DUR_S(1)

struct outage_delay
outage_delay(const struct health *h, unsigned silence_ms, int crash_ms)
{
	struct outage_delay silence = { DUR_MS(silence_ms),
		"FailoverDelayMilliseconds" };
	struct outage_delay crash = { DUR_MS(crash_ms),
		"FailoverCrashDelayMilliseconds" };

	if (crash_ms < 0)
		return silence;
	if (h == NULL || (h->failures > 0 && h->dial_failure == DIAL_REFUSED))
		return crash;
	if (h->failures == 0 || h->dial_failure == DIAL_NO_ROUTE ||
	    (h->error_code == ERR_TIMEOUT && !h->refused))
		return silence;
	/*
	 * The connection has broken, and the next attempt will show why. Or the
	 * server has crashed, and is slow to answer while it starts.
	 */
	return crash.length.us > silence.length.us ? crash : silence;
}

dur_t
outage_length(const struct health *h, wall_t now)
{
	if (h->unavailable_since.us == 0 || now.us < h->unavailable_since.us)
		return DUR_ZERO;
	return wall_sub(now, h->unavailable_since);
}

dur_t
outage_delay_left(const struct health *h, dur_t delay, wall_t now)
{
	int64_t left = delay.us + ANSWER_MARGIN.us - outage_length(h, now).us;

	if (delay.us == 0 || left < 0)
		return DUR_ZERO;
	return DUR_US(left);
}

dur_t
outage_check_after(dur_t delay)
{
	int64_t us = delay.us - CHECK_AHEAD.us;

	return us > CHECK_EARLIEST.us ? DUR_US(us) : CHECK_EARLIEST;
}

dur_t
outage_heartbeat_period(dur_t delay, dur_t poll, size_t clusters)
{
	dur_t period = { PERIOD_PER_CLUSTER.us * (int64_t)clusters };
	dur_t longest =
	    poll.us <= FREQUENT_POLL.us ? PERIOD_LONG : PERIOD_SHORT;

	if (delay.us >= LONG_DELAY.us)
		return PERIOD_LONG;
	if (period.us < PERIOD_SHORTEST.us)
		return PERIOD_SHORTEST;
	return period.us < longest.us ? period : longest;
}

dur_t
outage_expected_for_hang(dur_t delay, dur_t period)
{
	return DUR_US(period.us / 2 + outage_check_after(delay).us +
		      CONNECTION_ATTEMPT.us);
}

dur_t
outage_patience(const struct health *h, dur_t usual)
{
	return h->failover_delay.us != 0 && h->failover_delay.us < usual.us
		   ? h->failover_delay
		   : usual;
}
