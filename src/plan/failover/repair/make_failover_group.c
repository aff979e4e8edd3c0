/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A member of a replication group is dead, and others replicated from it: they
 * go to a member that is online.  The group itself replaces its primary.  The
 * same applies to a Galera node.
 *
 * From: logic/topology_recovery.go, 3.2.6,
 * RecoverDeadReplicationGroupMemberWithReplicas, which picks one at random.
 */
#include "config.h"

#include <string.h>

#include "plan/rules/candidate.h"
#include "plan/make.h"

static bool
is_online_peer(const struct making *m, const struct member *dead,
    const struct member *s)
{
	if (dead->in->wsrep_on)
		return galera_is_running_peer(m->w, dead, s) &&
		    galera_shares_gtids(s->in);
	return s != dead && strcmp(s->in->group_name, dead->in->group_name) == 0 &&
	    strcmp(s->in->group_member_state, "ONLINE") == 0;
}

static bool
can_take(const struct making *m, const struct member *dead,
    const struct member *s)
{
	return is_online_peer(m, dead, s) &&
	    world_is_fresh(m->w, s) && candidate_unfit(m->w, s) == NULL &&
	    candidate_unwanted(m->w, s, &m->p->arena) == NULL;
}

/* Near ones first, and the primary has enough to do. */
static int
cmp_members(const struct member *dead, const struct member *a,
    const struct member *b)
{
	const char *dc = dead->in->data_center;
	int d = (strcmp(b->in->data_center, dc) == 0) -
	    (strcmp(a->in->data_center, dc) == 0);

	if (d == 0)
		d = instance_is_group_primary(a->in) -
		    instance_is_group_primary(b->in);
	if (d == 0)
		d = (a->in->replicas.n > b->in->replicas.n) -
		    (a->in->replicas.n < b->in->replicas.n);
	return d != 0 ? d : key_cmp(a->in->key, b->in->key);
}

static const struct member **
find_members(struct making *m, const struct member *dead, size_t *n)
{
	const struct member **at = arena_alloc(&m->p->arena,
	    (m->w->n + 1) * sizeof *at);

	*n = 0;
	for (size_t i = 0; i < m->w->n; i++) {
		size_t k = *n;

		if (!can_take(m, dead, m->w->at[i]))
			continue;
		for (; k > 0 && cmp_members(dead, m->w->at[i], at[k - 1]) < 0;
		     k--)
			at[k] = at[k - 1];
		at[k] = m->w->at[i];
		++*n;
	}
	return at;
}

/* The nodes are read first: a replica may have more than their last probes show. */
static enum err_code
recover_galera(struct making *m, const struct member *dead)
{
	const char *name = make_name(m, dead->in->key);
	const struct member **at;
	size_t n;

	m->p->title = plan_text(m->p, "move the replicas of the Galera node %s", name);
	if (!galera_shares_gtids(dead->in))
		return err_set(m->err, ERR_UNSUPPORTED, "%s has wsrep_gtid_mode=OFF, "
		    "so its GTIDs are not valid on other Galera nodes. Start the "
		    "node, or repoint its replicas manually", name);
	at = find_members(m, dead, &n);
	if (n == 0 && m->stage <= 1)
		return err_set(m->err, ERR_NOT_FOUND, "no other node of the Galera "
		    "cluster of %s is known, running and suitable as a source. "
		    "Discover the other nodes. If all are down, use "
		    "force-master-failover to promote a replica", name);
	if (m->stage > 0)
		return make_orphans(m, dead, at, n);
	make_gone(m, dead);
	for (size_t i = 0; i < n; i++)
		make_look_at(m, at[i], "read its Galera state and GTID position");
	make_bulk(m, m->w->policy->side_by_side);
	m->p->stage = 1;
	return ERR_NONE;
}

enum err_code
make_failover_group(struct making *m)
{
	const struct member *dead, **at;
	enum err_code code = make_known(m, m->r->server, &dead);
	size_t n;

	if (code != ERR_NONE)
		return code;
	if (dead->in->wsrep_on)
		return recover_galera(m, dead);
	m->p->title = plan_text(m->p, "recover the replicas of the Group "
	    "Replication member %s",
	    make_name(m, m->r->server));
	if (dead->in->group_name[0] == '\0')
		return err_set(m->err, ERR_INVALID, "%s is not a Group "
		    "Replication member", make_name(m, m->r->server));
	at = find_members(m, dead, &n);
	if (n == 0 && m->stage == 0)
		return err_set(m->err, ERR_NOT_FOUND, "no other member of the "
		    "group %s is online and suitable as a source",
		    dead->in->group_name);
	if (m->stage == 0)
		make_gone(m, dead);
	return make_orphans(m, dead, at, n);
}
