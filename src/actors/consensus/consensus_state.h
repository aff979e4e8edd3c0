/* SPDX-License-Identifier: Apache-2.0 */
/* What the parts of the consensus actor share; see consensus.c. */
#ifndef ORC_ACTORS_CONSENSUS_CONSENSUS_STATE_H
#define ORC_ACTORS_CONSENSUS_CONSENSUS_STATE_H

#include "actors/consensus/consensus.h"

enum {
	NODES_MAX = 2 * RAFT_MEMBERS_MAX, /* others that are known or sought */
	WAITING_MAX = 4096,		  /* commands on their way */
	INVITES_MAX = 8,		  /* raft-add-peer at one time */
	VOTES_MAX = 64,			  /* on failures, at one time */
	LOOKS_MAX = 64,			  /* for another node */
	SNAPSHOT_AFTER = 4096,		  /* entries */
	KEEP_ENTRIES = 1024,		  /* before a snapshot */
};

#define HEARTBEAT DUR_MS(200)
#define ELECTION DUR_MS(1000)
/*
 * A process that has just started never saw a primary that was dead by then, and
 * concludes nothing of it: another one is to lead, if there is one.
 */
#define MODEST DUR_S(20)
#define GROUP_EVERY DUR_MS(250)
/* Who was not heard for so long does not seek any more. */
#define SOUGHT_FOR DUR_S(1)

/* What two nodes tell each other: [kind, ...]. */
enum frame {
	FRAME_RAFT,  /* group, message */
	FRAME_SEEK,  /* id, address, founder: this node is of no group */
	FRAME_RUN,   /* serial, entry: propose that */
	FRAME_RAN,   /* serial, code, error, index, term */
	FRAME_YIELD, /* address or hint, is a hint: lead no longer */
	FRAME_VOTE,  /* serial, host, port: is that server gone? */
	FRAME_VOTED, /* serial, gone, it was reached since this node's start */
	FRAME_SEEN,  /* answers to probes: sharing.c */
};

/* Another node: a member, one that the configuration names, or both. */
struct node {
	char address[RAFT_ADDRESS_MAX];
	addr_t peer;	 /* its actor */
	bool named;	 /* in RaftNodes */
	bool invited;	 /* by raft-add-peer */
	bool up;	 /* what follows is from its hello */
	bool outdated;	 /* its feature level is lower than ours */
	raft_id id;	 /* 0: never connected */
	uint64_t group;
	char uri[LINK_TEXT_MAX];
	char host[LINK_TEXT_MAX];
	mono_t sought;	 /* its last FRAME_SEEK; unset: none */
	raft_id founder; /* whom it would let found a group */
};

/* A command of this node, until its place in the log is filled. */
struct waiting {
	uint64_t serial;
	uint64_t index, term;
};

/* Somebody waits until that node is a member. */
struct invite {
	struct ask ask;
	char address[RAFT_ADDRESS_MAX];
};

/* The leader asks whether a server is gone. */
struct vote {
	struct ask ask;
	uint64_t serial;
	unsigned gone, alive; /* say so */
	bool known; /* to one of the former */
	mono_t until;
	struct buf text; /* who said what */
};

/* This node looks at a server for the leader. */
struct look {
	raft_id from;
	uint64_t serial; /* of its vote */
	bool known;	 /* it was reached since this node's start */
	uint32_t asked;	 /* of the directory */
	mono_t until;
};

struct consensus {
	enum { OPENING, SEEKING, FOUNDING, MEMBER, HALTED } state;
	int listen_fd;
	raft_id self;
	uint64_t group;
	char address[RAFT_ADDRESS_MAX];
	char uri[LINK_TEXT_MAX];
	struct node node[NODES_MAX];
	unsigned nodes;
	unsigned named; /* members by configuration, this one included */

	struct raft *raft;	/* in MEMBER and SEEKING */
	bool writing;		/* a write is under way */
	uint64_t kept_commit;	/* as the file has it */
	uint64_t given;		/* entries up to here went to control */
	bool copying;		/* control makes a snapshot */
	struct waiting *waiting;
	size_t waits;
	struct invite invite[INVITES_MAX];
	unsigned invites;
	struct vote vote[VOTES_MAX];
	size_t votes;
	uint64_t vote_serial;
	struct look look[LOOKS_MAX];
	size_t looks;
	struct ask leave; /* answered when another one leads */
	bool leaving;
	unsigned callers; /* connections that others opened */
	timer_ref timer;

