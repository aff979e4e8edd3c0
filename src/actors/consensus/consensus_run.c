/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Commands on their way into the log.  A follower hands them to the leader.
 *
 * The control actor answers who asked, when it applies the command.  What is
 * told here is only that this will not happen: the leader refused it, or another
 * leader's entry took its place.  When neither comes, its time runs out there.
 */
#include "config.h"

#include "actors/consensus/consensus_state.h"

#include <string.h>

#include "actors/node_reports.h"
#include "base/mem.h"

static void
refuse(struct ctx *ctx, uint64_t serial, enum err_code code, const char *why)
{
	act_send(ctx, app_of(ctx)->control, raft_refused, .serial = serial,
	    .code = code, .error = why);
}

static void
wait_for(struct consensus *c, struct ctx *ctx, uint64_t serial, uint64_t index,
    uint64_t term)
{
	if (index <= c->given)
		return; /* it is done already */
	if (c->waits == WAITING_MAX) {
		/* Its outcome will be told all the same, unless it is lost. */
		act_log(ctx, LOG_DEBUG, "%d commands are already waiting for the "
		    "raft group", WAITING_MAX);
		return;
	}
	if (c->waiting == NULL)
		c->waiting = mem_alloc(WAITING_MAX * sizeof *c->waiting);
	c->waiting[c->waits++] = (struct waiting){ serial, index, term };
}

void
run_on_entry(struct consensus *c, struct ctx *ctx, uint64_t index,
    uint64_t term)
{
	for (size_t i = 0; i < c->waits; i++) {
		struct waiting w = c->waiting[i];

		if (w.index > index)
			continue;
		if (w.index == index && w.term != term)
			refuse(ctx, w.serial, ERR_BUSY, "the raft leader "
			    "changed, and the change was not applied. Repeat the "
			    "request");
		c->waiting[i--] = c->waiting[--c->waits];
	}
}

static void
hand_on(struct consensus *c, struct ctx *ctx, uint64_t serial,
    struct bin entry)
{
	raft_id leader = raft_leader(c->raft);
	struct buf b;
	bool sent;

	buf_init(&b);
	pack_array(&b, 3);
	pack_uint(&b, FRAME_RUN);
	pack_uint(&b, serial);
	pack_bin(&b, entry.data, entry.len);
	sent = leader != 0 && node_send(c, ctx, leader, &b);
	buf_fini(&b);
	if (!sent)
		refuse(ctx, serial, ERR_BUSY, leader == 0
		    ? "the raft group has no leader"
		    : "this node is not connected to the raft leader");
}

static enum err_code
propose(struct consensus *c, struct ctx *ctx, struct bin entry,
    uint64_t *index, uint64_t *term, struct err *err)
{
	if (!form_has_majority(c, act_now(ctx)))
		return err_set(err, ERR_BUSY, "the raft group lacks a majority "
		    "of the nodes in RaftNodes");
	return raft_propose(c->raft, act_now(ctx), entry.data, entry.len, index,
	    term, err);
}

void
run_on_propose(struct consensus *c, struct ctx *ctx,
    const struct msg_raft_propose *m)
{
	struct err err = ERR_INIT;
	uint64_t index, term;

	if (c->raft == NULL || c->state != MEMBER) {
		refuse(ctx, m->serial, ERR_BUSY, c->state == HALTED
		    ? "this node cannot write its raft log"
		    : "this node has not joined a raft group yet");
		return;
	}
	if (m->term != 0 && m->term != c->leads) {
		refuse(ctx, m->serial, ERR_BUSY, "the raft leader changed");
		return;
	}
	if (raft_role(c->raft) != RAFT_LEADER) {
		hand_on(c, ctx, m->serial, m->entry);
		return;
	}
	if (propose(c, ctx, m->entry, &index, &term, &err) != ERR_NONE)
		refuse(ctx, m->serial, err.code, err.text);
	else
		wait_for(c, ctx, m->serial, index, term);
	consensus_pump(c, ctx);
}

