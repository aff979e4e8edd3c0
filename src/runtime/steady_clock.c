/* SPDX-License-Identifier: Apache-2.0 */
/* The time of day, without steps; see steady_clock.h. */
#include "config.h"

#include "runtime/steady_clock.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <time.h>

enum { SLEW_DIVISOR = 100, TOLERANCE_US = 1000 };

static _Atomic int64_t boot_time; /* in Unix time; 0: not read yet */
static _Atomic int64_t slewed_at; /* uptime; 0: the clocks agree */

static int64_t
read_us(clockid_t clock)
{
	struct timespec t;

	clock_gettime(clock, &t);
	return (int64_t)t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

/* Returns 0 if the thread was preempted between the readings. */
static int64_t
measure_error(int64_t uptime)
{
	int64_t measured = read_us(CLOCK_REALTIME) - uptime, known = boot_time;

	if (known == 0 &&
	    atomic_compare_exchange_strong(&boot_time, &known, measured))
		return 0;
	if (llabs(measured - known) <= TOLERANCE_US ||
	    read_us(CLOCK_BOOTTIME) - uptime >= llabs(measured - known) / 2)
		return 0;
	return measured - known;
}

static void
slew(int64_t uptime, int64_t error)
{
	int64_t last = slewed_at;
	int64_t step = uptime / SLEW_DIVISOR - last / SLEW_DIVISOR;

	if (step <= 0 ||
	    !atomic_compare_exchange_strong(&slewed_at, &last, uptime) ||
	    last == 0)
		return;
	if (step > llabs(error))
		step = llabs(error);
	boot_time += error > 0 ? step : -step;
}

wall_t
steady_clock_now(void)
{
	int64_t uptime = read_us(CLOCK_BOOTTIME), error = measure_error(uptime);

	if (error != 0)
		slew(uptime, error);
	else if (slewed_at != 0)
		slewed_at = 0;
	return (wall_t){ boot_time + uptime };
}

dur_t
steady_clock_error(void)
{
	return DUR_US(measure_error(read_us(CLOCK_BOOTTIME)));
}
