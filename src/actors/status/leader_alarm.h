/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Notices that this node has no leader. No event can be logged then, so the
 * node makes the beginning and the end of the condition "no-leader" itself.
 */
#ifndef ORC_ACTORS_STATUS_LEADER_ALARM_H
#define ORC_ACTORS_STATUS_LEADER_ALARM_H

#include "actors/app.h"
#include "status/notification.h"

struct leader_alarm {
	bool raised;
	struct notification
	    notification;    /* about the last change of "raised" */
	bool has_had_leader; /* in this process */
	bool was_healthy;    /* at the last update */
	mono_t leaderless_since;
	char *marker;	 /* path of a file; NULL without RaftDataDir */
	bool remembered; /* that file exists */
	struct arena arena;
};

/* The alarm is raised already if the last process has left it remembered. */
void leader_alarm_init(struct leader_alarm *a, struct ctx *ctx);
void leader_alarm_fini(struct leader_alarm *a);
void leader_alarm_update(struct leader_alarm *a, struct ctx *ctx);
/* Stores whether a webhook awaits the end of the alarm, for the next process.
 */
void
leader_alarm_remember(struct leader_alarm *a, struct ctx *ctx, bool awaited);

#endif
