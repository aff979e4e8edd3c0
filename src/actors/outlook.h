/* SPDX-License-Identifier: Apache-2.0 */
/* The verdict and the status of a cluster, from what is published now. */
#ifndef ORC_ACTORS_OUTLOOK_H
#define ORC_ACTORS_OUTLOOK_H

#include "actors/duplicate_alias.h"
#include "actors/failure.h"
#include "actors/world_board.h"
#include "status/status.h"

struct outlook {
	struct ctx *ctx;
	struct world_board board;
	struct failure failure;
	struct forecast f;
	struct world_board others; /* opened if members are outside "board" */
	const struct duplicate_aliases *aliases;
	struct status status;
};

/* A cluster: by the id of its record, or a topology that has no record. */
struct outlook_subject {
	uint64_t id;
	const struct cluster_snap *snap;
	const struct duplicate_aliases
	    *aliases; /* NULL: they are not checked */
};

/* false: the record no longer exists, and nothing was opened. */
bool outlook_open_subject(
    struct outlook *o, struct ctx *ctx, struct outlook_subject subject);
/*
 * The cluster that a topology with at least one member belongs to. A released
 * server and its replicas count as a cluster of their own.
 */
struct outlook_subject outlook_subject_of(
    const struct control *control, const struct cluster_snap *snap);
/* Opens that cluster. */
void outlook_open(struct outlook *o, struct ctx *ctx,
    const struct cluster_snap *snap, const struct duplicate_aliases *aliases);
void outlook_close(struct outlook *o);

#endif
