/* SPDX-License-Identifier: Apache-2.0 */
/* The wanted contents of the hostgroups that ProxySQLHostgroups configures. */
#ifndef ORC_ACTORS_ROUTING_PROXYSQL_ROUTING_H
#define ORC_ACTORS_ROUTING_PROXYSQL_ROUTING_H

#include "actors/app.h"
#include "actors/routing/proxysql_plan.h"

struct routed_cluster {
	const char *alias;
	const char *problem; /* "": none. If routing.cluster is 0, why */
	struct proxy_routing routing;
	uint64_t revision; /* of the cluster record */
	bool has_writer;
	uint64_t recovery; /* the one that is preparing a promotion; or 0 */
};

/* One entry for each pair in ProxySQLHostgroups, allocated in a. */
struct routed_cluster *
routed_clusters(struct ctx *ctx, const struct config *config, struct arena *a);

/* Takes the writer out of service without closing its connections. */
void routed_cluster_drain(struct routed_cluster *c);

#endif
