/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Planned work: an evacuation, a restart, or a requested rebuild. The status
 * names it, and webhooks with Summary omit the conditions that it causes. Pure.
 */
#ifndef ORC_STATUS_PLANNED_WORK_H
#define ORC_STATUS_PLANNED_WORK_H

#include "status/status.h"

/* Adds the condition planned-work. Needs the conditions of the failover. */
void planned_work_check(struct status *s);
/* Whether the condition is a usual effect of the cluster's planned work. */
bool
planned_work_explains(const struct status *s, const struct forecast_concern *c);
/* Whether the server is evacuated, or is the present one of such a job. */
bool planned_work_covers(const struct control *c, struct key server);
/* Whether planned work may have stopped the node with this raft address. */
bool planned_work_covers_node(const struct control *c, const char *address);

#endif
