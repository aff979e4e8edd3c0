/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a member of a raft group must not forget: who it is, its term and vote,
 * its log, the last snapshot.  A file of its own, "raft.db", where a write that
 * was confirmed survives the loss of power, if the disk tells the truth.
 *
 * Every record has a checksum.  A file of which anything is damaged is of no
 * use any more: the node begins anew, as another one, and gets all from the
 * leader.
 *
 * One process has the file: the next one gets BUSY.
 */
#ifndef ORC_STORE_RAFTLOG_H
#define ORC_STORE_RAFTLOG_H

#include "raft/raft.h"

struct raftlog;

struct raftlog_node {
	raft_id self;	/* 0: the file is new */
	uint64_t group; /* 0: of none yet */
};

/*
 * dir is made if need be.  MALFORMED: damaged, or no such file; UNSUPPORTED: of
 * a newer program.
 */
enum err_code raftlog_open(struct raftlog **l, const char *dir,
    struct err *err);
void raftlog_close(struct raftlog *l); /* NULL is fine */

/* All there is, as one write; raft_kept_fini(). MALFORMED: damaged. */
enum err_code raftlog_load(struct raftlog *l, struct raftlog_node *node,
    struct raft_kept *k, struct err *err);

/* Another identity; with another self all else goes. */
enum err_code raftlog_name(struct raftlog *l, const struct raftlog_node *node,
    struct err *err);

/*
 * One transaction, durable when it returns ERR_NONE, and without effect when
 * not; but CLOSED: the disk could not be synced.  What it has is not known then,
 * and may be other than what reading gives, so the file is not to be used again
 * by this process.
 */
enum err_code raftlog_write(struct raftlog *l, const struct raft_write *w,
    struct err *err);

/* Both in one transaction; either may be NULL. */
enum err_code raftlog_change(struct raftlog *l, const struct raftlog_node *node,
    const struct raft_write *w, struct err *err);

/*
 * Writes fall back on the reserve of store.h, which is "raft.db-reserve" here.
 * raftlog_lacks_room(): the last write failed because that was used up, too.
 * raftlog_regain_room(): whether the disk has enough space to continue.
 */
bool raftlog_lacks_room(const struct raftlog *l);
bool raftlog_regain_room(struct raftlog *l);

/* Writes the text durably beside raft.db. Returns its path; NULL on error. */
char *raftlog_save_replaced(struct raftlog *l, const char *text, wall_t now,
    struct err *err);

/*
 * After the permanent loss of a majority: makes this node the only member of a new
 * group that has the complete log. "last" is set to the last index before that.
 * NOT_FOUND: the directory has no log of a group. BUSY: the daemon is running.
 */
enum err_code raftlog_recover(const char *dir, const char *address,
    uint64_t group, uint64_t *last, struct err *err);

/* Keep a damaged file under another name, so that a new one can be made. */
enum err_code raftlog_set_aside(const char *dir, struct err *err);

#endif
