/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The members beside the recorded primary: where each replicates from, and
 * which of its transactions a primary must have. Internal to this folder.
 */
#ifndef ORC_AUTHORITY_PEERS_H
#define ORC_AUTHORITY_PEERS_H

#include "authority/authority.h"

struct peer {
	const struct control_cluster_member *row;
	const struct member *m;
	const struct member *root; /* of its topology; NULL in a ring */
	bool seen;
	bool connected;	     /* up to that root */
	struct history owed; /* its transactions that a primary must have */
};

struct peers {
	const struct world *world;
	const struct control_cluster_record *record;
	const struct control_rewind *rewind;   /* of the primary; or NULL */
	const struct member *primary, *chosen; /* may be NULL */
	const struct member *half_promoted;    /* counts as a root; or NULL */
	struct arena *arena;
	struct history known;
	struct peer *first, *end;
	struct key undiscovered; /* a member that was never reached */
	bool restored;		 /* the record, from a backup */
	/* The primary, by its last probe: */
	bool restarted, read_only;
	bool closed; /* read-only without a restart */
};

void
peers_collect(struct peers *s, const struct authority_case *c, struct arena *a);
/* Sets the facts of d, and the servers that they refer to; see facts.c. */
void peers_classify(const struct peers *s, struct authority *d);

/* Whether m answers, and this process has probed it. m may be NULL. */
bool peers_sees(const struct peers *s, const struct member *m);
/* The walk up the sources ends at the primary. */
const struct member *
peers_root(const struct peers *s, const struct member *m, bool *connected);
enum origin_fact peers_origin(const struct peers *s, const struct member *m);
/* Whether an operator may have closed the primary in favor of this copy. */
bool peers_may_be_cutover(const struct peers *s, const struct member *copy);
/* A member with transactions that m, which has "has", must not lack; or NULL.
 */
const struct member *peers_find_ahead(
    const struct peers *s, const struct member *m, struct history has);

#endif
