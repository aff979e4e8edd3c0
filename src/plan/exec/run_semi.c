/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Semi-sync before a start: should this replica acknowledge?
 *
 * Counts are signed: with more clients than the source waits for, nobody has to
 * be switched on.
 */
#include "config.h"

#include "plan/exec/run_impl.h"

#include "analysis/note.h"
#include "plan/rules/semi.h"

static enum semi
by_promotion_rule(const struct run *r, const struct instance *in)
{
	enum promotion_rule rule = note_rule(r->world->control, in);

	return rule == RULE_MUST_NOT ? SEMI_OFF : SEMI_ON;
}

enum semi
run_semi_sync(struct run *r, unsigned server)
{
	const struct instance *in = run_in(r, server);
	const struct plan_policy *p = r->world->policy;
	const struct member *source;
	int64_t missing;

	if (!p->semi_sync_exact && !p->semi_sync_enough)
		return by_promotion_rule(r, in);
	source = world_find(r->world, in->source_key);
	if (source == NULL || !source->in->semi_sync_source_enabled)
		return SEMI_ASIS;
	if (p->semi_sync_exact)
		return semi_place(r->world, in) <
		    (int64_t)source->in->semi_sync_wait_count ? SEMI_ON :
		    SEMI_OFF;
	missing = (int64_t)source->in->semi_sync_wait_count -
	    (int64_t)source->in->semi_sync_source_clients;
	return missing > 0 && semi_place(r->world, in) < missing ? SEMI_ON : SEMI_ASIS;
}
