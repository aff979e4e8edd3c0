/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Full probes and readiness checks of a primary and its replicas, so that a
 * switchover is decided on facts that are newer than its request and its hooks.
 */
#ifndef ORC_ACTORS_RECOVERY_RECOVERY_REFRESH_H
#define ORC_ACTORS_RECOVERY_RECOVERY_REFRESH_H

#include "actors/app.h"
#include "topology/key.h"

struct refresh {
	wall_t since;
	mono_t until; /* 0: not begun */
};

/* The calling actor receives a server_probed for each probe, and for the
 * checks. */
void refresh_begin(struct refresh *r, struct ctx *ctx, struct key primary);

/* True until all results are published. After NET_READINESS, a server is judged
 * on its previous ones. */
bool refresh_is_pending(
    const struct refresh *r, struct ctx *ctx, struct key primary);

#endif
