/* SPDX-License-Identifier: Apache-2.0 */
/* The order of semi-sync replicas; see semi.h. */
#include "config.h"

#include "plan/rules/semi.h"

static bool
goes_before(const struct world *w, const struct instance *a,
    const struct instance *b)
{
	const struct control *c = w->control;

	if (a->semi_sync_priority != b->semi_sync_priority)
		return a->semi_sync_priority > b->semi_sync_priority;
	if (c != NULL && control_rule(c, a->key) != control_rule(c, b->key))
		return control_rule(c, a->key) < control_rule(c, b->key);
	return key_cmp(a->key, b->key) < 0;
}

int64_t
semi_place(const struct world *w, const struct instance *in)
{
	int64_t before = 0;

	for (size_t i = 0; i < w->n; i++) {
		const struct member *m = w->at[i];

		before += key_eq(m->in->source_key, in->source_key) &&
		    m->in->semi_sync_priority > 0 &&
		    world_is_fresh(w, m) && instance_is_running(m->in) &&
		    goes_before(w, m->in, in);
	}
	return before;
}

bool
semi_blocks_applier(const struct instance *in)
{
	return in->log_replica_updates && in->semi_sync_source_status &&
	    in->semi_sync_source_clients < server_durability(in).acks;
}
