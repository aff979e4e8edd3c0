/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The instance actor: probes that are shared between the nodes of a raft group.
 *
 * topology/share.h assigns the nodes that poll a server. They send the values that
 * move, and a digest of all other facts. Another node probes for itself if that is
 * late or does not match its facts, if the server has failed or changed, and on
 * request. Its votes and operations therefore rest on its own probes.
 */
#include "config.h"

#include "actors/discovery/instance_state.h"

#include <string.h>

#include "actors/consensus/consensus.h"
#include "base/digest.h"
#include "mysql/intern.h"
#include "topology/share.h"

/* Raise it with any change to the data or to moving.def. */
enum { SHARE_VERSION = 2 };

/*
 * A digest of that version and of the statements. A node ignores results of another
 * format, such as the whole responses of release 4.1, and polls for itself.
 */
static uint64_t
format_of(struct inst *in)
{
	uint32_t text = in->memory.quick.text;

	if (text != in->share_text && text != 0) {
		struct bin b = interned(text);

		in->share_text = text;
		in->share_format = digest_bytes(SHARE_VERSION, b.data, b.len);
	}
	return in->share_format;
}

static bool
is_on(const struct inst *in, struct ctx *ctx)
{
	return !addr_is_none(app_of(ctx)->sharing) && in->config != NULL &&
	    in->config->config->raft_probes_per_server > 0;
}

void
instance_share(struct inst *in, struct ctx *ctx, const struct quick_news *news)
{
	struct buf b = { 0 };

	if (!is_on(in, ctx) || in->told.raw == NULL || in->shares_not)
		return;
	if (news != NULL) {
		struct instance now = *in->told.raw;

		quick_apply(news, &now);
		pack_uint(&b, quick_digest(&in->memory.quick));
		pack_uint(&b, news->uptime);
		moving_pack_changes(&b, in->told.raw, &now);
	}
	act_send(ctx, app_of(ctx)->sharing, share_seen, .host = in->host,
	    .port = in->port, .format = format_of(in), .changes = bytes(&b));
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
instance_relies_on(struct inst *in, struct ctx *ctx,
    const struct msg_inst_seen *seen)
{
	const struct raft_shared *r = raft_shared_ref(ctx);
	bool relies = is_on(in, ctx) && seen->format == format_of(in) && r != NULL &&
	    r->healthy && !is_ours(in, r);

	shared_unref(r);
	return relies;
}

/*
 * A result can be older than this node's own last probe, and would then look like a
 * loss of transactions. Partial polls repeat an old binlog position of a replica.
 */
static bool
moves_back(const struct instance *was, const struct instance *is)
{
	return is->read_coord.pos < was->read_coord.pos ||
	    is->exec_coord.pos < was->exec_coord.pos ||
	    (is->self_coord.pos < was->self_coord.pos &&
		!(instance_is_replica(is) && is->read_only));
}

bool
instance_take_shared(struct inst *in, struct bin changes, uint32_t *moved)
{
	struct instance now = *in->told.raw;
	struct arena a;
	struct pcur c;
	bool taken;

	pcur_init(&c, changes.data, changes.len);
	if (pcur_uint(&c) != quick_digest(&in->memory.quick))
		return false;
	now.uptime = pcur_uint(&c);
	arena_init(&a);
	taken = moving_unpack_changes(&c, &now, moved, &a) &&
	    !moves_back(in->told.raw, &now);
	if (taken) {
		*in->told.raw = now;
		told_moved(&in->told, *moved);
		in->memory.quick.outdated = true;
		in->memory.digest_valid = false;
	}
	arena_fini(&a);
	return taken;
}
