/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The statements that make the two hostgroups of a cluster in ProxySQL match
 * its routing. Pure.
 *
 * orchestrator owns the rows of cluster members, and rows whose comment ends
 * with its marker. The marker holds the cluster id and the epoch. Every
 * statement has no effect once a row has a later epoch, so a former leader
 * cannot restore a stale primary.
 */
#ifndef ORC_ACTORS_ROUTING_PROXYSQL_PLAN_H
#define ORC_ACTORS_ROUTING_PROXYSQL_PLAN_H

#include "base/arena.h"
#include "base/buf.h"
#include "topology/key.h"

enum proxy_status { PROXY_ONLINE, PROXY_SOFT, PROXY_HARD, PROXY_KEEP };

/* A row of mysql_servers or runtime_mysql_servers. */
struct proxy_row {
	uint32_t hostgroup;
	struct key key;
	enum proxy_status status;
	bool shunned; /* ONLINE, but ProxySQL avoids it for errors or lag */
	uint32_t weight;
	const char *comment;
	const char *settings; /* the values of PROXY_SETTINGS, as SQL */
};

/* A new row inherits these from an existing row of its hostgroup. */
#define PROXY_SETTINGS                                                 \
	"compression, max_connections, max_replication_lag, use_ssl, " \
	"max_latency_ms"

struct proxy_rows {
	struct proxy_row *at;
	size_t n;
};

struct proxy_routing {
	uint64_t cluster, epoch;
	uint32_t writer_hostgroup, reader_hostgroup;
	struct proxy_rows wanted; /* each member in both hostgroups */
	bool
	    lacks_primary; /* it was forgotten, and may still take the writes */
	struct proxy_row *fallback; /* the writer's row as a reader; or NULL */
};

/* Both texts are "" if there is no problem. */
struct proxy_problem {
	const char *text, *fix;
};

#define PROXY_NO_PROBLEM ((struct proxy_problem){ "", "" })

struct proxy_plan {
	const char **statement;
	size_t statements;
	const char **difference; /* from the runtime table */
	size_t differences;
	struct proxy_problem obstacle; /* needs an operator */
	bool misroutes; /* the obstacle would outlast a change of the primary */
};

/* The text and the fix as sentences; "" if there is no problem. */
const char *proxy_problem_text(struct proxy_problem problem, struct arena *a);

const char *proxy_status_name(enum proxy_status status);
/* SHUNNED is ProxySQL's own temporary state of an ONLINE server. */
enum proxy_status proxy_status_parse(const char *name);

/* The row with the same hostgroup and server, or NULL. */
const struct proxy_row *
proxy_find_row(struct proxy_rows rows, const struct proxy_row *like);
/* The text as an SQL expression. */
const char *proxy_literal(const char *text, struct arena *a);

/* Whether the cluster has readers, and ProxySQL would use none of them. */
bool proxy_avoids_all_readers(
    const struct proxy_routing *routing, struct proxy_rows runtime);
/* The cluster id in the marker of the row; 0: it has none. */
uint64_t proxy_marked_cluster(const struct proxy_row *row);
/*
 * Ends a drain of the writer hostgroup. It has no effect in a later epoch, so
 * it is safe after the loss of leadership.
 */
const char *
proxy_undrain_statement(const struct proxy_routing *routing, struct arena *a);

struct proxy_plan proxy_plan(const struct proxy_routing *routing,
    struct proxy_rows configured, struct proxy_rows runtime, struct arena *a);

#endif
