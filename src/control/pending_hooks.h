/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table "pending_hooks" of control.def. A recovery closes its record before
 * its last hooks run, so that they cannot block the next recovery. The row lets
 * a restarted daemon or the next leader run them. It needs feature level 7.
 */
#ifndef ORC_CONTROL_PENDING_HOOKS_H
#define ORC_CONTROL_PENDING_HOOKS_H

#include "control/record.h"

/* NULL: the recovery with that uid has no hooks left, or has not ended yet. */
const struct control_pending_hooks *
pending_hooks_of(const struct control *c, const char *uid);

/*
 * Whether another server has been promoted since the recovery. Its hooks could
 * then direct clients to a former primary.
 */
bool pending_hooks_are_obsolete(
    const struct control *c, const struct control_recovery *r, struct arena *a);

#endif
