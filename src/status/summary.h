/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The part of a cluster status that metrics and the event log use. Unlike the
 * status, it borrows nothing from the probes. Pure.
 */
#ifndef ORC_STATUS_SUMMARY_H
#define ORC_STATUS_SUMMARY_H

#include "status/status.h"

/* Notices are merged per cluster, and other conditions per server. */
struct merged_condition {
	enum concern what;
	enum severity severity;
	const char *server;  /* or "" */
	const char *message; /* of the first merged condition */
	unsigned count;
};

struct summary {
	uint64_t cluster; /* id of the record; 0: there is none */
	const char *alias;
	size_t servers;
	bool holds[DIMENSIONS];
	enum severity severity;
	struct merged_condition *condition; /* the most severe first */
	size_t conditions;
};

struct summary summary_make(const struct status *s, struct arena *a);

#endif
