/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Semi-sync replicas that were forgotten while they were unreachable. A source
 * keeps the dump thread of a lost host for many minutes, and a failover must
 * assume that this replica has acknowledged. ops/servers/forget.c stores the
 * row, and reconcile/reconcile_forgotten.c ends the thread.
 *
 * The table "forgotten_server" has every server that an operator has forgotten:
 * in a group of nodes, so that none brings it back, and a former primary, so
 * that it is fenced if it returns.
 */
#ifndef ORC_CONTROL_FORGOTTEN_H
#define ORC_CONTROL_FORGOTTEN_H

#include "control/record.h"

/* A row of "forgotten_server" is in effect for this long. */
#define FORGOTTEN_KEPT DUR_S(30 * 24 * 3600)

struct change;

/* NULL if there is no row, or no control state. */
const struct control_forgotten_replica *
forgotten_replica(const struct control *c, struct key key);
/*
 * Whether the replica had another source, and was forgotten before "primary"
 * was promoted. A dump thread for it on that primary is left from an earlier
 * tenure.
 */
bool forgotten_before_promotion(
    const struct control *c, struct key replica, struct key primary);
/* Removes the rows of a cluster record that ends. */
void forgotten_drop_all(struct change *ch, uint64_t cluster);

/* NULL unless the server is a forgotten former primary of an existing cluster.
 */
const struct control_forgotten_server *
forgotten_former_primary(const struct control *c, struct key key);

/* Whether the server of that entry of DiscoverySeeds was forgotten. */
bool seed_is_forgotten(const struct control *c, struct key seed);

#endif
