/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state of RestartProcesses in the row of a job. That hook is never
 * interrupted, so it can outlast the leadership of its node. The node is stored
 * before the hook starts, and stores the result itself, also as a follower.
 */
#ifndef ORC_JOB_RESTART_HOOK_H
#define ORC_JOB_RESTART_HOOK_H

#include "control/job.h"

/* The numbers are stored. */
enum restart_hook {
	RESTART_HOOK_NOT_STARTED,
	RESTART_HOOK_RUNNING,
	RESTART_HOOK_SUCCEEDED,
	RESTART_HOOK_FAILED, /* the job's message is the error */
};

/* The state in the job's current step. */
enum restart_hook restart_hook_state(const struct control_job *job);
bool restart_hook_runs_on(const struct control_job *job, const char *node);
/* Changes the row; its new text is in a. */
void restart_hook_record(struct control_job *job, enum restart_hook state,
    const char *node, struct arena *a);

#endif
