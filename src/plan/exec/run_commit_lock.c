/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Stops privileged writers during a switchover of MariaDB before 12, where
 * read_only does not. The global read lock is taken before the final position
 * is read, and is held until after the promotion. Writers that wait for it are
 * disconnected, so their statements are neither committed nor acknowledged.
 */
#include "config.h"

#include <string.h>
#include <strings.h>

#include "mysql/rows.h"
#include "plan/exec/run_impl.h"

/* A disconnected writer returns until its proxy has followed the promotion. */
#define WRITERS_GONE_AFTER DUR_MS(500)
#define WRITERS_CHECK DUR_MS(20)
/* The step keeps this much of its time for the release. */
#define RELEASE_RESERVE DUR_S(3)

static struct run_server *
server_of(struct lane *l)
{
	return run_server(l->run, l->server);
}

/* ---- before the promotion ---- */

static void
on_position_read(struct lane *l)
{
	if (l->reply->code != ERR_NONE) {
		lane_fail(l, l->reply->code,
		    "cannot read the server status: %s",
		    l->reply->error != NULL ? l->reply->error
					    : err_name(l->reply->code));
		return;
	}
	server_of(l)->locked_at = arena_strdup(
	    &l->run->arena, run_in(l->run, l->server)->mariadb_binlog_pos);
	lane_done(l);
}

static void
on_locked(struct lane *l)
{
	if (l->trouble.code != ERR_NONE) {
		fail_with_blockers(l);
		return;
	}
	server_of(l)->locked_at = "";
	lane_look(l, l->server, on_position_read);
}

void
begin_lock_commits(struct lane *l)
{
	list_step(l, &(struct sql_ask){ 0 });
	list_send_unkept(l, on_locked);
}

bool
commit_lock_has_held(struct lane *l)
{
	unsigned primary = lane_step(l)->to;
	const char *locked_at = primary != PLAN_NOBODY
				    ? run_server(l->run, primary)->locked_at
				    : NULL;

	if (locked_at == NULL ||
	    strcmp(locked_at, run_in(l->run, primary)->mariadb_binlog_pos) == 0)
		return true;
	lane_fail(l, ERR_BUSY,
	    "%s has lost the global read lock, and has committed despite read_only. Repeat the switchover",
	    run_name(l->run, primary));
	return false;
}

void
commit_lock_add_release(struct lane *l)
{
	if (server_of(l)->locked_at != NULL)
		list_add(l, "UNLOCK TABLES");
}

/* ---- after the promotion ---- */

bool
commit_lock_blocks(struct lane *l, const struct rows *client)
{
	struct run_server *s = server_of(l);

	if (s->locked_at == NULL || !clients_is_one(client, "") ||
	    strcmp(clients_get(client, "State"), "Waiting for backup lock") !=
		0)
		return false;
	/* The COMMIT of any account waits before read_only rejects it. */
	if (strcasecmp(clients_get(client, "Info"), "COMMIT") != 0) {
		s->writer =
		    arena_strdup(&l->run->arena, clients_get(client, "User"));
		s->writer_seen = l->run->now;
	}
	return true;
}

static void
on_unlocked(struct lane *l)
{
	/* A lost connection has released the lock too. */
	server_of(l)->locked_at = NULL;
	lane_done(l);
}

static void
check_writers_again(struct lane *l)
{
	lane_pause(l, WRITERS_CHECK, begin_unlock_commits);
}

static void
on_writers_listed(struct lane *l)
{
	const struct run_server *s = server_of(l);
	bool may_return;
	struct rows rows;

	list_begin(l);
	rows_init(&rows, l->reply->rows);
	while (l->reply->code == ERR_NONE && rows_next_result(&rows))
		while (rows_next(&rows))
			if (commit_lock_blocks(l, &rows))
				clients_add_kill(l, &rows);
	list_mark_optional(l);
	may_return =
	    s->writer != NULL &&
	    mono_sub(l->run->now, s->writer_seen).us < WRITERS_GONE_AFTER.us;
	if (may_return && lane_left(l).us > RELEASE_RESERVE.us) {
		list_send_unkept(l, check_writers_again);
		return;
	}
	if (may_return)
		run_note(l->run,
		    "The account %s keeps writing to %s despite read_only. "
		    "Move its clients, and revoke READ_ONLY ADMIN",
		    s->writer, run_name(l->run, l->server));
	list_step(l, &(struct sql_ask){ 0 });
	list_send_unkept(l, on_unlocked);
}

void
begin_unlock_commits(struct lane *l)
{
	if (server_of(l)->locked_at == NULL)
		lane_nothing(l);
	else
		clients_ask(l, on_writers_listed);
}
