/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a cluster would survive the loss of its primary's data center. */
#include "config.h"

#include <string.h>

#include "plan/rules/durability.h"
#include "status/status.h"
#include "recovery/dry_run.h"

struct placement {
	unsigned local, remote;	      /* reachable replicas */
	uint64_t local_acknowledgers; /* of the primary's commits */
};

/* As in DurabilityAcrossDataCenters, an unknown data center counts as local. */
static struct placement
count_replicas(const struct status *s, const struct instance *primary)
{
	struct placement n = { 0 };

	for (size_t i = 0; i < s->members; i++) {
		const struct status_member *r = &s->member[i];
		const struct instance *in;

		if (r == s->primary || !r->reachable)
			continue;
		in = r->m->in;
		if (in->data_center[0] != '\0' &&
		    strcmp(in->data_center, primary->data_center) != 0) {
			n.remote++;
			continue;
		}
		n.local++;
		/* Without a recorded set, a failover assumes that any replica
		 * has acknowledged. */
		n.local_acknowledgers +=
		    key_eq(in->source_key, primary->key) && in->io_running &&
		    (in->semi_sync_replica_status ||
			s->c.world->policy->durability.mode == DURABILITY_OFF);
	}
	return n;
}

static bool
would_commits_wait(
    const struct world *w, const struct member *successor, const char *lost)
{
	uint64_t left = 0;

	for (size_t i = 0; i < w->n; i++) {
		const struct member *m = w->at[i];

		left += m != successor && world_is_fresh(w, m) &&
			strcmp(m->in->data_center, lost) != 0 &&
			durability_may_acknowledge(w, m->in, successor->in);
	}
	return w->policy->durability.mode == DURABILITY_WAIT &&
	       left < durability_wanted(w, successor->in);
}

void
status_check_data_center(struct status *s)
{
	const struct plan_policy *policy = s->c.world->policy;
	bool managed = policy->durability.mode != DURABILITY_OFF;
	bool promised = managed && policy->durability.remote, waits, only_copy;
	const char *why = NULL, *fix = NULL;
	const struct instance *in;
	struct forecast_concern *c;
	const struct member *successor = NULL;
	struct placement n;

	/* Without a plan, other conditions say why no failover is possible. */
	if (!s->f->planned || !status_is_writable(s->primary) ||
	    !key_eq(s->primary->key, s->f->primary) ||
	    s->primary->m->in->data_center[0] == '\0')
		return;
	in = s->primary->m->in;
	n = count_replicas(s, in);
	waits = in->semi_sync_source_enabled && in->semi_sync_source_status;
	only_copy =
	    !waits || (n.local_acknowledgers > 0 &&
			  n.local_acknowledgers >= in->semi_sync_wait_count);

	if (n.remote == 0) {
		why = "no replica in another data center is reachable";
	} else if (policy->recover.same_data_center) {
		why =
		    "PreventCrossDataCenterMasterFailover forbids the failover";
		fix = "Set PreventCrossDataCenterMasterFailover to false";
	} else if (only_copy) {
		why =
		    waits
			? "its replicas there may have the only copy of a commit"
			: "replication is asynchronous, so the latest commits can be lost";
		if (promised)
			fix =
			    "Repair or add a direct semi-sync replica in another data center";
		else if (managed)
			fix = "Set DurabilityAcrossDataCenters to true";
		else
			fix =
			    "Set DurabilityPolicy to wait, and DurabilityAcrossDataCenters to true";
	} else if (n.local == 0) {
		return; /* the same as the loss of the primary, which the
			   verdict covers */
	} else {
		why = dry_run_data_center(
		    &(struct dry_run){ .w = s->c.world,
			.primary = s->f->primary,
			.op = recovery_op(s->f->judgement.kind),
			.a = &s->f->arena },
		    &successor);
		fix =
		    "Make a direct replica in another data center eligible for promotion";
	}
	if (successor != NULL &&
	    would_commits_wait(s->c.world, successor, in->data_center)) {
		why =
		    "after the failover, commits would wait for a semi-sync replica";
		fix = "Repair or add a replica in a third data center, "
		      "or set DurabilityPolicy to continue-alone";
	}
	if (why == NULL)
		return;
	c = status_add(s, CONCERN_DATA_CENTER_LOSS, in->key, "",
	    "is not protected against the loss of its data center %.60s: %s",
	    in->data_center, why);
	c->fix = fix;
	if (promised && only_copy)
		c->severity = SEVERITY_WARNING;
}
