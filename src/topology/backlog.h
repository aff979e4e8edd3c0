/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The backlog of a replica: the transactions in its relay log that it has not
 * applied yet. Successive probes show how fast it applies them. Pure.
 */
#ifndef ORC_TOPOLOGY_BACKLOG_H
#define ORC_TOPOLOGY_BACKLOG_H

#include "base/clock.h"
#include "topology/instance.h"

/* The number of parallel appliers in doc/first-cluster.md. */
enum { RECOMMENDED_APPLIERS = 16 };

/* All zeros while the SQL thread keeps up, or is stopped. */
struct backlog_trend {
	bool stalled; /* it completes no transaction; the other fields are 0 */
	uint64_t transactions; /* at the last probe */
	dur_t per_transaction; /* recently; 0: not measured yet */
	dur_t growing_for;     /* the backlog has grown for this long */
};

/* What backlog_measure() remembers between probes. It starts as zeros. */
struct backlog_meter {
	struct backlog_trend trend;
	wall_t progressed; /* the last probe that showed progress */
	uint64_t executed; /* transactions, at that probe */
	/* The recent past, in which the replica had a backlog throughout. */
	dur_t window;
	uint64_t applied_in_window;
	/* The last comparison of the backlog's size. */
	wall_t compared;
	uint64_t compared_transactions;
};

/* Without GTIDs, this is estimated from the size of the relay log. */
uint64_t backlog_count(const struct instance *in);
/* The average size of those transactions, or less; at most 1 GB. */
int64_t backlog_transaction_bytes(const struct instance *in);

/* Takes a successful probe. A replica that keeps up costs no GTID parsing. */
void backlog_measure(
    struct backlog_meter *meter, const struct instance *in, wall_t probed);

/* The time to apply so many transactions at the present speed. */
dur_t backlog_time(struct backlog_trend trend, uint64_t transactions);

#endif
