/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One actor per ProxySQL keeps its hostgroups in line with the cluster records.
 * Each has its own thread, so a slow proxy delays nothing else. Every node
 * compares, and only the leader writes.
 */
#ifndef ORC_ACTORS_ROUTING_PROXYSQL_H
#define ORC_ACTORS_ROUTING_PROXYSQL_H

#include "actors/app.h"
#include "actors/routing/proxysql_plan.h"

#define PROXYSQL_OMITS_FIX                                                   \
	"Add the server to the reader hostgroup with status ONLINE, or run " \
	"adopt-proxysql"

extern const struct actor_class proxysql_class;

struct proxysql_arg {
	size_t index; /* in ProxySQLAdminAddresses */
};

/* Whether a proxy would send writes to a new primary. */
enum proxy_follows { FOLLOWS_YES, FOLLOWS_UNKNOWN, FOLLOWS_NOT };

struct proxysql_cluster {
	uint64_t id;		      /* 0: the alias names no cluster */
	const char *alias;	      /* as in ProxySQLHostgroups */
	struct proxy_problem problem; /* why it is not in sync */
	struct proxy_problem warning; /* about the configuration */
	bool managed;		      /* orchestrator may change its rows */
	enum proxy_follows follows;
	struct key *omitted; /* members that its own monitor would not make the
				writer */
	size_t omissions;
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

bool proxysql_omits(const struct proxysql_cluster *c, struct key server);

/* Whether a switchover of the cluster can drain that proxy. s may be NULL. */
bool proxysql_can_drain(const struct proxysql_shared *s, uint64_t id);

#endif
