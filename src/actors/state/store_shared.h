/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the store publishes (BOARD_STORE, "store"): whether it can be written.
 */
#ifndef ORC_ACTORS_STATE_STORE_SHARED_H
#define ORC_ACTORS_STATE_STORE_SHARED_H

#include "actors/app.h"
#include "store/store.h"

struct store_shared {
	struct shared shared;
	char trouble[ERR_TEXT_MAX]; /* why not, "" when all is well */
};

/* Where state is kept; the texts are the configuration's. */
struct store_arg store_place(const struct config *c,
    struct store_server *server);
/*
 * Follow a reload; limit: of each statement, at most.  seen: the caller's, 0 at
 * first.
 */
void store_follow_config(struct store *s, struct ctx *ctx, dur_t limit,
    uint64_t *seen);
enum { STORE_PLACE_MAX = 4096 };
/* For people: host:port, or the file. */
const char *store_place_text(const struct config *c,
    char out[STORE_PLACE_MAX]);

/* The MySQLOrchestrator* settings, whatever BackendDB is. */
void store_server_of(const struct config *c, struct store_server *server);

#endif
