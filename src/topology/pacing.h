/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Overload control for probes. Pure.
 *
 * When some servers fail, the others still respond quickly. When most responses
 * are slow, none is fast, or our own timers are late, the cause is shared: this
 * host or its network. All servers are then polled less often, by one factor.
 */
#ifndef ORC_TOPOLOGY_PACING_H
#define ORC_TOPOLOGY_PACING_H

#include <stdbool.h>

#include "base/clock.h"

#define PACING_TICK DUR_MS(250)
/* A probe on an open connection, or a timer, is slow from this delay on. */
#define PACING_SLOW DUR_MS(400)

struct pacing {
	double factor;		/* of the poll interval; at least 1 */
	mono_t saturated_until; /* before then, silence is not a failure */
	mono_t ticked, adjusted, last_fast;
	uint64_t fast, slow; /* probes since the adjustment */
};

void pacing_init(struct pacing *p, mono_t now);
/*
 * Every PACING_TICK. fast and slow have succeeded since the last call, and
 * pending wait for a response; all are probes on open connections.
 */
void pacing_tick(struct pacing *p, mono_t now, uint64_t fast, uint64_t slow,
    uint64_t pending);
/* Also true if pacing_tick() is overdue, because the process has stalled. */
bool pacing_is_saturated(const struct pacing *p, mono_t now);

#endif
