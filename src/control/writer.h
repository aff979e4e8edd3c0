/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Where the clients of a cluster write, as KV stores are told: who that is, and
 * the entries that say so.  Pure.
 *
 * Each change of it has a number (control.def, writer), which is kept beside
 * the entries.  Whoever finds a greater one there leaves them alone: so it does
 * not matter how late somebody writes who was cut off, or stopped, or led
 * before.
 *
 * From: go/inst/cluster.go, 3.2.6, GetClusterMasterKVPairs().
 */
#ifndef ORC_CONTROL_WRITER_H
#define ORC_CONTROL_WRITER_H

#include "topology/cluster.h"
#include "control/control.h"

enum { WRITER_ENTRIES = 5 };

struct writer_entry {
	const char *key, *value;
};

/*
 * PREFIX/ALIAS is host:port; below it are hostname, port, ipv4 and ipv6.  Texts
 * are w's or in a.
 *
 * prefix	KVClusterMasterPrefix; slashes before it are left out
 */
void writer_entries(const struct control_writer *w, const char *prefix,
    struct writer_entry out[WRITER_ENTRIES], struct arena *a);

enum writer_state {
	WRITER_SAME,
	WRITER_LATE,  /* to be written */
	WRITER_NEWER, /* somebody knows better, and wrote it */
};

/*
 * What is to be done about the entries of a cluster in a store.
 *
 * same	they say what they should
 * found	the greatest number beside them; 0: none is there
 */
enum writer_state writer_compare(const struct control_writer *w, bool same,
    uint64_t found);

/*
 * Clients can write to it and it replicates from nobody but a co-primary; it
 * was reached. With a cluster record it must be the recorded primary, its
 * co-primary or a group primary, and the cluster must not be in conflict.
 * Without one it must not have a lost-in-recovery downtime.
 *
 * since	what was seen before that does not count
 */
bool writer_fits(const struct member *m, const struct control *c, wall_t since);

/* Whether the published server's cluster is in conflict. w may be NULL. */
bool writer_is_frozen(const struct control_writer *w, const struct control *c);

/*
 * Who it is, of all that fit; NULL: that cannot be told, and what was published
 * stays.
 *
 * was	published now, or KEY_NONE: it stays as long as it fits; else the one with
 *	most replicas is taken, unless two have as many
 */
const struct member *writer_choose(const struct member *const *m, size_t n,
    struct key was);

#endif
