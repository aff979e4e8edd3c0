/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Removes a server from the inventory. An unreachable semi-sync replica is then
 * handed to the reconciler; see control/forgotten.h.
 */
#include "config.h"

#include "ops/servers/forget.h"

#include "actors/world_board.h"
#include "analysis/primary_alert.h"
#include "ops/framework/order.h"
#include "ops/framework/record_view.h"
#include "plan/rules/durability.h"

/* For a replica whose host may have been lost since its last poll. */
#define LAST_PROBE_LIMIT DUR_MS(500)

struct forgetting {
	struct key asked, key;
	struct command_note_forgotten
	    replica; /* cluster 0: it cannot acknowledge */
	bool reachable;
	bool direct; /* its source is the primary, which uses semi-sync */
	const char
	    *obstacle; /* why its dump thread is not ended now; or NULL */
};

static void
reply_forgotten(struct op_call *c)
{
	const struct forgetting *f = c->memo;

	if (!f->reachable && f->direct && f->obstacle != NULL)
		reply_warning(c,
		    "%s may have the only copy of acknowledged transactions, which can block a failover. "
		    "No server was changed, because %s",
		    alert_server_text(f->key, &c->arena), f->obstacle);
	view_key_json(reply_ok(c, "Instance forgotten: %s:%u", f->asked.host,
			  f->asked.port),
	    f->asked);
	reply_end(c);
}

static void
on_stored(struct op_call *c, const struct msg *m)
{
	struct forgetting *f = c->memo;

	if (m == NULL || as_control_ran(m)->code != ERR_NONE)
		f->obstacle = arena_printf(&c->arena,
		    "the request to end its dump thread was not stored (%s). "
		    "KILL its Binlog Dump thread on the primary",
		    m != NULL ? as_control_ran(m)->error : "timed out");
	reply_forgotten(c);
}

static void
on_removed(struct op_call *c, const struct msg *m)
{
	struct forgetting *f = c->memo;
	struct buf command = { 0 };

	if (as_server_forgotten(m)->code != ERR_NONE) {
		reply_error(c, "%s", as_server_forgotten(m)->error);
	} else if (f->replica.cluster == 0 || f->reachable) {
		reply_forgotten(c);
	} else {
		f->replica.at = act_wall(op_ctx(c));
		command_pack_note_forgotten(&command, &f->replica);
		c->optional_wait = true;
		order_send(c, &command, on_stored);
	}
}

static void
remove_from_inventory(struct op_call *c)
{
	const struct forgetting *f = c->memo;

	c->optional_wait = false;
	op_ask(c, op_app(c)->directory, server_forget, OP_LIMIT, on_removed,
	    .host = f->key.host, .port = f->key.port);
}

static void
on_probed(struct op_call *c, const struct msg *m)
{
	struct forgetting *f = c->memo;

	f->reachable = m != NULL && as_server_probed(m)->code == ERR_NONE;
	remove_from_inventory(c);
}

/* Copies what is needed once the server has left the inventory. */
static void
describe_replica(struct op_call *c, const struct world *w,
    const struct control_cluster_record *r, const struct member *m)
{
	struct forgetting *f = c->memo;
	const struct member *primary = world_find(w, r->primary);
	uint64_t acks;

	if (m == NULL || primary == NULL || m == primary ||
	    !instance_is_replica(m->in) ||
	    !(m->in->semi_sync_replica_enabled ||
		m->in->semi_sync_replica_status))
		return;
	f->replica = (struct command_note_forgotten){ .key = key_dup(m->in->key,
							  &c->arena),
		.cluster = r->id,
		.source = key_dup(m->in->source_key, &c->arena),
		.server_id = m->in->server_id,
		.account = arena_strdup(&c->arena, m->in->replication_user) };
	acks = server_durability(primary->in).acks;
	f->reachable = world_is_fresh(w, m);
	f->direct = acks > 0 && key_eq(m->in->source_key, r->primary);
	if (!world_is_fresh(w, primary))
		f->obstacle =
		    m->in->using_mariadb_gtid
			? "the primary is unreachable. Start the primary: "
			  "a restart of that replica discards its relay log"
			: "the primary is unreachable. Start the primary or that replica";
	else if (durability_count_others(w, primary->in, m->in->key) < acks)
		f->obstacle =
		    "too few other replicas acknowledge. Start, repair or add a semi-sync replica";
	else if (record_is_paused(r, w->now) &&
		 durability_is_listed(primary->in, m->in->key))
		f->obstacle = "the cluster is paused. Run resume-cluster";
}

void
forget_server(struct op_call *c, struct key asked, struct key key)
{
	struct key known = view_key_known(c, key);
	const struct control_cluster_record *r =
	    record_of(view_control(c), known);
	struct forgetting *f = arena_alloc(&c->arena, sizeof *f);
	struct world_board b;

	*f = (struct forgetting){ .asked = asked,
		.key = key_dup(key, &c->arena) };
	c->memo = f;
	view_warn_of_release(c, known);
	if (r != NULL) {
		world_board_open_record(&b, op_ctx(c), r->id);
		describe_replica(c, &b.world, r, world_find(&b.world, known));
		world_board_close(&b);
	}
	if (!f->reachable) {
		remove_from_inventory(c);
		return;
	}
	c->optional_wait = true;
	op_ask(c, op_app(c)->directory, server_probe, LAST_PROBE_LIMIT,
	    on_probed, .host = known.host, .port = known.port);
}
