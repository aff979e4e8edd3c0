/* SPDX-License-Identifier: Apache-2.0 */
/* Records which servers an operation has relaxed (control/relaxed_flush.h). */
#include "config.h"

#include "actors/operation/mover_state.h"

void
mover_note_flush(struct mover *mv, struct ctx *ctx, const struct run_order *o)
{
	const struct member *server = run_facts(mv->run, o->server);
	const struct instance *in = server->in;
	struct buf b = { 0 };

	if (o->want == RUN_NOTE_RELAXED)
		command_pack(&b, note_relaxed_flush, .at = act_wall(ctx),
		    .key = in->key, .booted = server_booted(server),
		    .sync_binlog = in->sync_binlog,
		    .flush_log_at_commit = in->flush_log_at_commit,
		    .owner = mv->owner);
	else
		command_pack(&b, drop_relaxed_flush, .at = act_wall(ctx),
		    .key = in->key, .owner = mv->owner);
	mover_ask(mv, control_send(ctx, &b), ASK_FLUSH, o->ticket, o->server);
}
