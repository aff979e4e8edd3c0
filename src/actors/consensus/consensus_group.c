/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Who belongs to the group.
 *
 * A node without one tells everyone it reaches that it seeks.  A member passes
 * that on to the leader, who takes it in: as a learner, and with a vote once it
 * has all there is.  A machine that lost its disk comes back as another node at
 * the same address: the old one goes first, and its votes with it.
 *
 * The first group: one node of those that RaftNodes names founds it by itself,
 * and the others join.  All of them have to be there, or after FOUND_PATIENCE
 * more than half; and more than half have to say that it is the one, which each
 * says of one node at a time.
 */
#include "config.h"

#include "actors/consensus/consensus_state.h"

#include <string.h>

#include "actors/classes.h"
#include "base/mem.h"
#include "config/conf.h"

#define FOUND_PATIENCE DUR_S(15)
/* One that knows no other may have been of a group, which calls it then. */
#define CALLED_WITHIN DUR_S(3)
/* A word given for a founder holds so long after it was heard last. */
#define WORD_FOR DUR_S(5)

/* ---- seeking ---- */

static bool
seeks(const struct node *n, mono_t now)
{
	return n->sought.us != 0 && mono_sub(now, n->sought).us < SOUGHT_FOR.us;
}

/* Of all who seek the one whose address comes first. */
static raft_id
first_of_all(const struct consensus *c, mono_t now, unsigned *there)
{
	const char *best = c->address;
	raft_id id = c->self;

	*there = 1;
	for (unsigned i = 0; i < c->nodes; i++) {
		const struct node *n = &c->node[i];

		if (!n->named || !n->up || !seeks(n, now))
			continue;
		++*there;
		if (strcmp(n->address, best) < 0) {
			best = n->address;
			id = n->id;
		}
	}
	return id;
}

static bool
group_is_there(const struct consensus *c)
{
	for (unsigned i = 0; i < c->nodes; i++)
		if (c->node[i].up && c->node[i].group != 0)
			return true;
	return false;
}

/* Gives its word for one founder, and keeps it while that one is heard. */
static void
choose_founder(struct consensus *c, mono_t now)
{
	unsigned there;
	raft_id first = first_of_all(c, now, &there);
	const struct node *n = node_of(c, c->founder);

	if (c->founder == c->self || (n != NULL && seeks(n, now)))
		c->founder_since = now;
	if (c->founder != 0
	    && mono_sub(now, c->founder_since).us < WORD_FOR.us)
		return;
	c->founder = 0;
	if (c->called || mono_sub(now, c->began).us < (c->named == 1 ?
		CALLED_WITHIN.us : 0))
		return;
	if (group_is_there(c) || there * 2 <= c->named
	    || (there < c->named
		&& mono_sub(now, c->began).us < FOUND_PATIENCE.us))
		return;
	c->founder = first;
	c->founder_since = now;
}

/* More than half of those named want this node to begin. */
static bool
may_found(const struct consensus *c, mono_t now)
{
	unsigned words = 1;

	if (c->founder != c->self)
		return false;
	for (unsigned i = 0; i < c->nodes; i++)
		words += c->node[i].named && seeks(&c->node[i], now)
		    && c->node[i].founder == c->self;
	return words * 2 > c->named;
}

static void
say_seeking(struct consensus *c, struct ctx *ctx)
{
	struct buf b;

	buf_init(&b);
	pack_array(&b, 4);
	pack_uint(&b, FRAME_SEEK);
	pack_uint(&b, c->self);
	pack_cstr(&b, c->address);
	pack_uint(&b, c->founder);
	node_send_all(c, ctx, &b);
	buf_fini(&b);
}

static void
seek(struct consensus *c, struct ctx *ctx)
{
	choose_founder(c, act_now(ctx));
	say_seeking(c, ctx);
	if (!may_found(c, act_now(ctx)))
		return;
	c->state = FOUNDING;
	/* What this node's operators said before is what the group begins
	 * with. */
	act_request(ctx, app_of(ctx)->control, control_copy, DUR_S(60));
}

/* It calls a node that it lost: there is a group, whatever was configured. */
void
group_on_called(struct consensus *c, struct ctx *ctx,
    const struct msg_raft_called *m)
{
	struct node *n;

	if (c->state != SEEKING || m->group == 0 || m->id == c->self
	    || strchr(m->address, ':') == NULL
	    || strlen(m->address) >= RAFT_ADDRESS_MAX)
		return;
	c->called = true;
	n = node_add(c, ctx, m->address);
	if (n != NULL)
		n->invited = true;
}

/* ---- a group begins, or takes this node in ---- */

static void
belong_to(struct consensus *c, struct ctx *ctx, uint64_t group)
{
	c->group = group;
	c->state = MEMBER;
	act_send(ctx, app_of(ctx)->raftlog, raftlog_name, .self = c->self,
	    .group = group);
	consensus_show(c, ctx);
	node_connect_again(c, ctx);
}

void
group_found(struct consensus *c, struct ctx *ctx,
    const struct msg_control_copied *m)
{
	struct raft_snapshot s = { .index = 1, .term = 1, .members = { .n = 1 },
		.data = raft_blob_new(m->snapshot.data, m->snapshot.len) };
	uint64_t group;

	s.members.at[0] = (struct raft_member){ .id = c->self, .voter = true };
	strcpy(s.members.at[0].address, c->address);
	while ((group = act_random(ctx)) == 0)
		;
	act_log(ctx, LOG_NOTICE, "founds the raft group %016llx",
	    (unsigned long long)group);
	belong_to(c, ctx, group);
	consensus_begin(c, ctx, &s);
	raft_blob_unref(s.data);
}