	/* seeking */
	mono_t began;
	bool called;		/* by a member of a group */
	raft_id founder;	/* whom this node would let found */
	mono_t founder_since;

	/* as published last */
	char leader[RAFT_ADDRESS_MAX];
	uint64_t leads; /* in that term; 0: it does not */
	bool warned;
};

/* consensus.c: send what follows from an event, write, apply, tell. */
void consensus_pump(struct consensus *c, struct ctx *ctx);
void consensus_halt(struct consensus *c, struct ctx *ctx, const char *why);
void consensus_snapshot(struct consensus *c, struct ctx *ctx);
/* The first of a group, with that state. */
void consensus_begin(struct consensus *c, struct ctx *ctx,
    const struct raft_snapshot *s);

/* consensus_node.c */
void node_configure(struct consensus *c, struct ctx *ctx);
struct node *node_at(struct consensus *c, const char *address);
struct node *node_of(struct consensus *c, raft_id id); /* one that is up */
/* Find it or add it, with an actor; NULL: too many, or this node itself. */
struct node *node_add(struct consensus *c, struct ctx *ctx,
    const char *address);
void node_follow_members(struct consensus *c, struct ctx *ctx);
void node_connect_again(struct consensus *c, struct ctx *ctx);
void node_on_state(struct consensus *c, struct ctx *ctx,
    const struct msg_peer_state *m);
bool node_send(struct consensus *c, struct ctx *ctx, raft_id to,
    const struct buf *frame);
void node_send_all(struct consensus *c, struct ctx *ctx,
    const struct buf *frame);
void consensus_show(struct consensus *c, struct ctx *ctx);

/* consensus_group.c: who belongs to the group. */
void group_on_tick(struct consensus *c, struct ctx *ctx);
void group_on_seek(struct consensus *c, struct ctx *ctx, raft_id id,
    struct pcur *frame);
void group_found(struct consensus *c, struct ctx *ctx,
    const struct msg_control_copied *m);
/* Another node called. */
void group_on_called(struct consensus *c, struct ctx *ctx,
    const struct msg_raft_called *m);
void group_join(struct consensus *c, struct ctx *ctx, uint64_t group);

/* consensus_run.c: commands, from here and from other nodes. */
void run_on_propose(struct consensus *c, struct ctx *ctx,
    const struct msg_raft_propose *m);
void run_on_frame(struct consensus *c, struct ctx *ctx, raft_id from,
    enum frame kind, struct pcur *frame);
/* That place of the log has an entry of this term. */
void run_on_entry(struct consensus *c, struct ctx *ctx, uint64_t index,
    uint64_t term);

/* Of probes, to all members. */
void run_on_share(struct consensus *c, struct ctx *ctx, struct bin seen);

/* consensus_upgrade.c: sets r->upgrade_blocker from the nodes and r->member. */
void upgrade_show(const struct consensus *c, struct raft_shared *r, mono_t now);
/* Closes links to outdated nodes that were opened before the level was raised. */
void upgrade_disconnect_outdated(struct consensus *c, struct ctx *ctx);

/* consensus_vote.c: is a server gone for the others, too? */
void vote_on_wanted(struct consensus *c, struct ctx *ctx,
    const struct msg *m);
void vote_on_ask(struct consensus *c, struct ctx *ctx, raft_id from,
    struct pcur *frame);
void vote_on_said(struct consensus *c, struct ctx *ctx, raft_id from,
    struct pcur *frame);
void vote_on_probed(struct consensus *c, struct ctx *ctx, uint32_t serial,
    bool gone);
void vote_arm(struct consensus *c, struct ctx *ctx);
void vote_on_tick(struct consensus *c, struct ctx *ctx);

/* consensus_ask.c: what people want of the group. */
void ask_on_ask(struct consensus *c, struct ctx *ctx, const struct msg *m);
void ask_on_yield(struct consensus *c, struct ctx *ctx, struct pcur *frame);
/* Answer those whose node has joined, or whose time is over. */
void ask_look(struct consensus *c, struct ctx *ctx);

#endif
