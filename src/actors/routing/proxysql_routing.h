/* SPDX-License-Identifier: Apache-2.0 */
/* The wanted contents of the hostgroups that ProxySQLHostgroups configures. */
#ifndef ORC_ACTORS_ROUTING_PROXYSQL_ROUTING_H
#define ORC_ACTORS_ROUTING_PROXYSQL_ROUTING_H

#include "actors/routing/proxysql.h"

struct routed_cluster {
	const char *alias;	      /* as in ProxySQLHostgroups */
	struct proxy_problem problem; /* if routing.cluster is 0, why */
	struct proxy_problem warning; /* about the configuration */
	enum proxy_follows follows;
	struct proxy_routing routing;
	uint64_t suspected; /* if routing.cluster is 0: the cluster of a writer
			       row, or 0 */
	uint64_t revision;  /* of the cluster record */
	struct key writer;  /* KEY_NONE during a promotion */
	bool recovering;    /* a failover or switchover runs */
	bool managed;	    /* orchestrator may change its rows */
	bool applied;	    /* the runtime table has the wanted statuses */
};

/*
 * One entry for each pair in ProxySQLHostgroups, allocated in a. If an alias
 * names no single cluster, the markers in the configured rows decide.
 */
struct routed_cluster *routed_clusters(struct ctx *ctx,
    const struct config *config, struct proxy_rows configured, struct arena *a);

/* Takes the writer out of service without closing its connections. */
void routed_cluster_drain(struct routed_cluster *c);

#endif
