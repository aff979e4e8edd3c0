/* SPDX-License-Identifier: Apache-2.0 */
/* Ends an operation whose cluster's primary does not respond; see
 * run_preempt(). */
#include "config.h"

#include "actors/operation/mover_state.h"

/* At its end, an operation waits for a probe of each of its servers. */
static void
skip_final_probe(struct mover *mv, struct ctx *ctx)
{
	struct mover_ask *a, *next;

	HASH_ITER(hh, mv->asks, a, next)
	{
		if (a->what != ASK_PROBE ||
		    !key_eq(run_plan(mv->run)->server[a->server].key,
			mv->silent_primary))
			continue;
		mover_ask_free(mover_answered(mv, a->serial));
		mover_ended_one(mv, ctx);
		return;
	}
}

/*
 * A failover or promote is stopped only by the failure of its own new primary.
 * A brief operation, such as the reconnect check itself, has short timeouts.
 */
static bool
is_exempt(const struct mover *mv, struct key primary)
{
	const struct plan *p = mv->run != NULL ? run_plan(mv->run) : &mv->plan;

	if (mv->request.op != NULL &&
	    plan_has_flag(mv->request.op, PLAN_FAILOVER))
		return mv->run == NULL || !run_is_promoted(mv->run) ||
		       !key_eq(primary, p->chosen);
	return p->brief;
}

void
mover_preempt(
    struct mover *mv, struct ctx *ctx, const struct msg_mover_preempt *m)
{
	struct key primary = { m->host, m->port };
	char name[KEY_TEXT_MAX];
	const char *why;

	if (is_exempt(mv, primary))
		return;
	mv->silent_primary = key_dup(primary, &mv->arena);
	if (mv->state == MOVER_ENDING) {
		skip_final_probe(mv, ctx);
		return;
	}
	why = arena_printf(&mv->arena,
	    "canceled, because the primary %s does not respond",
	    key_text(primary, name));
	if (mv->state != MOVER_RUNNING) {
		mv->cancelled = why; /* it ends when it has its locks */
		return;
	}
	if (mv->cancelled == NULL && !run_is_promoted(mv->run)) {
		mv->cancelled = why;
		mover_hurry(mv, ctx);
	}
	run_preempt(mv->run, primary, m->confirmed, why, act_now(ctx));
	mover_drive(mv, ctx);
}
