/* SPDX-License-Identifier: Apache-2.0 */
/* The freshness of replicated state; see current.h. */
#include "config.h"

#include "actors/consensus/current.h"

#include "actors/consensus/consensus.h"
#include "base/mem.h"

struct current {
	struct shared shared;
	mono_t until;
};

static void
free_current(struct shared *s)
{
	mem_free(s);
}

void
state_publish_current(struct ctx *ctx, mono_t until)
{
	struct current *c = mem_zalloc(sizeof *c);

	shared_init(&c->shared, free_current);
	c->until = until;
	board_put(ctx, BOARD_CURRENT, "current", c);
}

bool
state_is_current(struct ctx *ctx)
{
	const struct raft_shared *raft;
	const struct current *c;
	bool current;

	if (addr_is_none(app_of(ctx)->consensus))
		return true;
	raft = raft_shared_ref(ctx);
	c = board_get(ctx, BOARD_CURRENT, "current");
	current = raft != NULL && raft->healthy &&
		  (raft_leads(raft, act_now(ctx)) ||
		      (c != NULL && act_now(ctx).us < c->until.us));
	shared_unref(c);
	shared_unref(raft);
	return current;
}
