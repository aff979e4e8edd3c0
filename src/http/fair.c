/* SPDX-License-Identifier: Apache-2.0 */
/* See fair.h. */
#include "config.h"

#include "http/fair.h"

#include <time.h>

#include "http/server.h"

enum {
	TURN_US = 10000,
	/* A job also seems long if the thread was preempted during it. */
	DEBT_MAX_US = 500000,
};

struct fair_job {
	h2o_linklist_t link;
	h2o_req_t *req;
	fair_fn *fn;
	void *arg;
};

static int64_t
now_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static void
dequeue(void *memory)
{
	struct fair_job *job = memory;

	if (h2o_linklist_is_linked(&job->link))
		h2o_linklist_unlink(&job->link);
}

struct fair_job *
fair_job_new(h2o_req_t *req, fair_fn *fn, void *arg)
{
	struct fair_job *job =
	    h2o_mem_alloc_shared(&req->pool, sizeof(*job), dequeue);

	*job = (struct fair_job){ .req = req, .fn = fn, .arg = arg };
	return job;
}

/* The connection is in debt until all others could have had the same time. */
static void
execute(struct fair_job *job, int64_t start)
{
	struct conn *c = http_conn_of(job->req);
	struct thread *t = c->thread;
	int64_t end, debt;

	job->fn(job->req, job->arg); /* may free the job */
	end = now_us();
	t->fair.spent_us += end - start;
	debt = (end - start) * t->conn_count;
	if (c->in_debt_until_us > end)
		debt += c->in_debt_until_us - end;
	c->in_debt_until_us = end + (debt < DEBT_MAX_US ? debt : DEBT_MAX_US);
}

void
fair_run(struct fair_job *job)
{
	const struct conn *c = http_conn_of(job->req);
	struct thread *t = c->thread;
	const int64_t now = now_us();

	if (t->state == SERVING && t->fair.spent_us >= TURN_US &&
	    now < c->in_debt_until_us)
		h2o_linklist_insert(&t->fair.queue, &job->link);
	else
		execute(job, now);
}

bool
fair_turn(struct thread *t)
{
	h2o_linklist_t *queue = &t->fair.queue;
	const bool any = !h2o_linklist_is_empty(queue);

	t->fair.spent_us = 0;
	while (!h2o_linklist_is_empty(queue) &&
	       (t->fair.spent_us < TURN_US || t->state != SERVING)) {
		struct fair_job *job =
		    H2O_STRUCT_FROM_MEMBER(struct fair_job, link, queue->next);

		dequeue(job);
		execute(job, now_us());
	}
	return any;
}
