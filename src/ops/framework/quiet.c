/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Remembers that a scan of a large fleet found nothing. The result holds for
 * the rest of the second, or until an analysis, the configuration or the
 * control state changes.
 */
#include "config.h"

#include <string.h>

#include "actors/discovery/progress.h"
#include "base/events.h"
#include "ops/framework/view.h"

/* A smaller fleet is scanned each time. */
enum { SERVERS_MIN = 500 };

bool
quiet_still(struct op_call *c, enum quiet_scan scan, struct quiet_state *now)
{
	*now = (struct quiet_state){ .second = wall_seconds(view_now(c)),
		.analyses = event_total(EVENT_CLUSTER_NEWS),
		.config = board_version(op_ctx(c), BOARD_CONFIG),
		.control = board_version(op_ctx(c), BOARD_CONTROL) };
	return memcmp(now, &op_quiet(c)[scan], sizeof *now) == 0;
}

void
quiet_remember(
    struct op_call *c, enum quiet_scan scan, const struct quiet_state *before)
{
	if (progress_now(op_ctx(c)).known >= SERVERS_MIN)
		op_quiet(c)[scan] = *before;
}
