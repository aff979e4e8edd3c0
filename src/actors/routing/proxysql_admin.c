/* SPDX-License-Identifier: Apache-2.0 */
/* Queries of ProxySQL's admin interface; see proxysql_admin.h. */
#include "config.h"

#include "actors/routing/proxysql_admin.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* A dead connection is given up early; an overloaded proxy then gets longer. */
#define STATEMENT_LIMIT DUR_S(2)
#define PATIENT_LIMIT DUR_S(8)

enum { SERVER_COLUMNS = 11, FIRST_SETTING = 6 };

void
admin_close(struct admin *a)
{
	connect_drop(a->connection);
	a->connection = NULL;
}

void
admin_begin(struct admin *a, const struct config *c, const char *address)
{
	struct connect_outcome outcome;
	struct key key;

	arena_reset(&a->arena);
	a->patient = a->err.code == ERR_IO || a->err.code == ERR_TIMEOUT;
	err_clear(&a->err);
	if (a->connection != NULL ||
	    key_parse(&key, address, PROXYSQL_ADMIN_PORT, &a->arena, &a->err) !=
		ERR_NONE)
		return;
	a->connection = connect_server(
	    &(struct connect_options){ .host = key.host,
		.port = key.port,
		.user = c->proxysql_admin_user,
		.password = c->proxysql_admin_password,
		.connect_limit = DUR_S(1),
		.limit = PATIENT_LIMIT,
		.tls = c->proxysql_admin_use_tls ? TLS_ALWAYS : TLS_NEVER,
		.verify = !c->proxysql_admin_ssl_skip_verify,
		.ca_file = c->proxysql_admin_ssl_ca_file,
		.cert_file = "",
		.key_file = "",
		.keys = "ProxySQLAdmin" },
	    0, 0, &outcome);
	if (a->connection == NULL)
		err_set(&a->err, outcome.code, "%s", outcome.text);
}

static struct text_table
query(struct admin *a, const char *sql, size_t columns)
{
	dur_t limit = a->patient ? PATIENT_LIMIT : STATEMENT_LIMIT;
	struct text_table t = { 0 };

	if (a->err.code != ERR_NONE)
		return t;
	if (blocking_query(a->connection, sql, limit, &t, &a->arena, &a->err) ==
	    ERR_IO) {
		admin_close(a);
		err_set(&a->err, ERR_IO, "%s, or no answer within %d s",
		    arena_strdup(&a->arena, a->err.text),
		    (int)(limit.us / DUR_S(1).us));
	}
	if (a->err.code == ERR_NONE && t.columns != columns) {
		err_set(&a->err, ERR_MALFORMED,
		    "expected %zu columns and received %zu. Check that this is the admin port of ProxySQL",
		    columns, t.columns);
		t.rows = 0;
	}
	return t;
}

void
admin_run(struct admin *a, const char *sql)
{
	if (a->read_only)
		err_set(&a->err, ERR_INVALID, "this node changes no proxy");
	else
		query(a, sql, 0);
}

static uint32_t
number(const char *text)
{
	return (uint32_t)strtoul(text, NULL, 10);
}

struct proxy_rows
admin_servers(struct admin *a, const char *table)
{
	struct text_table t = query(a,
	    arena_printf(&a->arena,
		"SELECT hostgroup_id, hostname, port, status, comment, weight, " PROXY_SETTINGS
		" FROM %s",
		table),
	    SERVER_COLUMNS);
	struct proxy_rows rows = {
		arena_alloc(&a->arena, (t.rows + 1) * sizeof *rows.at), t.rows
	};

	for (size_t i = 0; i < t.rows; i++) {
		const char **c = t.cell + i * t.columns;
		const char **s = c + FIRST_SETTING;

		rows.at[i] = (struct proxy_row){ .hostgroup = number(c[0]),
			.key = { c[1], number(c[2]) },
			.status = proxy_status_parse(c[3]),
			.shunned = strncasecmp(
				       c[3], "SHUNNED", strlen("SHUNNED")) == 0,
			.weight = number(c[5]),
			.comment = c[4],
			.settings = arena_printf(&a->arena,
			    "%u, %u, %u, %u, %u", number(s[0]), number(s[1]),
			    number(s[2]), number(s[3]), number(s[4])) };
	}
	return rows;
}

/* Older versions of ProxySQL lack some tables, which then count as empty. */
static struct text_table
query_if_exists(struct admin *a, const char *sql, size_t columns)
{
	bool had_failed = a->err.code != ERR_NONE;
	struct text_table t = query(a, sql, columns);

	if (!had_failed && a->err.code != ERR_NONE &&
	    strstr(a->err.text, "no such table") != NULL) {
		err_clear(&a->err);
		t.rows = 0;
	}
	return t;
}

static void
add_monitors(struct admin *a, struct proxy_monitors *all,
    const struct monitor_table *table, bool loaded)
{
	struct text_table t = query_if_exists(a,
	    arena_printf(&a->arena, "SELECT %s FROM %s%s%s", table->columns,
		loaded ? "runtime_" : "", table->name,
		table->has_active ? " WHERE active = 1" : ""),
	    table->hostgroups);
	struct proxy_monitor *at =
	    arena_alloc(&a->arena, (all->n + t.rows + 1) * sizeof *at);

	for (size_t i = 0; i < all->n; i++)
		at[i] = all->at[i];
	all->at = at;
	for (size_t i = 0; i < t.rows; i++) {
		struct proxy_monitor *m = &at[all->n++];

		*m = (struct proxy_monitor){ .table = table, .loaded = loaded };
		for (size_t k = 0; k < t.columns; k++)
			m->hostgroup[k] = number(t.cell[i * t.columns + k]);
	}
}

struct proxy_monitors
admin_monitors(struct admin *a)
{
	struct proxy_monitors all = { 0 };

	for (size_t i = 0; a->err.code == ERR_NONE && i < MONITOR_TABLES; i++)
		add_monitors(a, &all, &monitor_tables[i], false);
	for (size_t i = 0; a->err.code == ERR_NONE && i < MONITOR_TABLES; i++)
		add_monitors(a, &all, &monitor_tables[i], true);
	return all;
}

struct text_table
admin_variables(struct admin *a, const char *names)
{
	return query_if_exists(a,
	    arena_printf(&a->arena,
		"SELECT variable_name, variable_value FROM "
		"runtime_global_variables WHERE variable_name IN (%s)",
		names),
	    2);
}

uint64_t
admin_connections_used(struct admin *a, uint32_t hostgroup)
{
	struct text_table t = query(a,
	    arena_printf(&a->arena,
		"SELECT SUM(ConnUsed) FROM stats_mysql_connection_pool WHERE hostgroup = %u",
		hostgroup),
	    1);

	return t.rows > 0 ? number(t.cell[0]) : 0;
}
