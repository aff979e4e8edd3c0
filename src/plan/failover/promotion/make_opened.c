/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replicas that were made writable while the primary was down. Clients may use
 * one, so a failover to another server would open a second writer. The cluster
 * record has read_only from when the primary was last in service.
 */
#include "config.h"

#include "plan/failover/promotion/make_failover.h"
#include "topology/position/compare.h"

static bool
was_read_only(const struct world *w, const struct instance *in)
{
	const struct control_cluster_member *row =
	    record_member(w->control, in->key);

	return row != NULL && row->role == ROLE_REPLICA && row->read_only &&
	       instance_has_source(in) && !in->is_co_primary;
}

/* Whether an earlier stage has made the server read-only. */
static bool
was_fenced(const struct plan *p, struct key key)
{
	for (size_t i = 0; i < p->steps; i++)
		if (p->step[i].verb == DO_READ_ONLY &&
		    key_eq(p->server[p->step[i].server].key, key))
			return true;
	return false;
}

/* Errant transactions from before the failure do not count. */
static bool
has_new_commits(struct making *m, const struct member *r,
    const struct member *old, const struct member *chosen)
{
	const struct control *c = m->w->control;
	const struct control_baseline *baseline =
	    record_baseline(c, record_of(c, r->in->key));
	struct arena *a = &m->p->arena;
	const char *identity = server_identity(r->in, a);
	struct history shared =
	    history_union(history_union(history_logged(old->in, a),
			      history_logged(chosen->in, a), a),
		history_parse(r->in->mariadb_slave_pos, a), a);

	if (r->health.errant_grows)
		return true;
	if (baseline != NULL &&
	    control_lists(baseline->errant, make_name(m, r->in->key)))
		return false;
	/* On MariaDB, another server's higher sequence number proves nothing.
	 */
	return history_lacks(history_of_origin(shared, identity, a),
	    history_of_origin(history_committed(r->in, a), identity, a));
}

enum err_code
make_fence_opened(
    struct making *m, const struct member *old, const struct member *chosen)
{
	for (size_t i = 0; i < m->w->n; i++) {
		const struct member *r = m->w->at[i];
		const char *name;

		if (key_eq(r->in->key, chosen->in->key) ||
		    !world_is_fresh(m->w, r) ||
		    (r->in->read_only && (m->stage == STAGE_CATCH_UP ||
					     !was_fenced(m->p, r->in->key))) ||
		    !was_read_only(m->w, r->in))
			continue;
		name = make_name(m, r->in->key);
		if (has_new_commits(m, r, old, chosen)) {
			if (!promise_is_waived(m))
				return err_set(m->err, ERR_INVALID,
				    "%s was made writable after %s failed, and has committed "
				    "transactions that %s lacks. Choose the primary with promote",
				    name, make_name(m, old->in->key),
				    make_name(m, chosen->in->key));
			plan_warn(m->p,
			    "the transactions that %s has committed since the failure are given up",
			    name);
		}
		/* A replica that did not answer this failover must not end it.
		 */
		if (!r->in->read_only &&
		    !plan_found(m->p, m->w, r->in->key)->silent)
			make_quick_step(m, r, DO_READ_ONLY, 0,
			    "it was made writable after the primary failed; prevent split brain");
	}
	return ERR_NONE;
}
