/* SPDX-License-Identifier: Apache-2.0 */
/* Comparisons of a member with the primary. Pure. */
#ifndef ORC_AUTHORITY_MEMBER_AHEAD_H
#define ORC_AUTHORITY_MEMBER_AHEAD_H

#include "control/record.h"
#include "plan/plan.h"
#include "topology/position/history.h"

/* For messages: the GTIDs that m has and the primary lacks. */
const char *member_surplus(
    const struct member *m, const struct member *primary, struct arena *a);

/* Whether "in" has committed transactions of its own that the primary lacks. */
bool member_has_own_writes(
    const struct instance *in, const struct instance *primary, struct arena *a);

/*
 * The primary, or if that has failed, the replica that has committed more of
 * its transactions than its last probe shows.
 */
const struct member *most_advanced_below(
    const struct world *w, const struct member *primary, struct arena *a);

#endif
