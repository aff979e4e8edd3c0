/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A gate can open long after the last health check, as at the end of a downtime
 * in which the server was restarted. The check is then repeated before the
 * recovery begins.
 */
#include "config.h"

#include "actors/recovery/recoveries_state.h"

/* A recovery waits for at most one check in this time. */
#define RECHECK_EVERY DUR_S(5)
#define RECHECK_TICK DUR_MS(10)
#define PROBE_LIMIT DUR_S(20)

bool
recheck_is_pending(struct recoveries *rs, struct ctx *ctx, struct trouble *t,
    const struct failure *f)
{
	const struct health *h = &f->m->health;
	dur_t valid_for = network_limit(NET_RECHECK, h->round_trip);

	if (h->error_code != ERR_UNREACHABLE ||
	    wall_sub(act_wall(ctx), h->last_checked).us < valid_for.us)
		return false;
	if (mono_sub(act_now(ctx), t->rechecked).us >= RECHECK_EVERY.us) {
		t->rechecked = act_now(ctx);
		act_request(ctx, app_of(ctx)->directory, server_probe,
		    PROBE_LIMIT, .host = f->key.host, .port = f->key.port);
	}
	tick_within(rs, ctx, RECHECK_TICK);
	return mono_sub(act_now(ctx), t->rechecked).us < valid_for.us;
}
