/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The preflight actor schedules the readiness checks of each cluster, and
 * publishes one result per server (BOARD_PREFLIGHT). Checkers do the blocking
 * work on threads of their own, so a check never delays a probe or an
 * operation.
 */
#ifndef ORC_ACTORS_PREFLIGHT_PREFLIGHT_H
#define ORC_ACTORS_PREFLIGHT_PREFLIGHT_H

#include "actors/app.h"
#include "plan/rules/preflight.h"

/* One of them is kept free for requested checks. */
enum { PREFLIGHT_CHECKERS = 4 };

struct preflight_arg {
	int first_home; /* of PREFLIGHT_CHECKERS pinned threads */
};

struct preflight_shared {
	struct shared shared;
	struct preflight result; /* only preflight_size() bytes of it */
};

extern const struct actor_class preflight_class;

/* A counted reference; NULL if the server has not been checked. */
const struct preflight_shared *preflight_ref(struct ctx *ctx, struct key key);
/* Whether the server has refused a new connection of the topology account. */
bool preflight_refuses_login(const struct preflight *p);

#endif
