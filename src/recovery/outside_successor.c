/* SPDX-License-Identifier: Apache-2.0 */
/* See outside_successor.h. */
#include "config.h"

#include "recovery/outside_successor.h"

#include <string.h>

#include "recovery/member_ahead.h"
#include "topology/position/history.h"

struct search {
	const struct world *world;
	const struct control_cluster_record *record;
	const struct instance *primary;
	struct arena *arena;
	struct key found;
};

/* Unrelated MariaDB clusters use the same GTIDs, so there they must be equal.
 */
static bool
continues(const struct instance *in, const struct instance *primary)
{
	struct history wanted;
	struct arena a;
	bool has;

	if (primary->server_uuid[0] == '\0')
		return primary->mariadb_binlog_pos[0] != '\0' &&
		       strcmp(in->mariadb_slave_pos,
			   primary->mariadb_binlog_pos) == 0;
	arena_init(&a);
	wanted = history_committed(primary, &a);
	has = !history_is_empty(wanted) &&
	      history_contains(history_executed(in, &a), wanted);
	arena_fini(&a);
	return has;
}

static void
consider(void *arg, const struct member *m)
{
	struct search *q = arg;
	const struct control *c = q->world->control;
	const struct control_cluster_record *own;

	if (!key_is_none(q->found) || instance_has_source(m->in) ||
	    m->health.last_seen.us == 0 || !continues(m->in, q->primary))
		return;
	/* A successor that has restarted or failed is known by its own writes.
	 */
	if ((m->in->read_only || !world_is_fresh(q->world, m)) &&
	    !member_has_own_writes(m->in, q->primary, q->arena))
		return;
	own = record_of(c, m->in->key);
	/* A cluster of the same backup was a separate one already. */
	if (own == NULL ||
	    (own->id != q->record->id && !record_is_restored(c, own)))
		q->found = key_dup(m->in->key, q->arena);
}

static bool
was_seen_writable(
    const struct control *c, const struct control_cluster_record *r)
{
	return !record_is_restored(c, r) &&
	       (record_baseline(c, r) != NULL ||
		   record_tenure(c, r)->cause != CAUSE_DISCOVERY);
}

struct key
find_outside_successor(const struct world *w,
    const struct control_cluster_record *r, struct arena *a)
{
	const struct member *primary = world_find(w, r->primary);
	struct search q = {
		.world = w, .record = r, .arena = a, .found = KEY_NONE
	};

	if (w->each_root == NULL || primary == NULL || w->n < 2 ||
	    !primary->in->read_only || was_seen_writable(w->control, r))
		return KEY_NONE;
	q.primary = primary->in;
	w->each_root(w->each_root_arg, consider, &q);
	return q.found;
}
