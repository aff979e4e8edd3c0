/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The one step of DurabilityPolicy that a pause does not stop. No server starts
 * as a semi-sync replica, so restarting the replicas in turn during a pause
 * would otherwise block all commits.
 */
#include "config.h"

#include "control/ack_set.h"
#include "control/job.h"
#include "plan/rules/durability.h"
#include "reconcile/reconcile_pass.h"

bool
rule_enable_acks_in_pause(struct pass *p, const struct subject *s)
{
	const struct control_ack_set *set = ack_set_of(p->c, p->primary.key);
	struct attempt *a;

	if (set == NULL || !s->seen || !ack_list_has(set->members, s->key) ||
	    p->w->policy->durability.mode == DURABILITY_OFF)
		return false;
	a = pass_attempt(p, s);
	if (s->in->semi_sync_replica_enabled) {
		if (s->m->health.uptime >= UPTIME_MIN_S)
			a->semi_sync_boot = server_booted(s->m);
		return false;
	}
	/* Without a restart, an operator has disabled semi-sync. */
	if (!record_is_paused(p->record, p->w->now) ||
	    !server_restarted(s->m,
		a->semi_sync_boot.us != 0 ? a->semi_sync_boot : set->since))
		return false;
	if (!pass_primary_writable(p) || p->undecided ||
	    p->record->recovery != 0 || p->record->conflict ||
	    !key_eq(s->in->source_key, p->primary.key) || !s->in->io_running ||
	    server_hold(p->c, s->key) != HOLD_NONE ||
	    server_excluded(p->c, s->in) != NULL ||
	    !durability_is_allowed(p->w, s->in, p->primary.in) ||
	    durability_is_unwanted(p->w, s->in) ||
	    pass_operate(p, s, FOR_SEMI_SYNC, "enable-semi-sync-replica",
		KEY_NONE) == NULL)
		return false;
	pass_log(p, LOG_NOTICE,
	    "Enabling semi-sync on the recorded replica %s, which has restarted during the pause",
	    s->name)
	    ->audit_type = "durability";
	return true;
}
