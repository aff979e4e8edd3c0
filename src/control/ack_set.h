/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The recorded set of a primary under DurabilityPolicy: the replicas that may
 * acknowledge its commits. Every commit that the primary has returned is on at
 * least "acks" of them. control.def has the row.
 */
#ifndef ORC_CONTROL_ACK_SET_H
#define ORC_CONTROL_ACK_SET_H

#include "control/record.h"

/* The set of the server's latest tenure as a primary; or NULL. */
const struct control_ack_set *
ack_set_of(const struct control *c, struct key primary);
/* The same, but only if the guarantee has been in force in that tenure. */
const struct control_ack_set *
ack_set_established(const struct control *c, struct key primary);
/* Whether the record allows the primary to commit without acknowledgements. */
bool ack_set_runs_alone(const struct control *c, struct key primary);

bool ack_list_has(const char *members, struct key key);
struct keys ack_list_keys(const char *members, struct arena *a);
/* Appends a server to a list of members. */
const char *ack_list_add(const char *members, struct key key, struct arena *a);

#endif
