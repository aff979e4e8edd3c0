/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table "received" of control.def: health.best_receiver of an unreachable
 * primary, stored so that a new process or leader still notices a relay log
 * that was discarded. It needs feature level 7.
 */
#ifndef ORC_CONTROL_RECEIVED_H
#define ORC_CONTROL_RECEIVED_H

#include "control/record.h"

/* The row of this server, of any epoch; or NULL. c may be NULL. */
const struct control_received *
received_of(const struct control *c, struct key key);
/* Whether the row belongs to the present outage of the primary. */
bool received_is_current(const struct control *c,
    const struct control_received *row, const struct member *primary);
struct coord received_position(const struct control_received *row);
/*
 * The stored replica in the form of a probe, allocated in a. It has only a key,
 * a source and an unapplied relay log. NULL: no row is current.
 */
const struct instance *received_replica(
    const struct control *c, const struct member *primary, struct arena *a);

#endif
