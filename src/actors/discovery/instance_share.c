/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The instance actor: probes that are shared between the nodes of a raft group.
 *
 * Which nodes probe a server is topology/share.h.  The others take the answer as
 * if they had asked, as long as it comes in time and says nothing new but what
 * moves.  In any other case they ask for themselves: when it is late, when
 * something changed, when another node missed the server, when somebody here wants
 * to know.  So what a node concludes and votes of a failure is its own.
 */
#include "config.h"

#include "actors/discovery/instance_state.h"

#include <string.h>

#include "actors/consensus/consensus.h"
#include "base/digest.h"
#include "mysql/intern.h"
#include "mysql/rows.h"
#include "topology/share.h"

/* Of what is asked in a usual probe. */
static uint64_t
text_digest(struct inst *in)
{
	uint32_t text = in->memory.quick.text;

	if (text != in->share_text) {
		struct bin b = interned(text);

		in->share_text = text;
		in->share_digest = digest_bytes(DIGEST_START, b.data, b.len);
	}
	return in->share_digest;
}

static bool
is_on(const struct inst *in, struct ctx *ctx)
{
	return !addr_is_none(app_of(ctx)->sharing) && in->config != NULL &&
	    in->config->config->raft_probes_per_server > 0;
}

void
instance_share(struct inst *in, struct ctx *ctx, struct bin answer)
{
	struct buf b = { 0 };

	if (!is_on(in, ctx) || in->told.raw == NULL || in->shares_not)
		return;
	rows_export(&b, answer);
	act_send(ctx, app_of(ctx)->sharing, share_seen, .host = in->host,
	    .port = in->port, .text = text_digest(in),
	    .answer = { (uint8_t *)b.data, b.len });
	buf_fini(&b);
}

/* ---- whose turn is it? ---- */

/* By DataCenterPattern, as of servers. */
static const char *
data_center(const struct config *c, const char *address, struct arena *a)
{
	const char *colon = strrchr(address, ':'), *found = "", *host;
	struct buf b = { 0 };

	if (c->rules.data_center == NULL || colon == NULL)
		return "";
	host = arena_strndup(a, address, (size_t)(colon - address));
	if (pattern_group1(c->rules.data_center, host, &b))
		found = arena_strdup(a, buf_text(&b));
	buf_fini(&b);
	return found;
}

static bool
is_ours(const struct inst *in, const struct raft_shared *r)
{
	const struct config *c = in->config->config;
	struct share_node node[RAFT_MEMBERS_MAX];
	struct arena a;
	bool ours;

	arena_init(&a);
	for (unsigned i = 0; i < r->n; i++)
		node[i] = (struct share_node){ r->member[i].id,
			data_center(c, r->member[i].address, &a),
			r->member[i].up };
	ours = share_has(node, r->n, r->self, instance_filed_key(in),
	    in->told.raw->data_center, c->raft_probes_per_server);
	arena_fini(&a);
	return ours;
}

bool
instance_leaves_probe(const struct inst *in, struct ctx *ctx)
{
	const struct raft_shared *r;
	dur_t age = mono_sub(act_now(ctx), in->shared_at);
	bool leaves;

	if (!is_on(in, ctx) || in->health.failures > 0 || in->shared_at.us == 0 ||
	    age.us * 2 > DUR_S(in->config->config->instance_poll_seconds).us * 3)
		return false;
	r = raft_shared_ref(ctx);
	leaves = r != NULL && r->healthy && !is_ours(in, r);
	shared_unref(r);
	return leaves;
}

bool
instance_knows_text(struct inst *in, struct ctx *ctx, uint64_t text)
{
	return is_on(in, ctx) && text == text_digest(in);
}
