/* SPDX-License-Identifier: Apache-2.0 */
/* The failover verdict of a cluster, from what is published right now. */
#ifndef ORC_ACTORS_OUTLOOK_H
#define ORC_ACTORS_OUTLOOK_H

#include "actors/failure.h"
#include "actors/world_board.h"
#include "recovery/forecast.h"

struct outlook {
	struct ctx *ctx;
	struct world_board board;
	struct failure failure;
	struct forecast f;
};

/* The cluster must have a member. */
void outlook_open(
    struct outlook *o, struct ctx *ctx, const struct cluster_snap *snap);
void outlook_close(struct outlook *o);

#endif
