/* SPDX-License-Identifier: Apache-2.0 */
/* What others read of the raft group: who leads, and whether this node may act. */
#include "config.h"

#include <string.h>

#include "actors/consensus/consensus.h"

const struct raft_shared *
raft_shared_ref(struct ctx *ctx)
{
	return board_get(ctx, BOARD_RAFT, "raft");
}

uint64_t
raft_acting(struct ctx *ctx)
{
	const struct raft_shared *r;
	uint64_t term;

	if (addr_is_none(app_of(ctx)->consensus))
		return 0;
	r = raft_shared_ref(ctx);
	term = r != NULL && strcmp(r->state, "Leader") == 0 &&
	    (!r->by_lease || raft_leads(r, act_now(ctx))) ? r->term :
	    RAFT_NOT_ACTING;
	shared_unref(r);
	return term;
}

bool
raft_is_certain(struct ctx *ctx)
{
	const struct raft_shared *r;
	bool certain;

	if (addr_is_none(app_of(ctx)->consensus))
		return true;
	r = raft_shared_ref(ctx);
	certain = r != NULL && act_now(ctx).us < r->until.us;
	shared_unref(r);
	return certain;
}