/* ---- between nodes ---- */

static void
on_run(struct consensus *c, struct ctx *ctx, raft_id from, struct pcur *frame)
{
	uint64_t serial = pcur_uint(frame), index = 0, term = 0;
	struct bin entry = pcur_bin(frame);
	struct err err = ERR_INIT;
	struct buf b;

	if (!pcur_ok(frame) || c->raft == NULL
	    || raft_members_find(raft_members(c->raft), from) == NULL)
		return;
	propose(c, ctx, entry, &index, &term, &err);
	buf_init(&b);
	pack_array(&b, 6);
	pack_uint(&b, FRAME_RAN);
	pack_uint(&b, serial);
	pack_uint(&b, err.code);
	pack_cstr(&b, err.text);
	pack_uint(&b, index);
	pack_uint(&b, term);
	node_send(c, ctx, from, &b);
	buf_fini(&b);
	consensus_pump(c, ctx);
}

static void
on_ran(struct consensus *c, struct ctx *ctx, struct pcur *frame)
{
	uint64_t serial = pcur_uint(frame), code = pcur_uint(frame);
	const char *error = pcur_cstr(frame);
	uint64_t index = pcur_uint(frame), term = pcur_uint(frame);

	if (!pcur_ok(frame) || code > ERR_CLOSED || error == NULL)
		return;
	if (code != ERR_NONE)
		refuse(ctx, serial, code == ERR_UNSUPPORTED ? ERR_BUSY
		    : (enum err_code)code, error);
	else
		wait_for(c, ctx, serial, index, term);
}

/* What others do not need to have: it is not sent again. */
void
run_on_share(struct consensus *c, struct ctx *ctx, enum frame kind,
    struct bin body)
{
	struct buf b;

	if (c->raft == NULL || c->state != MEMBER)
		return;
	buf_init(&b);
	pack_array(&b, 2);
	pack_uint(&b, kind);
	pack_bin(&b, body.data, body.len);
	node_send_all(c, ctx, &b);
	buf_fini(&b);
}

static void
on_seen(struct consensus *c, struct ctx *ctx, raft_id from, struct pcur *frame)
{
	struct bin seen = pcur_bin(frame);

	if (pcur_ok(frame) && c->raft != NULL &&
	    !addr_is_none(app_of(ctx)->sharing) &&
	    raft_members_find(raft_members(c->raft), from) != NULL)
		act_send(ctx, app_of(ctx)->sharing, share_heard, .seen = seen);
}

static void
on_report(struct consensus *c, struct ctx *ctx, raft_id from, struct pcur *frame)
{
	const struct raft_member *sender = c->raft != NULL ?
	    raft_members_find(raft_members(c->raft), from) : NULL;
	struct bin report = pcur_bin(frame);

	if (pcur_ok(frame) && sender != NULL)
		node_report_publish(ctx, sender->address, report);
}

void
run_on_frame(struct consensus *c, struct ctx *ctx, raft_id from,
    enum frame kind, struct pcur *frame)
{
	if (kind == FRAME_RUN)
		on_run(c, ctx, from, frame);
	else if (kind == FRAME_RAN)
		on_ran(c, ctx, frame);
	else if (kind == FRAME_YIELD)
		ask_on_yield(c, ctx, frame);
	else if (kind == FRAME_VOTE)
		vote_on_ask(c, ctx, from, frame);
	else if (kind == FRAME_VOTED)
		vote_on_said(c, ctx, from, frame);
	else if (kind == FRAME_SEEN)
		on_seen(c, ctx, from, frame);
	else if (kind == FRAME_REPORT)
		on_report(c, ctx, from, frame);
	else if (kind == FRAME_GROUP)
		form_on_group(c, ctx, from, frame);
	else if (kind == FRAME_REJECTED)
		report_on_rejected(c, ctx, frame);
	else if (kind == FRAME_MEMBERS)
		addresses_on_members(c, ctx, from, frame);
}
