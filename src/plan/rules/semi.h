/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which replicas of a source should acknowledge (semi-sync): an order.  Pure.
 *
 * From: inst/instance_topology_dao.go, Percona fork.
 */
#ifndef ORC_PLAN_RULES_SEMI_H
#define ORC_PLAN_RULES_SEMI_H

#include "plan/plan.h"

/*
 * How many replicas of its source that have a semi-sync priority and replicate
 * go before this one: by priority, promotion rule, and name.
 */
int64_t semi_place(const struct world *w, const struct instance *in);

/* Whether what it applies waits for more semi-sync replicas than it has. */
bool semi_blocks_applier(const struct instance *in);

/* Whether it acknowledges, or would be made to. The replica plugin is enough. */
bool semi_is_replica(const struct instance *in);

/*
 * The latest semi-sync tenure of the cluster, if it was followed only by
 * primaries that lack the plugin, including this one. Otherwise NULL.
 */
const struct control_cluster_tenure *
semi_lost_tenure(const struct world *w, const struct instance *primary);

/*
 * A semi-sync replica that waits for its next attempt to connect, if the primary
 * has fewer than "acks" connected ones. Otherwise NULL.
 */
const struct member *semi_awaited_replica(const struct world *w,
    struct key primary, uint64_t acks);

/* The statements that install the missing semi-sync plugins. */
const char *semi_install_sql(const struct instance *in, struct arena *a);
/*
 * The same, followed by those that reconnect the replicas and restore the
 * settings of the tenure; "" if there are too few replicas for those settings.
 */
const char *semi_restore_sql(const struct instance *in,
    const struct control_cluster_tenure *t, struct arena *a);

#endif
