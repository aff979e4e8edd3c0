/* SPDX-License-Identifier: Apache-2.0 */
/* Servers with relaxed flush settings; see relaxed_flush.h. */
#include "config.h"

#include "control/relaxed_flush.h"

#include "control/record_change.h"

const struct control_relaxed_flush *
relaxed_flush_of(const struct control *c, struct key key)
{
	return c != NULL ? ROW_FIND(c, relaxed_flush, .key = key) : NULL;
}

bool
relaxed_flush_restarted(const struct control *c, const struct member *m)
{
	const struct control_relaxed_flush *row =
	    relaxed_flush_of(c, m->in->key);

	return row != NULL &&
	       (row->restarted || server_restarted(m, row->booted));
}

enum err_code
control_do_note_relaxed_flush(
    struct change *ch, const struct command_note_relaxed_flush *c)
{
	const struct control_relaxed_flush *row =
	    relaxed_flush_of(ch->c, c->key);
	struct control_cluster_record *r;
	enum err_code code = record_open(ch, c->key, c->owner, &r);

	/* The first row has the original settings. */
	if (code != ERR_NONE || (row != NULL && !c->restarted))
		return code;
	return CHANGE_PUT(ch, relaxed_flush, .key = c->key, .booted = c->booted,
	    .sync_binlog = c->sync_binlog,
	    .flush_log_at_commit = c->flush_log_at_commit,
	    .restarted = c->restarted);
}

enum err_code
control_do_drop_relaxed_flush(
    struct change *ch, const struct command_drop_relaxed_flush *c)
{
	enum err_code code = change_check_owner(ch, c->owner);

	if (code == ERR_NONE)
		CHANGE_TAKE(ch, relaxed_flush, .key = c->key);
	return code;
}