void
group_join(struct consensus *c, struct ctx *ctx, uint64_t group)
{
	act_log(ctx, LOG_NOTICE, "joins the raft group %016llx",
	    (unsigned long long)group);
	belong_to(c, ctx, group);
}

/* ---- the leader's part ---- */

static const struct raft_member *
member_at(const struct raft_members *m, const char *address)
{
	for (unsigned i = 0; i < m->n; i++)
		if (strcmp(m->at[i].address, address) == 0)
			return &m->at[i];
	return NULL;
}

/*
 * Whoever has the secret belongs here.  Without one: who is named, invited, or
 * was a member at that address.
 */
static bool
may_join(const struct consensus *c, struct ctx *ctx, const struct node *n,
    const struct raft_member *was)
{
	const struct config_shared *cs = config_ref(ctx);
	bool secret = cs->config->raft_secret[0] != '\0';

	shared_unref(cs);
	(void)c;
	return secret || n->named || n->invited || was != NULL;
}

/* One change at a time: what is refused now is tried at the next tick. */
static void
take_in(struct consensus *c, struct ctx *ctx, const struct node *n)
{
	const struct raft_member *was = member_at(raft_members(c->raft),
	    n->address);
	struct err err = ERR_INIT;
	enum err_code code;

	if (!may_join(c, ctx, n, was))
		return;
	if (was != NULL) {
		code = raft_remove(c->raft, act_now(ctx), was->id, &err);
		if (code == ERR_NONE)
			act_log(ctx, LOG_NOTICE, "%s has lost what it had, and "
			    "begins anew", n->address);
		return;
	}
	code = raft_add(c->raft, act_now(ctx), n->id, n->address, &err);
	if (code == ERR_NONE)
		act_log(ctx, LOG_NOTICE, "%s joins", n->address);
	else if (code != ERR_BUSY)
		act_log(ctx, LOG_WARNING, "%s cannot join: %s", n->address,
		    err.text);
}

/* Learners get their vote; members are found at their new address. */
static void
look_after(struct consensus *c, struct ctx *ctx)
{
	struct raft_members m = *raft_members(c->raft);

	for (unsigned i = 0; i < m.n; i++) {
		const struct node *n = node_of(c, m.at[i].id);

		if (!m.at[i].voter && raft_set_voter(c->raft, act_now(ctx),
			m.at[i].id, true, NULL) == ERR_NONE)
			act_log(ctx, LOG_NOTICE, "%s has caught up: it votes",
			    m.at[i].address);
		if (n != NULL && strcmp(n->address, m.at[i].address) != 0)
			raft_move(c->raft, act_now(ctx), m.at[i].id,
			    n->address, NULL);
	}
}

/* A node that loses its disk finds the group by what it was configured with. */
static void
warn_unnamed(struct consensus *c, struct ctx *ctx)
{
	unsigned members = raft_members(c->raft)->n;

	if (members <= 1 || c->named > 1 || c->warned)
		return;
	c->warned = true;
	act_log(ctx, LOG_WARNING, "RaftNodes names no other member: name them, "
	    "so that this node finds the group should it lose its disk");
}

static void
lead_group(struct consensus *c, struct ctx *ctx)
{
	mono_t now = act_now(ctx);

	look_after(c, ctx);
	warn_unnamed(c, ctx);
	for (unsigned i = 0; i < c->nodes; i++) {
		const struct node *n = &c->node[i];
		bool member = n->up
		    && raft_members_find(raft_members(c->raft), n->id) != NULL;

		if (!n->up || member)
			continue;
		if (seeks(n, now) || (n->invited && n->group == c->group))
			take_in(c, ctx, n);
	}
}

/*
 * Somebody seeks a group.  id: who says it, which may be a member that passes it
 * on to the leader.
 */
void
group_on_seek(struct consensus *c, struct ctx *ctx, raft_id from,
    struct pcur *frame)
{
	raft_id id = pcur_uint(frame);
	const char *address = pcur_cstr(frame);
	raft_id founder = pcur_uint(frame);
	struct node *n;
	struct buf b;

	if (!pcur_ok(frame) || address == NULL || id == c->self
	    || strlen(address) >= RAFT_ADDRESS_MAX || strchr(address, ':') == NULL
	    || c->raft == NULL)
		return;
	n = c->group == 0 || raft_leader(c->raft) == c->self
	    ? node_add(c, ctx, address) : NULL;
	if (n != NULL) {
		n->sought = act_now(ctx);
		n->founder = founder;
	}
	if (c->group == 0 || from != id || raft_leader(c->raft) == c->self)
		return;
	buf_init(&b);
	pack_array(&b, 4);
	pack_uint(&b, FRAME_SEEK);
	pack_uint(&b, id);
	pack_cstr(&b, address);
	pack_uint(&b, founder);
	node_send(c, ctx, raft_leader(c->raft), &b);
	buf_fini(&b);
}

void
group_on_tick(struct consensus *c, struct ctx *ctx)
{
	upgrade_disconnect_outdated(c, ctx);
	if (c->state == SEEKING) {
		seek(c, ctx);
	} else if (c->raft != NULL && c->state == MEMBER) {
		node_follow_members(c, ctx);
		if (raft_role(c->raft) == RAFT_LEADER) {
			lead_group(c, ctx);
			consensus_pump(c, ctx);
			consensus_show(c, ctx);
		}
	}
	ask_look(c, ctx);
	act_after(ctx, GROUP_EVERY, raft_group);
}
