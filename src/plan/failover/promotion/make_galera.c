/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Galera nodes as sources of asynchronous replicas. Every node is a topology
 * root and accepts writes, so a replica is never promoted in place of one. It
 * moves to another node; see make_failover_group.c.
 */
#include "config.h"

#include <string.h>

#include "plan/make.h"

bool
galera_is_running_peer(const struct world *w, const struct member *node,
    const struct member *other)
{
	const struct instance *in = other->in;

	return !key_eq(in->key, node->in->key) && in->wsrep_on &&
	       in->wsrep_cluster_uuid[0] != '\0' &&
	       strcmp(in->wsrep_cluster_uuid, node->in->wsrep_cluster_uuid) ==
		   0 &&
	       world_is_fresh(w, other) && in->wsrep_ready;
}

bool
galera_shares_gtids(const struct instance *in)
{
	return !may_is_mariadb(in) || in->wsrep_gtid_mode;
}

static const struct member *
find_running_peer(const struct world *w, const struct member *node)
{
	for (size_t i = 0; i < w->n; i++)
		if (galera_is_running_peer(w, node, w->at[i]))
			return w->at[i];
	return NULL;
}

const char *
galera_outlook(const struct world *w, const struct member *node)
{
	if (!galera_shares_gtids(node->in))
		return "the primary is a Galera node, so no replica is promoted. "
		       "Its replicas cannot move to another node either. Set wsrep_gtid_mode=ON on all nodes";
	if (find_running_peer(w, node) == NULL)
		return "the primary is a Galera node, so no replica is promoted. "
		       "No other running node is known for its replicas. Discover the other nodes";
	return "the primary is a Galera node, so no replica is promoted. "
	       "If it fails, its replicas move to another node";
}

/* The server that the operation would replace with one of its replicas. */
static const struct member *
find_replaced(const struct making *m)
{
	const struct member *named = world_find(m->w, m->r->server);

	if (named != NULL && plan_has_flag(m->r->op, PLAN_PROMOTES))
		return world_find(m->w, named->in->source_key);
	return plan_has_flag(m->r->op, PLAN_FAILOVER | PLAN_SWITCHOVER) ? named
									: NULL;
}

enum err_code
make_check_galera(struct making *m)
{
	const struct member *node = find_replaced(m), *peer;
	const char *name;
	bool reachable;

	if (node == NULL || !node->in->wsrep_on)
		return ERR_NONE;
	name = make_name(m, node->in->key);
	peer = find_running_peer(m->w, node);
	reachable = world_is_fresh(m->w, node);
	if (peer != NULL)
		return err_set(m->err, ERR_INVALID,
		    "%s is a Galera node, and its Galera cluster is running on %s. "
		    "Promoting an asynchronous replica would cause split brain. "
		    "Use relocate to move replicas to another node",
		    name, make_name(m, peer->in->key));
	if (reachable && node->in->wsrep_cluster_size > 1)
		return err_set(m->err, ERR_INVALID,
		    "%s is a Galera node, and other nodes are running. "
		    "Promoting an asynchronous replica would cause split brain. "
		    "Stop the other nodes first",
		    name);
	if (!reachable && !waives(m->r, WAIVE_AUTHORITY) &&
	    plan_has_flag(m->r->op, PLAN_FAILOVER))
		return err_set(m->err, ERR_INVALID,
		    "%s is a Galera node, and other nodes may be running. "
		    "If all of them are down, use force-master-failover",
		    name);
	return ERR_NONE;
}
