/* SPDX-License-Identifier: Apache-2.0 */
/* See priority.h. */
#include "config.h"

#include "base/priority.h"

#include <errno.h>
#include <sched.h>
#include <stdint.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/log.h"

enum { NICENESS = 5, SLICE_NS = 200000 };

/* The argument of sched_setattr(2), which older C libraries do not declare. */
struct attributes {
	uint32_t size, policy;
	uint64_t flags;
	int32_t nice;
	uint32_t priority;
	uint64_t runtime, deadline, period;
};

void
priority_below_probes(void)
{
#if defined(__linux__) && defined(SYS_sched_setattr)
	int current = getpriority(PRIO_PROCESS, 0);
	const struct attributes a = { .size = sizeof a,
		.policy = SCHED_OTHER,
		.nice = current > NICENESS ? current : NICENESS,
		.runtime = SLICE_NS };

	if (syscall(SYS_sched_setattr, 0, &a, 0) != 0)
		log_line(
		    LOG_DEBUG, "sched_setattr failed with errno %d", errno);
#endif
}
