/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Before a switchover blocks writes, ProxySQL lets running transactions finish
 * and holds new ones. A proxy that is known to be down is not waited for.
 */
#include "config.h"

#include <string.h>

#include "actors/recovery/recovery_state.h"
#include "actors/routing/proxysql.h"

bool
recovery_drain(struct recovery *r, struct ctx *ctx)
{
	const struct config_shared *c = config_ref(ctx);
	const struct str_list *all = &c->config->proxysql_admin_addresses;
	dur_t limit = DUR_MS(c->config->proxysql_drain_milliseconds);
	bool wanted = recovery_is_graceful(r) && limit.us > 0 &&
		      !c->config->proxysql_observe_only;

	for (size_t i = 0; wanted && i < all->count; i++) {
		const struct proxysql_shared *s =
		    board_get(ctx, BOARD_PROXY, all->item[i]);

		if (s != NULL && s->reachable &&
		    proxysql_problem(ctx, all->item[i], r->alias, &r->arena) !=
			NULL) {
			act_request(ctx, s->actor, proxysql_drain, limit,
			    .recovery = r->id);
			r->draining++;
		}
		shared_unref(s);
	}
	shared_unref(c);
	if (r->draining == 0)
		return false;
	recovery_say(r, ctx, "Draining the primary in ProxySQL");
	act_after(ctx, limit, recovery_drain_over);
	return true;
}
