/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A store that several daemons share.  The active one writes, and only as long as
 * its epoch lasts; the others keep what they have seen, as if the store could not
 * be written, and have it written when their turn comes.  What a node did itself
 * is in the audit all the same.
 */
#include "config.h"

#include "actors/classes.h"
#include "actors/consensus/consensus.h"
#include "actors/state/store_state.h"
#include "base/mem.h"
#include "store/lease.h"

bool
store_is_shared(const struct ctx *ctx)
{
	const struct app *app = app_of(ctx);

	return !addr_is_none(app->consensus) && !in_raft_group(app);
}

bool
store_stands_by(struct ctx *ctx)
{
	return store_is_shared(ctx) && raft_acting(ctx) == RAFT_NOT_ACTING;
}

enum err_code
store_end(struct store_actor *s, struct ctx *ctx, struct err *err)
{
	if (!store_is_shared(ctx))
		return store_commit(s->store, err);
	return lease_commit(s->store, s->epoch, err);
}

/* The one before wrote until a moment ago: only what differs is to be written. */
enum err_code
store_take_over(struct store_actor *s, struct ctx *ctx, struct err *err)
{
	uint64_t epoch = raft_acting(ctx);
	struct control *written;
	unsigned skipped;
	enum err_code code;

	if (!store_is_shared(ctx) || epoch == RAFT_NOT_ACTING ||
	    epoch == s->epoch)
		return ERR_NONE;
	code = store_load_control(s->store, &written, &skipped, err);
	if (code != ERR_NONE)
		return code;
	control_unref(s->written);
	s->written = written;
	s->epoch = epoch;
	return ERR_NONE;
}

/* Names, analyses and the like are the active node's to write. */
static void
drop_ops(struct store_actor *s)
{
	struct op **at = &s->first_op, *op;

	while ((op = *at) != NULL) {
		if (op->type == MSG_store_audit) {
			at = &op->next;
			continue;
		}
		*at = op->next;
		mem_free(op);
		s->ops--;
	}
	s->last_op = at;
}

void
store_write_standby(struct store_actor *s, struct ctx *ctx)
{
	struct err err = ERR_INIT;
	enum err_code code = ERR_NONE;

	drop_ops(s);
	s->retry.us = 0;
	if (s->first_op == NULL)
		return; /* which tells nothing of the store */
	while (code == ERR_NONE && s->first_op != NULL)
		code = store_write_ops(s, ctx, &err);
	if (code != ERR_NONE)
		store_trouble(s, ctx, &err);
	else
		store_well(s, ctx);
}
