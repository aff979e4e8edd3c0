/* SPDX-License-Identifier: Apache-2.0 */
/* Stops recoveries that would delay one with a higher rank. */
#include "config.h"

#include <string.h>

#include "actors/recovery/recoveries_state.h"

static void
stop(struct ctx *ctx, const struct trouble *t)
{
	act_send(ctx, t->actor, recovery_stop,
	    .why = "a recovery with higher priority is starting");
}

void
preempt_in_cluster(
    struct recoveries *rs, struct ctx *ctx, const struct trouble *by)
{
	struct trouble *t, *next;

	HASH_ITER(hh, rs->all, t, next)
	if (t != by && t->state == RUNNING &&
	    strcmp(t->cluster, by->cluster) == 0)
		stop(ctx, t);
}

void
preempt_own_repair(struct trouble *t, struct ctx *ctx)
{
	struct failure f;

	if (t->state != RUNNING)
		return;
	if (failure_open(&f, ctx, trouble_key(t)) && f.verdict.confirmed &&
	    recovery_is_preempted(t->kind, f.an->code)) {
		t->unregistered = t->is_next = true;
		stop(ctx, t);
	}
	failure_close(&f);
}
