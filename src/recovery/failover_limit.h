/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The limit on automatic failovers of one cluster. A failover blocks the next
 * one for the whole period. With a limit above 1, the reconciler shortens that
 * block once the cluster has healed. Pure.
 */
#ifndef ORC_RECOVERY_FAILOVER_LIMIT_H
#define ORC_RECOVERY_FAILOVER_LIMIT_H

#include "control/record.h"

struct failover_limit {
	unsigned failovers; /* RecoveryPeriodMaxFailovers */
	dur_t period;	    /* RecoveryPeriodBlockSeconds */
};

/* Whether the recovery has replaced a primary of that cluster. */
bool recovery_replaced_primary(const struct control *c,
    const struct control_recovery *r,
    const struct control_cluster_record *cluster);

/*
 * When the limit allows another automatic failover; "now" if it does already.
 * The acknowledgement of a failover starts a new count.
 */
wall_t failover_limit_next(struct failover_limit limit, const struct control *c,
    const struct control_cluster_record *cluster, wall_t now);

#endif
