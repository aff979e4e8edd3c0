/* SPDX-License-Identifier: Apache-2.0 */
/* The configuration keys that operators override for a cluster at run time. */
#ifndef ORC_CONTROL_RECORD_POLICY_H
#define ORC_CONTROL_RECORD_POLICY_H

#include "control/control.h"

enum { RECORD_POLICY_MAX = 64 }; /* rows of one cluster */

/* Iterates over the struct control_policy of a record, ordered by name. */
void
record_policy(const struct control *c, uint64_t id, struct control_iter *it);

#endif
