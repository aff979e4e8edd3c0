/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a ProxySQL actor, shared by proxysql.c and proxysql_adopt.c. */
#ifndef ORC_ACTORS_ROUTING_PROXYSQL_STATE_H
#define ORC_ACTORS_ROUTING_PROXYSQL_STATE_H

#include "actors/routing/proxysql_routing.h"
#include "actors/routing/proxysql_settings.h"

struct proxysql {
	char *address;
	struct admin admin;
	struct proxy_settings settings;
	struct proxy_monitors monitors; /* owned */
	mono_t next_monitors;
	struct drain *drains;
	struct fallback *fallbacks;
	mono_t next_pass, next_settings;
	uint64_t control_version; /* at the start of the last pass */
	bool was_leader;	  /* in the last pass */
	bool unsaved; /* a change is not on the disk of the proxy yet */

	/* Of the last pass, in admin.arena. */
	struct proxy_rows configured, runtime;
	struct routed_cluster *cluster;
	size_t clusters;
};

/*
 * Reads the proxy and the cluster records, and changes nothing. Monitors and
 * variables are read only when they are due, so that they delay no promotion.
 */
void
proxysql_read(struct proxysql *p, struct ctx *ctx, const struct config *config);
/*
 * Activates mysql_servers, and keeps the moves of ProxySQL's monitors except
 * those in the hostgroups of "adopted", which may be NULL.
 */
void proxysql_load(struct proxysql *p, const struct proxy_routing *adopted);
/* Reads, corrects the proxy if this node may, and publishes the result. */
void proxysql_run_pass(struct proxysql *p, struct ctx *ctx);

void
proxysql_on_adopt(struct proxysql *p, struct ctx *ctx, const struct msg *m);

#endif
