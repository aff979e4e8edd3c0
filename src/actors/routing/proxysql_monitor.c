/* SPDX-License-Identifier: Apache-2.0 */
/* ProxySQL's own monitors; see proxysql_monitor.h. */
#include "config.h"

#include "actors/routing/proxysql_monitor.h"

#define PAIR "writer_hostgroup, reader_hostgroup"
#define GROUP PAIR ", backup_writer_hostgroup, offline_hostgroup"

const struct monitor_table monitor_tables[MONITOR_TABLES] = {
	{ "mysql_replication_hostgroups", PAIR, 2, false },
	{ "mysql_group_replication_hostgroups", GROUP, 4, true },
	{ "mysql_galera_hostgroups", GROUP, 4, true },
	{ "mysql_aws_aurora_hostgroups", PAIR, 2, true },
};

static bool
uses(const struct proxy_monitor *m, uint32_t hostgroup)
{
	for (size_t i = 0; i < m->table->hostgroups; i++)
		if (m->hostgroup[i] == hostgroup)
			return true;
	return false;
}

bool
monitor_competes(
    const struct proxy_monitor *m, const struct proxy_routing *routing)
{
	return uses(m, routing->writer_hostgroup) ||
	       uses(m, routing->reader_hostgroup);
}

const struct proxy_monitor *
monitor_of(struct proxy_monitors all, const struct proxy_routing *routing)
{
	for (size_t i = 0; i < all.n; i++)
		if (monitor_competes(&all.at[i], routing))
			return &all.at[i];
	return NULL;
}

bool
monitor_watches(
    const struct proxy_monitor *m, struct proxy_rows runtime, struct key server)
{
	for (size_t i = 0; i < runtime.n; i++)
		if (uses(m, runtime.at[i].hostgroup) &&
		    runtime.at[i].status == PROXY_ONLINE &&
		    key_eq(runtime.at[i].key, server))
			return true;
	return false;
}

/* The other table has the server only in other hostgroups of the monitor. */
static bool
has_moved(const struct proxy_monitor *m, const struct proxy_row *row,
    struct proxy_rows other)
{
	if (!uses(m, row->hostgroup) || row->status == PROXY_HARD ||
	    proxy_find_row(other, row) != NULL)
		return false;
	for (size_t i = 0; i < other.n; i++)
		if (uses(m, other.at[i].hostgroup) &&
		    key_eq(other.at[i].key, row->key))
			return true;
	return false;
}

size_t
monitor_keep_moves(const struct proxy_monitor *m, struct proxy_rows configured,
    struct proxy_rows runtime, const char ***statement, struct arena *a)
{
	const char **sql =
	    arena_alloc(a, (configured.n + runtime.n + 1) * sizeof *sql);
	size_t n = 0;

	for (size_t i = 0; i < runtime.n; i++) {
		const struct proxy_row *row = &runtime.at[i];

		if (has_moved(m, row, configured))
			sql[n++] = arena_printf(a,
			    "INSERT OR IGNORE INTO mysql_servers (hostgroup_id, "
			    "hostname, port, status, comment, weight, " PROXY_SETTINGS
			    ") VALUES (%u, %s, %u, '%s', %s, %u, %s)",
			    row->hostgroup, proxy_literal(row->key.host, a),
			    row->key.port, proxy_status_name(row->status),
			    proxy_literal(row->comment, a), row->weight,
			    row->settings);
	}
	for (size_t i = 0; i < configured.n; i++) {
		const struct proxy_row *row = &configured.at[i];

		if (has_moved(m, row, runtime))
			sql[n++] = arena_printf(a,
			    "DELETE FROM mysql_servers WHERE hostgroup_id "
			    "= %u AND hostname = %s AND port = %u",
			    row->hostgroup, proxy_literal(row->key.host, a),
			    row->key.port);
	}
	*statement = sql;
	return n;
}

const struct proxy_row *
monitor_stale_writer(const struct proxy_monitor *m,
    struct proxy_rows configured, struct proxy_rows runtime)
{
	for (size_t i = 0; i < configured.n; i++)
		if (configured.at[i].hostgroup == m->hostgroup[0] &&
		    has_moved(m, &configured.at[i], runtime))
			return &configured.at[i];
	return NULL;
}
