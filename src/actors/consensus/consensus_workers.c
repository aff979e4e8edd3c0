/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Raft has a thread of its own, so busy workers delay no heartbeat. Heartbeats
 * therefore do not show that the node can recover anything. Raft pings each
 * worker thread, and a node that gets no answer leaves the leadership to
 * others.
 */
#include "config.h"

#include "actors/consensus/consensus_state.h"
#include "base/mem.h"

#define STUCK_AFTER DUR_S(5)

static void
echo_handle(void *self, struct ctx *ctx, struct msg *m)
{
	(void)self;
	if (m->type != MSG_worker_ping)
		act_unexpected(ctx, m);
	act_answer(ctx, ask_of(m), worker_pong);
}

static const struct actor_class echo_class = {
	.name = "echo",
	.size = 1,
	.handle = echo_handle,
};

/* Counts ticks, so that a pause of the whole process blames no worker. */
static bool
has_waited(const struct consensus *c, dur_t d)
{
	return c->workers.ticks * GROUP_EVERY.us >= d.us;
}

bool
workers_are_late(const struct consensus *c)
{
	return has_waited(c, CURRENT_FOR);
}

void
workers_init(struct consensus *c, struct ctx *ctx)
{
	int workers = app_of(ctx)->workers;

	c->workers.echo = mem_alloc((size_t)workers * sizeof(addr_t));
	for (int i = 0; i < workers; i++)
		c->workers.echo[i] = act_spawn(ctx, &echo_class, NULL, i);
}

void
workers_on_tick(struct consensus *c, struct ctx *ctx)
{
	bool was_stuck = has_waited(c, STUCK_AFTER);

	if (c->workers.unanswered == 0) {
		for (int i = 0; i < app_of(ctx)->workers; i++)
			act_request(
			    ctx, c->workers.echo[i], worker_ping, STUCK_AFTER);
		c->workers.unanswered = (unsigned)app_of(ctx)->workers;
		return;
	}
	c->workers.ticks++;
	if (!has_waited(c, STUCK_AFTER))
		return;
	if (!was_stuck)
		act_log(ctx, LOG_ERROR,
		    "A worker thread has not responded for %d s, so this node cannot act as the "
		    "raft leader. Check the CPU and memory of this host, or restart orchestrator",
		    (int)(STUCK_AFTER.us / DUR_S(1).us));
	if (c->raft != NULL && raft_members(c->raft)->n > 1) {
		raft_yield(c->raft, act_now(ctx), ELECTION);
		consensus_pump(c, ctx);
	}
}

void
workers_on_pong(struct consensus *c, struct ctx *ctx)
{
	assert(c->workers.unanswered > 0);
	if (--c->workers.unanswered > 0)
		return;
	if (has_waited(c, STUCK_AFTER))
		act_log(ctx, LOG_NOTICE, "All worker threads respond again");
	c->workers.ticks = 0;
}
