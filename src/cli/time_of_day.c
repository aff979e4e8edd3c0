/* SPDX-License-Identifier: Apache-2.0 */
/*
 * h2o takes the time for all its timers from gettimeofday(), so a step of the
 * system clock would stop them or fire them all. This replaces the function of
 * the C library.
 */
#include "config.h"

#include <sys/time.h>

#include "runtime/steady_clock.h"

int
gettimeofday(struct timeval *restrict tv, void *restrict tz)
{
	wall_t now = steady_clock_now();

	(void)tz;
	tv->tv_sec = now.us / DUR_S(1).us;
	tv->tv_usec = now.us % DUR_S(1).us;
	return 0;
}
