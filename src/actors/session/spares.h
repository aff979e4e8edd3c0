/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Spare connections. A login to a distant server takes about seven round trips,
 * so it begins as soon as an operation on that server becomes likely.
 */
#ifndef ORC_ACTORS_SESSION_SPARES_H
#define ORC_ACTORS_SESSION_SPARES_H

#include "actors/app.h"
#include "topology/cluster.h"

/* Does nothing on a follower, or if the server is nearby or unreachable. */
void spares_prepare(struct ctx *ctx, const struct member *server);

/* Opens one for a session with for_password, at any distance. */
void spares_prepare_for_password(struct ctx *ctx, struct key address);

#endif
