/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a power cut does to the verbs of steps.def. Safety and healing rely only
 * on changes that are durable, or that are repeated after a restart.
 *
 * Verbs			MySQL		MariaDB
 * CHANGE_SOURCE, DETACH,	durable		durable through
 *   LOCK_OUT, ATTACH, DELAY,			durable_channel_text()
 *   SET_CREDENTIALS, *_IMPORT
 * RESET_REPLICA		durable		likewise
 * SET_GTID_POSITION		-		durable, as an InnoDB commit
 * INJECT_EMPTY, SKIP_QUERY,	durable with sync_binlog=1
 *   RESET_LOGS
 * STOP*, START*		Any restart starts the threads. A stop that
 *				safety needs is followed by LOCK_OUT
 * READ_ONLY, FENCE, WRITABLE,	Any restart reads the option file. The
 *   SEMI_SYNC_*, DURABILITY,	rules of reconcile.def repeat these
 *   *_EVENTS
 *
 * The other verbs change nothing that outlasts a connection, or only rotate and
 * purge logs. "Durable" assumes innodb_flush_log_at_trx_commit=1.
 */
#ifndef ORC_PLAN_EXEC_DURABLE_CHANNEL_H
#define ORC_PLAN_EXEC_DURABLE_CHANNEL_H

#include "plan/plan.h"

/*
 * What to send for a statement or batch, so that its change of a replication
 * channel is on disk when it returns: the text itself, or a block in "a". A
 * statement with a password must be the last of its batch.
 */
const char *durable_channel_text(
    const struct instance *in, const char *text, struct arena *a);

#endif
