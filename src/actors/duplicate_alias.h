/* SPDX-License-Identifier: Apache-2.0 */
/* Recorded clusters that share their alias, from what is published now. */
#ifndef ORC_ACTORS_DUPLICATE_ALIAS_H
#define ORC_ACTORS_DUPLICATE_ALIAS_H

#include "actors/app.h"
#include "status/status.h"

struct duplicate_aliases {
	struct status_namesake *at; /* sorted by alias */
	size_t n;
};

/* Looks at every cluster once. The result lives in the arena. */
const struct duplicate_aliases *
duplicate_aliases_find(struct ctx *ctx, struct arena *a);

/* Another cluster with that alias, preferably a writable one; or NULL. */
const struct status_namesake *duplicate_alias_of(
    const struct duplicate_aliases *all, uint64_t id, const char *alias);

#endif
