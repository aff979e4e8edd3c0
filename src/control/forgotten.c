/* SPDX-License-Identifier: Apache-2.0 */
/* See forgotten.h. */
#include "config.h"

#include "control/forgotten.h"

#include "control/record_change.h"

const struct control_forgotten_replica *
forgotten_replica(const struct control *c, struct key key)
{
	if (c == NULL)
		return NULL;
	return table_find(c->table[CONTROL_forgotten_replica],
	    control_schema(CONTROL_forgotten_replica),
	    &(struct control_forgotten_replica){ .key = key });
}

bool
forgotten_before_promotion(
    const struct control *c, struct key replica, struct key primary)
{
	const struct control_forgotten_replica *row =
	    forgotten_replica(c, replica);
	const struct control_cluster_tenure *t = record_promotion(c, primary);

	return row != NULL && t != NULL && record_member(c, replica) == NULL &&
	       !key_eq(row->source, primary) && row->since.us < t->began.us;
}

static bool
is_in_cluster(void *cluster, const void *row)
{
	return ((const struct control_forgotten_replica *)row)->cluster ==
	       *(const uint64_t *)cluster;
}

void
forgotten_drop_all(struct change *ch, uint64_t cluster)
{
	enum control_table table = CONTROL_forgotten_replica;

	if (control_count(ch->c, table) > 0)
		change_replace(ch, table,
		    table_update(ch->c->table[table], control_schema(table),
			NULL, 0, is_in_cluster, &cluster));
}

enum err_code
control_do_note_forgotten(
    struct change *ch, const struct command_note_forgotten *c)
{
	if (record_by_id(ch->c, c->cluster) == NULL)
		return record_stale(ch, c->cluster);
	return CHANGE_PUT(ch, forgotten_replica, .key = c->key,
	    .cluster = c->cluster, .source = c->source,
	    .server_id = c->server_id, .account = c->account, .since = c->at);
}

enum err_code
control_do_drop_forgotten(
    struct change *ch, const struct command_drop_forgotten *c)
{
	CHANGE_TAKE(ch, forgotten_replica, .key = c->key);
	return change_check_owner(ch, c->owner);
}

bool
seed_is_forgotten(const struct control *c, struct key seed)
{
	return ROW_FIND(c, forgotten_seed, .key = seed) != NULL;
}

enum err_code
control_do_note_forgotten_seed(
    struct change *ch, const struct command_note_forgotten_seed *c)
{
	return CHANGE_PUT(ch, forgotten_seed, .key = c->key, .since = c->at);
}

const struct control_forgotten_server *
forgotten_former_primary(const struct control *c, struct key key)
{
	const struct control_forgotten_server *row =
	    ROW_FIND(c, forgotten_server, .key = key);

	return row != NULL && record_by_id(c, row->cluster) != NULL &&
		       record_member(c, key) == NULL
		   ? row
		   : NULL;
}

static void
drop_expired_servers(struct change *ch, wall_t now)
{
	const struct control_forgotten_server *row;
	struct control_iter it;

	control_each(ch->c, CONTROL_forgotten_server, &it);
	while ((row = control_next(&it)) != NULL) {
		struct key key;

		if (wall_sub(now, row->since).us < FORGOTTEN_KEPT.us)
			continue;
		key = key_dup(row->key, ch->arena);
		CHANGE_TAKE(ch, removed_server, .key = key);
		CHANGE_TAKE(ch, forgotten_server, .key = key);
		/* The change has invalidated the iterator. */
		control_each(ch->c, CONTROL_forgotten_server, &it);
	}
}

enum err_code
control_do_note_forgotten_servers(
    struct change *ch, const struct command_note_forgotten_servers *c)
{
	enum err_code code = ERR_NONE;

	drop_expired_servers(ch, c->at);
	for (size_t i = 0; i < c->keys.n && code == ERR_NONE; i++) {
		code = CHANGE_PUT(ch, forgotten_server, .key = c->keys.at[i],
		    .since = c->at, .cluster = c->cluster,
		    .identity = c->identity, .history = c->history,
		    .booted = c->booted);
		if (code == ERR_NONE && c->removed)
			code = CHANGE_PUT(ch, removed_server,
			    .key = c->keys.at[i], .since = c->at);
	}
	return code;
}

enum err_code
control_do_restore_former_primary(
    struct change *ch, const struct command_restore_former_primary *c)
{
	const struct control_forgotten_server *row =
	    forgotten_former_primary(ch->c, c->key);
	const struct control_cluster_record *r;

	if (row == NULL)
		return err_set(ch->err, ERR_BUSY,
		    "%.255s:%u is no longer a forgotten former primary",
		    c->key.host, c->key.port);
	if (change_check_owner(ch, c->owner) != ERR_NONE)
		return ch->err->code;
	r = RECORD_COPY(ch, record, record_by_id(ch->c, row->cluster));
	return record_set_role(ch, r, c->key, ROLE_FORMER_PRIMARY, c->at);
}
