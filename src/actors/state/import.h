/* SPDX-License-Identifier: Apache-2.0 */
/* When a process imports the state of orchestrator 3; see store/legacy.h. */
#ifndef ORC_ACTORS_STATE_IMPORT_H
#define ORC_ACTORS_STATE_IMPORT_H

#include "actors/app.h"
#include "store/legacy.h"

/* Before the store is loaded. Blocks; for actors with their own thread. */
enum err_code
import_at_start(struct store *s, struct ctx *ctx, struct err *err);
/* Before a daemon becomes the active node of a shared backend database. */
enum err_code
import_before_election(struct store *s, struct ctx *ctx, struct err *err);

#endif
