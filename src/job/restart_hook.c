/* SPDX-License-Identifier: Apache-2.0 */
/*
 * See restart_hook.h. The record names its step by the start time, because a
 * leader of release 4.3 goes on to the next server without clearing it.
 */
#include "config.h"

#include "job/restart_hook.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { NODE_NAME_MAX = 200 };

enum restart_hook
restart_hook_state(const struct control_job *job)
{
	if (strcmp(job->step, "restart") != 0 ||
	    strtoll(job->clone_mark, NULL, 10) != job->step_began.us)
		return RESTART_HOOK_NOT_STARTED;
	return (enum restart_hook)job->attempt;
}

bool
restart_hook_runs_on(const struct control_job *job, const char *node)
{
	const char *blank = strchr(job->clone_mark, ' ');

	return restart_hook_state(job) == RESTART_HOOK_RUNNING &&
	       blank != NULL && strncmp(blank + 1, node, NODE_NAME_MAX) == 0;
}

void
restart_hook_record(struct control_job *job, enum restart_hook state,
    const char *node, struct arena *a)
{
	job->attempt = state;
	job->clone_mark = arena_printf(
	    a, "%" PRId64 " %.*s", job->step_began.us, NODE_NAME_MAX, node);
}
