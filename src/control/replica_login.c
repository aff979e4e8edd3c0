/* SPDX-License-Identifier: Apache-2.0 */
/* See replica_login.h. */
#include "config.h"

#include "control/replica_login.h"

#include <assert.h>
#include <string.h>

#include "control/record_change.h"
#include "topology/host.h"

/* BLOCK_BEGIN is followed by " HOST:PORT" for each replica. */
#define BLOCK_BEGIN "/* orchestrator blocks the login of"
#define BLOCK_END "/* end of the orchestrator login block */;"

const struct control_replica_login *
replica_login(const struct control *c, struct key replica)
{
	return c != NULL ? ROW_FIND(c, replica_login, .key = replica) : NULL;
}

enum err_code
control_do_note_replica_login(
    struct change *ch, const struct command_note_replica_login *c)
{
	if (record_member(ch->c, c->key) == NULL)
		return ERR_NONE;
	return CHANGE_PUT(ch, replica_login, .key = c->key, .client = c->client,
	    .shared = c->shared, .privileges = c->privileges);
}

/* Counts the replicas in the block that have that name, or all if it is NULL.
 */
static size_t
count_blocked(const struct instance *source, const char *name)
{
	const char *at = strstr(source->init_connect, BLOCK_BEGIN);
	size_t length, n = 0;

	if (at == NULL)
		return 0;
	for (at += strlen(BLOCK_BEGIN); *at == ' ' && at[1] != '*';
	     at += length) {
		length = strcspn(++at, " ");
		n += name == NULL ||
		     (length == strlen(name) && memcmp(at, name, length) == 0);
	}
	return n;
}

size_t
login_block_count(const struct instance *source)
{
	return count_blocked(source, NULL);
}

bool
login_block_has(const struct instance *source, struct key replica)
{
	char name[KEY_TEXT_MAX];

	return source->init_connect[0] != '\0' &&
	       count_blocked(source, key_text(replica, name)) > 0;
}

/*
 * The block runs in the session of every client, so it must work with any
 * character set and sql_mode: logins are compared as bytes. An unknown locale
 * is an error that needs no privilege, and that the server logs with our text.
 * The quotes are doubled, because the block is part of a string literal.
 */
static void
write_block(struct buf *b, const struct blocked_login *logins, size_t n,
    struct arena *a)
{
	char name[KEY_TEXT_MAX];

	buf_str(b, BLOCK_BEGIN);
	for (size_t i = 0; i < n; i++) {
		assert(host_valid(logins[i].replica.host));
		buf_printf(b, " %s", key_text(logins[i].replica, name));
	}
	buf_str(b, " */ SET lc_time_names = IF(CAST(USER() AS BINARY) IN (");
	for (size_t i = 0; i < n; i++) {
		const char *login =
		    arena_printf(a, "%s@%s", logins[i].user, logins[i].host);

		buf_str(b, i > 0 ? ", X''" : "X''");
		for (; *login != '\0'; login++)
			buf_printf(b, "%02x", (unsigned char)*login);
		buf_str(b, "''");
	}
	buf_str(b,
	    "), ''login blocked by orchestrator'', @@lc_time_names) " BLOCK_END);
}

const char *
login_block_sql(const struct blocked_login *logins, size_t n, struct arena *a)
{
	struct buf b = { 0 };
	const char *sql;

	buf_str(&b, "SET GLOBAL init_connect = CONCAT_WS('', '");
	if (n > 0)
		write_block(&b, logins, n, a);
	buf_str(&b,
	    "', SUBSTRING_INDEX(@@init_connect, '" BLOCK_BEGIN "', 1), "
	    "IF(LOCATE('" BLOCK_END "', @@init_connect), "
	    "SUBSTRING_INDEX(@@init_connect, '" BLOCK_END "', -1), ''))");
	sql = arena_strdup(a, buf_text(&b));
	buf_fini(&b);
	return sql;
}
