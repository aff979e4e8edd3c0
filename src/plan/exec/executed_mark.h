/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A short text for the executed GTIDs of a server, from which a rollback learns
 * whether the server has applied transactions since a step.
 *
 * Each journal write contains the marks of all repointed replicas. Whole GTID
 * sets would flood the raft log in the failover of a wide cluster, so a long
 * set is replaced by its hash.
 */
#ifndef ORC_PLAN_EXEC_EXECUTED_MARK_H
#define ORC_PLAN_EXEC_EXECUTED_MARK_H

#include "topology/instance.h"

/* Returns "" for a server without GTIDs. */
const char *executed_mark(const struct instance *in, struct arena *a);

/* The mark can also be a whole set, as in the journals of releases before 4.2.
 */
bool executed_mark_matches(const char *mark, const struct instance *in);

#endif
