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

struct proxysql_cluster {
	uint64_t id;	     /* 0: the alias names no cluster */
	const char *alias;   /* as in ProxySQLHostgroups */
	const char *problem; /* "": in sync */
	const char *warning; /* about the configuration; "": none */
	bool managed;	     /* orchestrator may change its rows */
};

/* BOARD_PROXY, by admin address */
struct proxysql_shared {
	struct shared shared;
	struct arena arena;
	addr_t actor;
	bool reachable;
	bool observed_only;   /* ProxySQLObserveOnly or -noop */
	const char **setting; /* variables that put writes at risk */
	size_t settings;
	struct proxysql_cluster *cluster;
	size_t clusters;
};

/* NULL: the proxy does not route that cluster. s and alias may be NULL. */
const struct proxysql_cluster *proxysql_cluster_of(
    const struct proxysql_shared *s, uint64_t id, const char *alias);

/* Whether a switchover of the cluster can drain that proxy. s may be NULL. */
bool proxysql_can_drain(const struct proxysql_shared *s, uint64_t id);

#endif
