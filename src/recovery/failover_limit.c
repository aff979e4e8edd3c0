/* SPDX-License-Identifier: Apache-2.0 */
/* The limit on automatic failovers of one cluster; see failover_limit.h. */
#include "config.h"

#include "recovery/failover_limit.h"

#include "control/recovery_kind.h"

bool
recovery_replaced_primary(const struct control *c,
    const struct control_recovery *r,
    const struct control_cluster_record *cluster)
{
	const struct control_cluster_record *found;
	struct arena a = { 0 };

	if (!r->successful || cluster == NULL ||
	    !recovery_kind_promotes(recovery_kind_named(r->kind)))
		return false;
	/* Either server may have been forgotten since. */
	found = record_of(c, key_of_text(r->successor, &a));
	if (found == NULL)
		found = record_of(c, r->failed);
	arena_fini(&a);
	return found != NULL && found->id == cluster->id;
}

wall_t
failover_limit_next(struct failover_limit limit, const struct control *c,
    const struct control_cluster_record *cluster, wall_t now)
{
	struct arena a = { 0 };
	/* A ring: when each of the latest failovers stops counting. */
	wall_t *expiry = arena_alloc(&a, limit.failovers * sizeof *expiry);
	const struct control_recovery *r;
	struct control_iter it;
	wall_t next = now;
	size_t n = 0;

	control_each(c, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL) {
		wall_t end = wall_add(r->began, limit.period);

		if (r->forced || end.us <= now.us ||
		    !recovery_replaced_primary(c, r, cluster))
			continue;
		if (r->acknowledged)
			n = 0;
		else
			expiry[n++ % limit.failovers] = end;
	}
	if (n >= limit.failovers)
		next = expiry[n % limit.failovers];
	arena_fini(&a);
	return next;
}
