/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writing Pseudo-GTID markers by ourselves: where, whether we may, and what.
 * Pure.  From: inst/instance_topology_dao.go, 3.2.6, injectPseudoGTID.
 */
#ifndef ORC_PGTID_INJECT_H
#define ORC_PGTID_INJECT_H

#include "base/buf.h"
#include "plan/plan.h"

/*
 * Whether the cluster record permits a marker on the server: it is the primary,
 * and no recovery, switchover or conflict may be about to replace it.  On any
 * other server a marker would be an errant transaction.  True without a record.
 */
bool inject_is_allowed(const struct control *c, struct key key);

/*
 * The one server of a cluster that gets the markers: allowed, reached lately, writable,
 * with a binary log, replicating from nobody or a co-primary.  Of several the
 * one that had them before (last, KEY_NONE: none did), since two writers give
 * no order; else the one nearest to the root, by name.  NULL: there is none.
 *
 * poll	InstancePollSeconds: five of these without an answer are too many
 */
const struct member *inject_target(const struct control *c,
    const struct member *m, size_t n, struct key last, dur_t poll, wall_t now);

/*
 * Does the answer to "show grants for current_user()" allow to drop views in
 * the schema _pseudo_gtid_?  All privileges or DROP, on *.* or on that schema.
 */
bool inject_granted(struct bin rows);

/*
 * The query that precedes each marker on the same connection, and whether its
 * answer permits the marker.  read_only alone would not stop a privileged account.
 */
void inject_check(struct buf *b);
bool inject_check_passed(struct bin rows);

/*
 * Begins the batch of a marker.  A server that hung after the check, and may have
 * been replaced since, rejects the batch.
 */
void inject_time_limit(struct buf *b);

/* The statement: drops nothing, is in every log, and is unique. */
void inject_statement(struct buf *b, wall_t now, uint64_t server_id,
    uint64_t random);

#endif
