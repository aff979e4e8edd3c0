/* SPDX-License-Identifier: Apache-2.0 */
/* Recovery from the permanent loss of a raft majority; see raftlog.h. */
#include "config.h"

#include <stdio.h>
#include <unistd.h>

#include "base/mem.h"
#include "store/raftlog.h"

/*
 * Entries that are not known to be committed stay: the lost leader may have
 * acknowledged them. The new group id keeps the lost members from returning.
 */
static enum err_code
append_sole_member(struct raftlog *l, const struct raftlog_node *node,
    const struct raft_kept *k, const char *address, uint64_t last,
    struct err *err)
{
	struct raft_members members = { .n = 1 };
	struct raft_entry entry = { .index = last + 1,
		.term = k->write.term + 1,
		.kind = RAFT_MEMBERS };
	struct raft_write write = { .state = true,
		.term = entry.term,
		.first = entry.index,
		.entries = &entry,
		.n = 1,
		.commit = k->write.commit };
	struct buf packed = { 0 };
	enum err_code code;

	members.at[0].id = node->self;
	members.at[0].voter = true;
	snprintf(
	    members.at[0].address, sizeof members.at[0].address, "%s", address);
	raft_members_pack(&packed, &members);
	entry.data = raft_blob_new(packed.data, packed.len);
	code = raftlog_change(l, node, &write, err);
	raft_blob_unref(entry.data);
	buf_fini(&packed);
	return code;
}

static enum err_code
no_log(const char *dir, struct err *err)
{
	return err_set(err, ERR_NOT_FOUND,
	    "%.200s contains no raft log. Run the command on a node that was a member of the group",
	    dir);
}

enum err_code
raftlog_recover(const char *dir, const char *address, uint64_t group,
    uint64_t *last, struct err *err)
{
	char *path = mem_printf("%s/raft.db", dir);
	struct raftlog_node node = { 0 };
	struct raft_kept k = { 0 };
	struct raftlog *l = NULL;
	enum err_code code = access(path, F_OK) == 0
				 ? raftlog_open(&l, dir, err)
				 : no_log(dir, err);

	mem_free(path);
	if (code == ERR_NONE)
		code = raftlog_load(l, &node, &k, err);
	if (code == ERR_NONE) {
		*last = k.write.n > 0 ? k.entries[k.write.n - 1].index
				      : k.snapshot.index;
		node.group = group;
		code = *last == 0 ? no_log(dir, err)
				  : append_sole_member(
					l, &node, &k, address, *last, err);
		raft_kept_fini(&k);
	}
	raftlog_close(l);
	return code;
}
