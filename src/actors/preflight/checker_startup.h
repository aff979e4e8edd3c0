/* SPDX-License-Identifier: Apache-2.0 */
/* The part of a readiness check that plan/rules/startup.h describes. */
#ifndef ORC_ACTORS_PREFLIGHT_CHECKER_STARTUP_H
#define ORC_ACTORS_PREFLIGHT_CHECKER_STARTUP_H

#include "actors/discovery/cluster.h"
#include "actors/preflight/checker.h"

/* Fills in s->now.startup. On the leader, it persists what is pending. */
void
check_startup(struct check *c, struct checked_server *s, struct st_mysql *my);
/* A digest of the control state that decides what the cluster is to persist. */
uint64_t check_startup_digest(struct ctx *ctx, const struct cluster_snap *snap);

#endif
