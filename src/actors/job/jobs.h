/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The actor "jobs" drives the decisions of job/job.h, and publishes the
 * progress of copies (BOARD_JOB). It holds no lock between two actions, and its
 * workers block on threads of their own, so a job never delays a failover.
 */
#ifndef ORC_ACTORS_JOB_JOBS_H
#define ORC_ACTORS_JOB_JOBS_H

#include "actors/app.h"
#include "job/job.h"

/* The first one handles files, which can take minutes. */
enum { JOB_WORKERS = 3 };

enum job_dry_run { JOB_FOR_REAL, JOB_PLAN_JSON, JOB_PLAN_WORDS };

struct jobs_arg {
	int first_home; /* of JOB_WORKERS pinned threads */
};

extern const struct actor_class jobs_class;

/* false: the job has no progress to show on this node. */
bool job_progress_of(struct ctx *ctx, uint64_t id, struct job_progress *out);

/*
 * Whether a hook has ended, and its job has yet to store the result. The next
 * leader would repeat that hook.
 */
bool jobs_have_unstored_result(struct ctx *ctx);

/*
 * Records the evidence for AutoRebuild at the end of a promotion. The new
 * primary can fail before the next scan of the jobs actor.
 */
void
jobs_track_new_primary(struct ctx *ctx, struct key primary, const char *owner);

/* The name of this node in the table "saved_file"; in a. */
const char *job_node_name(struct ctx *ctx, struct arena *a);
/* Where saved transactions are kept; NULL if there is no such directory. */
const char *job_save_directory(const struct config *c, struct arena *a);
/* The policy that follows from a cluster's configuration. */
struct job_policy
job_policy_of(struct ctx *ctx, const struct config *c, struct arena *a);

#endif
