/* SPDX-License-Identifier: Apache-2.0 */
/* What other actors read about running jobs: their progress and unstored
 * results. */
#include "config.h"

#include <utlist.h>

#include "actors/job/jobs_run.h"
#include "base/mem.h"

/* This key of BOARD_JOB exists while a run has "unstored_result". */
#define UNSTORED_KEY "unstored-result"

struct job_shared {
	struct shared shared;
	struct job_progress progress;
};

bool
job_progress_of(struct ctx *ctx, uint64_t id, struct job_progress *out)
{
	char key[24];
	const struct job_shared *s =
	    board_get(ctx, BOARD_JOB, jobs_id_text(id, key));

	if (s == NULL)
		return false;
	*out = s->progress;
	shared_unref(s);
	return true;
}

bool
jobs_have_unstored_result(struct ctx *ctx)
{
	const struct shared *s = board_get(ctx, BOARD_JOB, UNSTORED_KEY);
	bool exists = s != NULL;

	shared_unref(s);
	return exists;
}

static void
free_progress(struct shared *s)
{
	mem_free(s);
}

void
jobs_publish_progress(
    struct ctx *ctx, uint64_t id, const struct job_progress *p)
{
	struct job_shared *s;
	char key[24];

	if (p->total == 0) {
		board_remove(ctx, BOARD_JOB, jobs_id_text(id, key));
		return;
	}
	s = mem_zalloc(sizeof *s);
	shared_init(&s->shared, free_progress);
	s->progress = *p;
	board_put(ctx, BOARD_JOB, jobs_id_text(id, key), s);
}

void
jobs_publish_unstored_results(const struct jobs *self, struct ctx *ctx)
{
	const struct run *run;
	struct job_shared *s;

	LL_SEARCH_SCALAR(self->runs, run, unstored_result, true);
	if ((run != NULL) == jobs_have_unstored_result(ctx))
		return;
	if (run == NULL) {
		board_remove(ctx, BOARD_JOB, UNSTORED_KEY);
		return;
	}
	s = mem_zalloc(sizeof *s);
	shared_init(&s->shared, free_progress);
	board_put(ctx, BOARD_JOB, UNSTORED_KEY, s);
}
