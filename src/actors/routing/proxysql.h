/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One actor per ProxySQL keeps its hostgroups in line with the cluster records.
 * Each has its own thread, so a slow proxy delays nothing else. Every node
 * compares, and only the leader writes.
 */
#ifndef ORC_ACTORS_ROUTING_PROXYSQL_H
#define ORC_ACTORS_ROUTING_PROXYSQL_H

#include "actors/app.h"

extern const struct actor_class proxysql_class;

struct proxysql_arg {
	size_t index; /* in ProxySQLAdminAddresses */
};

/* BOARD_PROXY, by admin address */
struct proxysql_shared {
	struct shared shared;
	struct arena arena;
	addr_t actor;
	bool reachable;
	struct proxysql_cluster {
		const char *alias;
		const char *problem; /* "": in sync */
	} * cluster;
	size_t clusters;
};

/* "" if the proxy is in sync for that cluster; NULL if it does not route it. */
const char *proxysql_problem(
    struct ctx *ctx, const char *address, const char *alias, struct arena *a);

#endif
