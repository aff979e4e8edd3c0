/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The check of the hooks in contrib/hooks. With --check, such a hook tests its
 * access to servers and changes nothing. Any other command might ignore that
 * argument and do its work, so it is never run for a check. Pure.
 */
#ifndef ORC_JOB_SHIPPED_HOOK_H
#define ORC_JOB_SHIPPED_HOOK_H

#include "job/job.h"

struct shipped_hook {
	const char *path;
	const char *settings; /* its argument; or NULL */
};

/*
 * Whether a command of RebuildProcesses, or else of RestartProcesses, is
 * "/PREFIX/share/orchestrator/hooks/NAME [SETTINGS_FILE]". out is in a.
 */
bool shipped_hook_parse(const char *command, bool rebuilds,
    struct shipped_hook *out, struct arena *a);

/* These return "HOST:PORT ..." in the arena of the input; "" for no server. */

/* The servers on which an accepted request would run its hook. */
const char *hook_servers_of_request(
    const struct job_input *in, const struct control_job *job);
/* The reachable servers that AutoRebuild would rebuild or copy with its hook.
 */
const char *hook_servers_of_cluster(const struct job_input *cluster);

#endif
