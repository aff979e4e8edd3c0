/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The reports of the nodes (status/node_report.h) on the board. The selfcheck
 * actor publishes that of this node, and the consensus actor those of its
 * peers.
 */
#ifndef ORC_ACTORS_NODE_REPORTS_H
#define ORC_ACTORS_NODE_REPORTS_H

#include "actors/consensus/consensus.h"
#include "status/node_report.h"

extern const struct actor_class selfcheck_class;
/* Spawned with the addr_t of the selfcheck actor, on a pinned thread. */
extern const struct actor_class forwarding_class;

struct node_reports {
	struct node_report node[1 + RAFT_MEMBERS_MAX]; /* this node first */
	size_t n;			  /* 0: this process makes no reports */
	const struct node_report *leader; /* NULL unless a peer leads */
	const struct raft_shared *raft;
	const void *held[1 + RAFT_MEMBERS_MAX];
};

void node_reports_open(struct node_reports *r, struct ctx *ctx);
void node_reports_close(struct node_reports *r);

/* Whether a change of the leader would interrupt an operation or a recovery. */
bool leader_is_busy(struct ctx *ctx);

/* A packed report is the sender's wall time, followed by such facts. */
void node_fact_pack(struct buf *report, struct node_fact fact);
/* The address of this node is "". A malformed report is ignored. */
void
node_report_publish(struct ctx *ctx, const char *address, struct bin report);

#endif
