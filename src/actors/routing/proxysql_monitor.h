/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ProxySQL's own monitors, which move servers between hostgroups. Pure.
 *
 * A monitor changes only the runtime table. LOAD MYSQL SERVERS TO RUNTIME
 * replaces its work with the configured rows, which can name a former primary.
 */
#ifndef ORC_ACTORS_ROUTING_PROXYSQL_MONITOR_H
#define ORC_ACTORS_ROUTING_PROXYSQL_MONITOR_H

#include "actors/routing/proxysql_plan.h"

enum { MONITOR_TABLES = 4, MONITOR_HOSTGROUPS_MAX = 4 };

struct monitor_table {
	const char *name;
	const char *columns; /* the hostgroups; the writer is first */
	size_t hostgroups;
	bool has_active; /* a column that can disable the row */
};

extern const struct monitor_table monitor_tables[MONITOR_TABLES];

/* A row of such a table. */
struct proxy_monitor {
	const struct monitor_table *table;
	bool loaded; /* it is from the runtime_ table */
	uint32_t hostgroup[MONITOR_HOSTGROUPS_MAX];
};

struct proxy_monitors {
	struct proxy_monitor *at;
	size_t n;
};

bool monitor_competes(
    const struct proxy_monitor *m, const struct proxy_routing *routing);
/* The first monitor that uses a hostgroup of the cluster, or NULL. */
const struct proxy_monitor *
monitor_of(struct proxy_monitors all, const struct proxy_routing *routing);

/*
 * The statements that copy the moves of a running monitor to mysql_servers.
 * Returns their number.
 */
size_t
monitor_keep_moves(const struct proxy_monitor *m, struct proxy_rows configured,
    struct proxy_rows runtime, const char ***statement, struct arena *a);

/* A configured writer that the monitor has removed at runtime, or NULL. */
const struct proxy_row *monitor_stale_writer(const struct proxy_monitor *m,
    struct proxy_rows configured, struct proxy_rows runtime);

/* Whether the server has a row that the monitor would make the writer. */
bool monitor_watches(const struct proxy_monitor *m, struct proxy_rows runtime,
    struct key server);

#endif
