/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A node that lost the other members of its raft group: which primaries may be
 * replaced by them, while clients on this side go on writing?
 *
 * It cannot ask the others.  What tells is where the replicas are: when some that
 * were there went out of reach together with the other nodes, one of them may be
 * promoted.  When all are still reached, nobody else has anything to promote, and
 * only the daemons are cut off from each other.
 */
#ifndef ORC_ANALYSIS_ALONE_H
#define ORC_ANALYSIS_ALONE_H

#include "topology/cluster.h"

enum alone {
	ALONE_NO_PRIMARY, /* it replicates, or its own group sees to it */
	ALONE_READ_ONLY,  /* already */
	ALONE_UNREACHED,  /* nothing can be said to it */
	ALONE_WHOLE,	  /* all of its replicas are reached */
	ALONE_FENCE,	  /* it is to be made read-only */
};

/*
 * The member at i of a cluster.
 *
 * since	when this node lost the others; servers were looked at after that
 * lost	gets a replica that went out of reach, for ALONE_FENCE; or NULL
 */
enum alone alone_judge(const struct member *m, size_t n, size_t i,
    wall_t since, const struct member **lost);

#endif
