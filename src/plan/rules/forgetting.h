/* SPDX-License-Identifier: Apache-2.0 */
/* What "forget" would give up, and how a forgotten former primary is
 * recognized. */
#ifndef ORC_PLAN_RULES_FORGETTING_H
#define ORC_PLAN_RULES_FORGETTING_H

#include "control/record.h"
#include "plan/plan.h"
#include "topology/position/compare.h"

/*
 * The transactions that are known to be acknowledged, and that only the member
 * m could give to its cluster. The count is 0 if there are none, or if the
 * servers have no GTIDs. w has all members of the record.
 */
struct history_gap
forgetting_loss(const struct world *w, const struct control_cluster_record *r,
    const struct member *m, struct arena *a);

/*
 * Whether "root", a topology root without a record, is a former primary that
 * has returned after it was forgotten. "members" is its topology.
 */
bool forgetting_has_returned(const struct control *c, const struct member *root,
    const struct member *members, size_t n, struct arena *a);

#endif
