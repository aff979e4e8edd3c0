/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The part of a cluster status that metrics and the event log use. Unlike the
 * status, it borrows nothing from the probes. Pure.
 */
#ifndef ORC_STATUS_SUMMARY_H
#define ORC_STATUS_SUMMARY_H

#include "status/status.h"

/* A shorter change, as during a switchover, is not logged. */
#define STATUS_SETTLES DUR_S(2)

/* Notices are merged per cluster, and other conditions per server. */
struct merged_condition {
	enum concern what;
	enum severity severity;
	const char *server;  /* or "" */
	const char *message; /* of the first merged condition */
	unsigned count;
};

struct primary_times {
	const char *server;
	bool unreachable;
	wall_t last_seen;
	wall_t
	    failing_since; /* the first sign of a failure, if it has failed */
};

struct summary {
	uint64_t cluster; /* id of the record; 0: there is none */
	const char *alias;
	size_t servers;
	bool holds[DIMENSIONS];
	enum severity severity;
	struct merged_condition *condition; /* the most severe first */
	size_t conditions;
	bool probed;	      /* this process has probed the primary */
	bool checks_pending;  /* readiness checks can add conditions */
	bool changes_primary; /* it is unreachable, or a promotion runs */

	/* If neither is set, orchestrator cannot check the primary. */
	bool accepts_commits;
	const struct merged_condition *outage;
	/* What the end of the outage waits for. The code is static; or "". */
	const char *wait_code, *wait;
	struct primary_times primary;
	uint64_t epoch;
	/* Only if a failover has promoted the primary. */
	wall_t failover_began;
	struct primary_times predecessor;
};

struct summary summary_make(const struct status *s, struct arena *a);

#endif
