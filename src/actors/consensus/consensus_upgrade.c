/* SPDX-License-Identifier: Apache-2.0 */
/* The feature levels of the other raft nodes; see control/feature.h. */
#include "config.h"

#include <stdio.h>

#include "actors/consensus/consensus_state.h"
#include "actors/state/control.h"
#include "control/feature.h"

unsigned
consensus_active_level(struct ctx *ctx)
{
	const struct control_shared *c =
	    board_get(ctx, BOARD_CONTROL, "control");
	unsigned level = feature_level(c != NULL ? c->control : NULL);

	shared_unref(c);
	return level;
}

/*
 * A member that is down may come back with the previous release. Locking it out
 * would leave the group without its vote, so the upgrade waits for it.
 */
void
upgrade_show(const struct consensus *c, struct raft_shared *r, mono_t now)
{
	for (unsigned i = 0; i < c->nodes; i++) {
		const struct node *n = &c->node[i];

		if (n->outdated && (n->up || (n->sought.us != 0 &&
						 mono_sub(now, n->sought).us <
						     SOUGHT_FOR.us))) {
			snprintf(r->upgrade_blocker, sizeof r->upgrade_blocker,
			    "%s runs the previous release. Upgrade it",
			    n->address);
			return;
		}
	}
	for (unsigned i = 0; i < r->n; i++)
		if (!r->member[i].up) {
			snprintf(r->upgrade_blocker, sizeof r->upgrade_blocker,
			    "%s is not connected. Start it, or remove it with "
			    "raft-remove-peer",
			    r->member[i].address);
			return;
		}
}

void
upgrade_disconnect_outdated(struct consensus *c, struct ctx *ctx)
{
	for (unsigned i = 0; i < c->nodes; i++) {
		struct node *n = &c->node[i];

		if (n->up && n->outdated &&
		    consensus_active_level(ctx) == FEATURE_SUPPORTED) {
			n->up = false;
			act_send(ctx, n->peer, peer_again);
		}
	}
}
