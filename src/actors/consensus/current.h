/* SPDX-License-Identifier: Apache-2.0 */
/* Whether this node's copy of the replicated state may be used for routing. */
#ifndef ORC_ACTORS_CONSENSUS_CURRENT_H
#define ORC_ACTORS_CONSENSUS_CURRENT_H

#include "actors/app.h"

#define STATE_NOT_CURRENT \
	"This node is not in contact with the leader, or has not caught up"

/* True for a single daemon, a leader, and a follower that has caught up. */
bool state_is_current(struct ctx *ctx);

/* A follower publishes until when it may rely on its state. */
void state_publish_current(struct ctx *ctx, mono_t until);

#endif
