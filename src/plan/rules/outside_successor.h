/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A cutover that the store does not contain, because it is new or was restored
 * from an older backup. The successor then appears as another cluster, and the
 * retired primary as a read-only one that could be reopened or failed over.
 */
#ifndef ORC_PLAN_RULES_OUTSIDE_SUCCESSOR_H
#define ORC_PLAN_RULES_OUTSIDE_SUCCESSOR_H

#include "control/record.h"
#include "plan/plan.h"

/*
 * A server of another cluster that has replicated everything from
 * the recorded primary, if this store has only seen that one read-only.
 * Otherwise KEY_NONE. The key is in a.
 */
struct key find_outside_successor(const struct world *w,
    const struct control_cluster_record *r, struct arena *a);

#endif
