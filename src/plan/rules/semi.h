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

#endif
