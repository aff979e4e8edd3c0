/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The timing of a failover under the failover delays. Pure.
 *
 * An outage starts when the first unanswered statement is sent, or when a
 * connection is refused. The server failed before that moment, so an outage is
 * never measured longer than it was.
 */
#ifndef ORC_ANALYSIS_OUTAGE_H
#define ORC_ANALYSIS_OUTAGE_H

#include "topology/cluster.h"

/*
 * The FailoverCrashDelayMilliseconds that setup writes for an asynchronous
 * cluster, as it did in 4.4. This value does not apply under lossless
 * semi-sync.
 */
enum { ASYNC_CRASH_DELAY_MS = 20000 };

struct outage_delay {
	dur_t length;
	const char *key; /* of the configuration */
};

/*
 * The delay for the kind of failure that the probes show, or for a crash if h
 * is NULL. The arguments are FailoverDelayMilliseconds and
 * FailoverCrashDelayMilliseconds.
 */
struct outage_delay
outage_delay(const struct health *h, unsigned silence_ms, int crash_ms);

/* Zero if the server is available. */
dur_t outage_length(const struct health *h, wall_t now);

/*
 * The time until the delay allows a failover; zero: it does. A server that has
 * answered since it failed has the whole delay left.
 */
dur_t outage_delay_left(const struct health *h, dur_t delay, wall_t now);

/* The length of an outage at which the reconnect check of the replicas starts.
 */
dur_t outage_check_after(dur_t delay);

/* The longest time between two statements to the primary; polls count too. */
dur_t outage_heartbeat_period(dur_t delay, dur_t poll, size_t clusters);

/* The mean time from a hang until the I/O threads of MySQL replicas have
 * stopped. */
dur_t outage_expected_for_hang(dur_t delay, dur_t period);

/* After how long an unanswered statement is a hang; at most "usual". */
dur_t outage_patience(const struct health *h, dur_t usual);

#endif
