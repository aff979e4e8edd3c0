/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The effective configuration of a cluster: the global one with the cluster's
 * overrides (config/policy.h). Whatever reads a POLICY key of config.def gets
 * the configuration here. The field "config" of struct failure and of struct
 * world_board already is that of their cluster.
 */
#ifndef ORC_ACTORS_CLUSTER_CONFIG_H
#define ORC_ACTORS_CLUSTER_CONFIG_H

#include "actors/discovery/cluster.h"

/*
 * For the cluster that the server is a member of: by its record, else as
 * observed. An unknown server counts as the primary of a cluster of its own.
 * A counted reference, like config_ref().
 */
const struct config_shared *
cluster_config_ref(struct ctx *ctx, struct key server);

/* The same for an observed cluster, whose snapshot need not be published yet.
 */
const struct config_shared *
cluster_config_of_snap(struct ctx *ctx, const struct cluster_snap *snap);

#endif
