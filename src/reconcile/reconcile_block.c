/* SPDX-License-Identifier: Apache-2.0 */
/* Ends the block after a failover once the cluster has healed. */
#include "config.h"

#include <inttypes.h>

#include "control/feature.h"
#include "control/job.h"
#include "reconcile/reconcile_pass.h"

/* A released server has left the cluster, so it is not awaited. */
static bool
is_healed(const struct pass *p)
{
	if (p->record->progress != PROGRESS_STABLE || !pass_primary_writable(p))
		return false;
	for (size_t i = 0; i < p->others; i++) {
		const struct subject *s = &p->other[i];

		if (s->row->role != ROLE_RELEASED &&
		    (s->row->role != ROLE_REPLICA || !s->seen ||
			!instance_is_running(s->in) ||
			server_hold(p->c, s->key) != HOLD_NONE ||
			pass_top(p, s->m) != p->primary.m))
			return false;
	}
	return pass_count_replicas(p, false) > 0;
}

static void
shorten_block(struct pass *p, const struct control_recovery *r, wall_t until)
{
	const char *why = "All servers replicate again, so automatic failover "
			  "is no longer blocked";
	char time[WALL_TEXT_MAX];

	if (until.us > p->w->now.us)
		why = arena_printf(p->arena,
		    "All servers replicate again, but "
		    "RecoveryPeriodMaxFailovers blocks automatic failover "
		    "until %s",
		    wall_text(until, time));
	pass_log(p, LOG_NOTICE, "%s (primary %s, recovery %" PRIu64 ")", why,
	    p->primary.name, r->id);
	PASS_COMMAND(p, shorten_block, .id = r->id, .until = until, .why = why,
	    .owner = p->in->owner);
}

bool
rule_end_block(struct pass *p)
{
	const struct failover_limit limit = p->in->policy.limit;
	const struct control_recovery *r;
	struct control_iter it;
	wall_t until;

	if (limit.failovers <= 1 || feature_level(p->c) < FEATURE_4_2 ||
	    p->tenure->cause == CAUSE_DISCOVERY || !is_healed(p))
		return false;
	until = failover_limit_next(limit, p->c, p->record, p->w->now);
	control_each(p->c, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL)
		if (!r->acknowledged && r->blocks_until.us > until.us &&
		    recovery_replaced_primary(p->c, r, p->record))
			shorten_block(p, r, until);
	return false;
}
