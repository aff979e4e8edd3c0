/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Local writes of a MariaDB replica, found in gtid_binlog_state. Pure.
 *
 * The state has the last GTID of each server id in each domain, but not when it
 * was logged. A replica's own entry may come from its setup, or from its time
 * as a primary. An entry proves a local write if it has advanced beyond the
 * baseline: the own entries when the server was first seen as a replica. An
 * entry of the baseline is an "early write" unless the binary logs show that it
 * belongs to the setup (mysql/binlog_scan.c). An early write is errant only if
 * the primary provably never had it.
 */
#ifndef ORC_TOPOLOGY_ERRANT_LOCAL_H
#define ORC_TOPOLOGY_ERRANT_LOCAL_H

#include "topology/instance.h"
#include "topology/position/gtid_mariadb.h"

/* gtid_binlog_state; empty if it is unknown, or may have been truncated. */
struct mariadb_pos errant_state(const struct instance *in, struct arena *a);

/*
 * Sets now->mariadb_own_baseline from the previous facts, which may be NULL.
 * Returns true if the next probe must read gtid_binlog_state again.
 */
bool errant_track_baseline(
    struct instance *now, const struct instance *before, struct arena *a);

/* The text for mariadb_own_baseline or mariadb_own_setup. */
const char *errant_baseline_text(struct mariadb_pos own, struct arena *a);
/* Whether mariadb_own_setup has yet to be read. */
bool errant_needs_setup(const struct instance *in);

/* The last local write in each domain that has one, also an early write. */
struct mariadb_pos
errant_local_writes(const struct instance *in, struct arena *a);
bool errant_is_early_write(
    const struct instance *in, struct mariadb_gtid g, struct arena *a);
bool errant_has_local_writes(const struct instance *in);

/*
 * Whether a probe must read the state early: gtid_binlog_pos shows a first
 * local write, or an operation that requests the probe may have removed errant
 * GTIDs.
 */
bool errant_needs_state(const struct instance *in, bool requested);

/* Whether pos has this GTID, or a later one of the same domain and server. */
bool errant_origin_reached(struct mariadb_pos pos, struct mariadb_gtid g);

#endif
