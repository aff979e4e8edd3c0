/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The instance actor: detects the restart of a primary whose probe is
 * unanswered.
 *
 * A connection to a host that has crashed stays silent until TCP gives up, also
 * after the host has rebooted. The server could then accept writes unseen for
 * the whole probe timeout. So its uptime is read over a second connection.
 */
#include "config.h"

#include "actors/discovery/instance_state.h"

#include <stdlib.h>

#include "mysql/rows.h"
#include "topology/network_limits.h"

#define UPTIME_SQL "SHOW GLOBAL STATUS WHERE Variable_name IN ('Uptime')"

static void
ask_uptime(struct inst *in, struct ctx *ctx, uint32_t generation)
{
	dur_t limit = network_limit(NET_QUERY, in->health.round_trip);

	in->restart_check.serial = act_request(ctx, in->restart_check.session,
	    session_run, limit, .generation = generation, .text = UPTIME_SQL,
	    .limit_us = limit.us);
}

void
instance_end_restart_check(struct inst *in, struct ctx *ctx)
{
	if (!addr_is_none(in->restart_check.session))
		act_send(ctx, in->restart_check.session, session_close);
	in->restart_check.session = ADDR_NONE;
	in->restart_check.serial = 0;
}

void
instance_check_restart(struct inst *in, struct ctx *ctx)
{
	const struct instance *raw = in->told.raw;
	struct session_arg arg = { .port = in->arg.port,
		.owner = act_self(ctx) };

	if (in->state != PROBING || !instance_is_silent(in) || raw == NULL ||
	    instance_is_replica(raw) || in->restart_check.found)
		return;
	instance_end_restart_check(in, ctx);
	snprintf(arg.host, sizeof arg.host, "%s", in->arg.host);
	in->restart_check.session =
	    act_spawn(ctx, app_of(ctx)->session_class, &arg, HOME_SELF);
	ask_uptime(in, ctx, 0);
}

/* Whether the process that the probe is connected to no longer exists. */
static bool
shows_end_of_process(
    const struct inst *in, struct ctx *ctx, const struct msg_session_reply *r)
{
	/* Uptime is rounded down, and so is its extrapolation. */
	enum { ROUNDING_S = 2 };
	struct rows rows;

	if (r->code != ERR_NONE)
		return r->code == ERR_UNREACHABLE;
	rows_init(&rows, r->rows);
	return rows_next_result(&rows) && rows_next(&rows) &&
	       rows.columns == 2 && rows.value[1] != NULL &&
	       strtoull(rows.value[1], NULL, 10) + ROUNDING_S <
		   instance_uptime(in, ctx);
}

bool
instance_on_restart_check(struct inst *in, struct ctx *ctx, const struct msg *m)
{
	const struct msg_session_reply *r =
	    m->type == MSG_session_reply ? as_session_reply(m) : NULL;

	if (m->serial == 0 || m->serial != in->restart_check.serial)
		return false;
	if (r != NULL && r->stale) {
		ask_uptime(in, ctx, r->generation);
		return true;
	}
	instance_end_restart_check(in, ctx);
	if (r != NULL && shows_end_of_process(in, ctx, r)) {
		in->restart_check.found = true;
		act_send(ctx, in->session, session_reconnect);
	}
	return true;
}
