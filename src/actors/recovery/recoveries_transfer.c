/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A raft leader that reaches neither a primary nor its replicas cannot fail it
 * over. If the majority has lost the primary too, and another node reaches a
 * replica, that node becomes the leader.
 */
#include "config.h"

#include "actors/consensus/consensus.h"
#include "actors/recovery/recoveries_state.h"

#define VOTE_AGAIN DUR_S(3)
#define ANSWER_LIMIT DUR_S(5)
/* Nodes that each reach other clusters must not pass the leadership around. */
#define TRANSFER_AGAIN DUR_S(60)

static bool
is_out_of_reach(const struct failure *f)
{
	return f->an != NULL &&
	       f->an->code == ANALYSIS_DEAD_PRIMARY_AND_REPLICAS;
}

/* A change of the leader would interrupt running recoveries. */
static bool
may_transfer(const struct recoveries *rs, struct ctx *ctx)
{
	return rs->running == 0 && act_now(ctx).us >= rs->transfer_again.us &&
	       raft_acting(ctx) != RAFT_NOT_ACTING;
}

static void
request_vote(struct ctx *ctx, struct trouble *t, struct key server)
{
	t->transfer.about_replica = !key_eq(server, trouble_key(t));
	t->transfer.again = mono_add(act_now(ctx), VOTE_AGAIN);
	t->transfer.serial = act_request(ctx, app_of(ctx)->consensus, raft_vote,
	    ANSWER_LIMIT, .host = server.host, .port = server.port);
}

/* The slots for votes are limited, and failovers need them too. */
static bool
is_vote_running(const struct recoveries *rs, struct ctx *ctx)
{
	for (const struct trouble *t = rs->all; t != NULL; t = t->hh.next)
		if (t->transfer.serial != 0 &&
		    act_now(ctx).us < t->transfer.again.us)
			return true;
	return false;
}

struct observation
transfer_observe(struct ctx *ctx, const struct failure *f)
{
	return (struct observation){ in_raft_group(app_of(ctx)) &&
					 is_out_of_reach(f),
		ANALYSIS_DEAD_PRIMARY };
}

void
transfer_seek(struct recoveries *rs, struct ctx *ctx, struct trouble *t)
{
	if (act_now(ctx).us >= t->transfer.again.us && may_transfer(rs, ctx) &&
	    !is_vote_running(rs, ctx))
		request_vote(ctx, t, trouble_key(t));
}

static struct key
next_replica(struct trouble *t, const struct failure *f)
{
	const uint32_t *replica = f->snap->analysis->all.replica + f->an->first;
	uint32_t i = t->transfer.round++ % f->an->facts.replicas;

	return f->snap->members[replica[i]].in->key;
}

static void
transfer_to(struct recoveries *rs, struct ctx *ctx, const struct trouble *t,
    const char *node)
{
	act_log(ctx, LOG_WARNING,
	    "The primary %s has failed, and this node cannot reach its replicas. "
	    "Transferring leadership to %s, which can",
	    t->text, node);
	rs->transfer_again = mono_add(act_now(ctx), TRANSFER_AGAIN);
	act_request(ctx, app_of(ctx)->consensus, raft_ask, ANSWER_LIMIT,
	    .what = "yield", .text = node);
}

void
transfer_voted(struct recoveries *rs, struct ctx *ctx, const struct msg *m)
{
	const struct msg_raft_voted *vote = as_raft_voted(m);
	struct trouble *t = rs->all;
	struct failure f;

	while (t != NULL && t->transfer.serial != m->serial)
		t = t->hh.next;
	if (t == NULL)
		return;
	t->transfer.serial = 0;
	/* A recent failure is retried soon, yet every cluster gets its turn. */
	if (t->transfer.backoff < HASH_COUNT(rs->all))
		t->transfer.backoff++;
	t->transfer.again =
	    mono_add(act_now(ctx), DUR_US(VOTE_AGAIN.us * t->transfer.backoff));
	if (failure_open(&f, ctx, trouble_key(t)) && is_out_of_reach(&f) &&
	    may_transfer(rs, ctx)) {
		if (!t->transfer.about_replica && vote->agreed)
			request_vote(ctx, t, next_replica(t, &f));
		else if (t->transfer.about_replica &&
			 vote->reached_by[0] != '\0')
			transfer_to(rs, ctx, t, vote->reached_by);
	}
	failure_close(&f);
}

void
transfer_answered(struct ctx *ctx, const struct msg_raft_asked *answer)
{
	if (answer->code != ERR_NONE)
		act_log(ctx, LOG_WARNING, "Cannot transfer leadership: %s",
		    answer->error);
}
