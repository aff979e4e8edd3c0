/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the control actor publishes under BOARD_CONTROL, "control": the present
 * version of what operators said.
 */
#ifndef ORC_ACTORS_STATE_CONTROL_H
#define ORC_ACTORS_STATE_CONTROL_H

#include "actors/app.h"
#include "control/control.h"

struct control_shared {
	struct shared shared;
	const struct control *control; /* a reference */
	uint64_t version;	       /* differs in each published state */
};

/* The limits of the expire command, from the configuration. */
struct command_expire control_limits(const struct config *config, wall_t now);

/* A counted reference: shared_unref() it before the handler returns. */
const struct control_shared *control_shared_ref(struct ctx *ctx);

/* Submits a packed command and frees it. Returns the serial of the control_ran answer. */
uint32_t control_send(struct ctx *ctx, struct buf *command);

/* Why the feature level of c is not raised yet, and what to do; "" if it is. */
const char *control_upgrade_blocker(struct ctx *ctx, const struct control *c,
    struct arena *a);

#endif
