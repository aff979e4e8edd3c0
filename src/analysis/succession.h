/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Promotions that nobody wrote down: the process that did it died with a store that
 * could not be written, or that is an old copy now; or people did it.  What was known
 * when this process started says whom a server replicated from; the servers themselves
 * say whether it has the place of that one now.
 *
 * That both are alone and take writes proves nothing: a replica may have been taken
 * out of its cluster on purpose.  Its siblings prove it, who went along, or were all
 * stopped, as a failover begins; or the sets of transactions: who has all that the other
 * has, and more, goes on where that ended.
 */
#ifndef ORC_ANALYSIS_SUCCESSION_H
#define ORC_ANALYSIS_SUCCESSION_H

#include "topology/cluster.h"

enum succession {
	SUCCESSION_NONE, /* not as far as is known now */
	SUCCESSION_TOOK, /* it has the place of the one that was above it */
	SUCCESSION_OPEN, /* both take writes, and nothing tells which is newer */
};

struct succession_case {
	const struct member *heir;
	const struct member *old; /* who was above it */
	/* Of the others that were below old: */
	uint32_t followed; /* are below heir now, if only to be started there */
	uint32_t stayed;   /* replicate from old, or try to */
	uint32_t halted;   /* did, and are stopped now */
	uint32_t unsure;   /* are not reached */
	bool was_read_only; /* heir */
	wall_t started;	   /* what was seen before is no news */
};

enum succession succession_judge(const struct succession_case *c);
/* Whoever was above it may not be made writable: it takes writes, or may do so. */
bool succession_is_apart(const struct succession_case *c);

#endif
