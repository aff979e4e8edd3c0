/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The time of day, without steps. Probes and decisions are ordered by their
 * wall times, so a step would make evidence look outdated or newer than it is.
 * After a step of the system clock, this clock runs 1% faster or slower until
 * the two agree again. Any thread may call these functions.
 */
#ifndef ORC_RUNTIME_STEADY_CLOCK_H
#define ORC_RUNTIME_STEADY_CLOCK_H

#include "base/clock.h"

wall_t steady_clock_now(void);
/* How far the system clock is ahead of the steady clock; negative: behind. */
dur_t steady_clock_error(void);

#endif
