/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Several daemons on one database: who is active, and what they agree on.
 *
 * One row says who has the lease and since which epoch; it is renewed each
 * second by the server's clock.  All that changes the shared state is an entry of
 * one list, which every node applies in order.  Appending names the epoch in
 * which that was decided, and the server refuses it once another one began.
 *
 * Only for stores on a server.  Errors as store.h.
 */
#ifndef ORC_STORE_LEASE_H
#define ORC_STORE_LEASE_H

#include "store/store.h"

enum {
	LEASE_S = 5, /* without a renewal it has run out */
	LEASE_POLL_MS = 250, /* of those who stand by */
	LEASE_TOKEN_MAX = 65,
	LEASE_TEXT_MAX = 256,
	LEASE_NODES_MAX = 16,
};

struct lease_row {
	uint64_t epoch; /* 0: nobody ever had it */
	char holder[LEASE_TOKEN_MAX]; /* token of its process; "": given back */
	char host[LEASE_TEXT_MAX];
	char uri[LEASE_TEXT_MAX];
	dur_t age;	  /* since it was renewed, by the server's clock */
	uint64_t beat;	  /* counts renewals */
	uint64_t entries; /* the last one's number */
	int64_t copied;	  /* there is a copy up to that entry; -1: none at all */
};

/* ---- who is active: pure ---- */

enum lease_act {
	LEASE_STAND_BY,
	LEASE_KEEP, /* renew it */
	LEASE_TAKE, /* begin the next epoch */
};

struct lease_self {
	const char *token;
	uint64_t epoch; /* that this node holds; 0: none */
	bool ran_out;	/* it did not renew it in time */
	bool abstains;	/* it gave the lease back a moment ago */
	bool guest;	/* runs one command: daemons go first */
	dur_t still;	/* for so long the row has been as it is, by our clock */
};

/*
 * The server's clock decides; ours only keeps from believing one that jumped, or
 * that of another member of a Galera cluster.
 */
enum lease_act lease_decide(const struct lease_row *row,
    const struct lease_self *self);

/* ---- the row ---- */

struct lease_node {
	const char *token, *host, *uri, *version, *command;
	wall_t began;
	wall_t seen; /* by the server's clock */
	unsigned level; /* feature level of its binary; only when read */
};

enum err_code lease_read(struct store *s, struct lease_row *row,
    struct err *err);
/* done: nobody was faster; the epoch is one more than the row's. */
enum err_code lease_take(struct store *s, const struct lease_row *row,
    const struct lease_node *self, bool *done, struct err *err);
/* done: it is still ours. */
enum err_code lease_renew(struct store *s, uint64_t epoch, const char *token,
    bool *done, struct err *err);
enum err_code lease_give_back(struct store *s, uint64_t epoch,
    const char *token, struct err *err);

/*
 * store_commit() of the active node; DENIED: another one is by now, and nothing
 * was written.
 */
enum err_code lease_commit(struct store *s, uint64_t epoch, struct err *err);

/* ---- the list ---- */

struct lease_entry {
	uint64_t id;	 /* given when it is appended */
	uint64_t life, serial; /* no two have both the same */
	struct bin entry;
};

/*
 * done: the epoch is still that one.  EXISTS: it is in the list already.
 */
enum err_code lease_append(struct store *s, uint64_t epoch,
    const struct lease_entry *e, bool *done, struct err *err);
/* Those from that number on, in order, about STORE_BATCH; borrowed. */
enum err_code lease_entries(struct store *s, uint64_t from,
    void (*fn)(void *arg, const struct lease_entry *e), void *arg,
    struct err *err);

/*
 * The state with all entries up to one: older ones may go, but for the last keep.
 * done: the epoch is still that one.
 */
enum err_code lease_put_copy(struct store *s, uint64_t epoch, uint64_t id,
    uint64_t keep, struct bin copy, bool *done, struct err *err);
/* Appended to out; NOT_FOUND: another one took its place. */
enum err_code lease_get_copy(struct store *s, uint64_t id, struct buf *out,
    struct err *err);

/* ---- who is there ---- */

/* Say so, and hear of those who did in the last LEASE_S seconds. */
enum err_code lease_hello(struct store *s, const struct lease_node *self,
    struct err *err);
enum err_code lease_nodes(struct store *s,
    void (*fn)(void *arg, const struct lease_node *n), void *arg,
    struct err *err);
/*
 * Processes with a lower feature level than this binary: commands that are
 * running, and daemons that were seen within that time and not restarted since.
 */
enum err_code lease_outdated_nodes(struct store *s, dur_t within,
    void (*fn)(void *arg, const struct lease_node *n), void *arg,
    struct err *err);

#endif
