/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The instance actor: do clients wait for their commits?
 *
 * A disk that hangs, or is full, may stop nothing else.  MariaDB answers each
 * question of a probe then; MySQL all up to that for its own place in the log.  So a
 * source whose log stands still is asked for how long the oldest commit has waited:
 * over its session when that is free, else over one more, for that question only.
 *
 * One that waits for acknowledgements, and those behind it, are another matter
 * (LockedSemiSyncMaster).
 */
#include "config.h"

#include "actors/discovery/instance_state.h"

#include <stdlib.h>

#include "mysql/rows.h"

enum { HANGS_AFTER_S = 5, SMALL_INSERT_ROWS = 100 };
#define STILL_AFTER DUR_S(2)
/* One that was written to a moment ago, and one that nobody writes to. */
#define BUSY_FOR DUR_S(60)
#define LOOK_AGAIN DUR_S(2)
#define LOOK_CALMLY DUR_S(30)
#define LIMIT DUR_MS(500)

/* ---- what is known ---- */

static void
set_hang(struct inst *in, struct ctx *ctx, bool hang, long waited_s)
{
	if (in->health.commits_hang == hang)
		return;
	in->health.commits_hang = hang;
	if (hang)
		act_log(ctx, LOG_WARNING, "A commit has been waiting for %ld s. "
		    "Check whether the disk is stalled or full", waited_s);
	else
		act_log(ctx, LOG_NOTICE, "Commits are completing again");
	instance_send_report(in, ctx, NULL, false);
}

/* Clients write to it, and others replicate that. */
static bool
is_source(const struct inst *in)
{
	const struct instance *raw = in->told.raw;

	return raw != NULL && raw->log_bin && !raw->read_only &&
	    raw->replicas.n > 0;
}

/* Its log went on since the last probe. */
static bool
moves(struct inst *in, struct ctx *ctx)
{
	int64_t pos = in->told.raw->self_coord.pos;

	if (pos == in->commits.pos)
		return false;
	in->commits.pos = pos;
	in->commits.moved = act_now(ctx);
	return true;
}

/* ---- asking ---- */

static void
write_question(const struct inst *in, struct buf *b)
{
	const struct dialect *d = &in->memory.dialect;
	const char *list = dialect_word(d, WORD_PROCESS_LIST);
	/* From MySQL 8.0 on, "query end" is the rollback of a failed statement. */
	bool commits_in_query_end = !dialect_is_oracle(d) ||
	    !version_at_least(d->version, 8, 0, 0);

	/*
	 * A write can also hang before its commit, on a page that is being flushed:
	 * an INSERT that is small and waits for no row lock has no other reason to
	 * take seconds.
	 */
	buf_printf(b, "SELECT COALESCE(MAX(TIME), 0) FROM %s LEFT JOIN "
	    "information_schema.innodb_trx ON trx_mysql_thread_id = ID WHERE "
	    "NOT trx_state <=> 'ROLLING BACK' AND (STATE IN ('Commit', "
	    "'waiting for handler commit'%s) OR (STATE = 'update' AND NOT "
	    "trx_state <=> 'LOCK WAIT' AND COALESCE(trx_rows_modified, 0) <= %d)) "
	    "AND NOT EXISTS (SELECT 1 FROM %s WHERE STATE LIKE "
	    "'%%semi-sync ACK%%')", list, commits_in_query_end ? ", 'query end'" : "",
	    SMALL_INSERT_ROWS, list);
}

static void
close_spare(struct inst *in, struct ctx *ctx)
{
	if (!addr_is_none(in->commits.session))
		act_send(ctx, in->commits.session, session_close);
	in->commits.session = ADDR_NONE;
}

static void
ask(struct inst *in, struct ctx *ctx)
{
	struct buf b = { 0 };
	addr_t to = in->session;

	if (in->state != IDLE) {
		struct session_arg arg = { .port = in->arg.port,
			.owner = act_self(ctx) };

		snprintf(arg.host, sizeof arg.host, "%s", in->arg.host);
		if (addr_is_none(in->commits.session))
			in->commits.session = act_spawn(ctx,
			    app_of(ctx)->session_class, &arg, HOME_SELF);
		to = in->commits.session;
	}
	write_question(in, &b);
	in->commits.serial = act_request(ctx, to, session_run, LIMIT,
	    .generation = in->state == IDLE ? in->memory.generation :
	    in->commits.generation, .text = buf_text(&b), .limit_us = LIMIT.us);
	buf_fini(&b);
}

void
instance_watch_commits(struct inst *in, struct ctx *ctx)
{
	bool mute = in->state != IDLE;
	dur_t still;

	if (!is_source(in) || (!mute && moves(in, ctx))) {
		in->commits.seen_waiting = false;
		set_hang(in, ctx, false, 0);
		return;
	}
	still = mono_sub(act_now(ctx), in->commits.moved);
	if (in->commits.serial != 0 || in->commits.moved.us == 0 ||
	    act_now(ctx).us < in->commits.due.us ||
	    (!mute && still.us < STILL_AFTER.us))
		return;
	in->commits.due = mono_add(act_now(ctx), mute ||
	    in->health.commits_hang || still.us < BUSY_FOR.us ? LOOK_AGAIN :
	    LOOK_CALMLY);
	ask(in, ctx);
}

bool
instance_asks_commits(const struct inst *in)
{
	return in->commits.serial != 0 && addr_is_none(in->commits.session);
}

/* ---- the answer ---- */

bool
instance_on_commits(struct inst *in, struct ctx *ctx, const struct msg *m)
{
	const struct msg_session_reply *r = m->type == MSG_session_reply ?
	    as_session_reply(m) : NULL;
	struct rows rows;
	long waited = 0;

	if (m->serial == 0 || m->serial != in->commits.serial)
		return false;
	in->commits.serial = 0;
	if (r != NULL && r->stale && !addr_is_none(in->commits.session)) {
		in->commits.generation = r->generation;
		if (in->state != IDLE) {
			ask(in, ctx); /* it is connected now */
			return true;
		}
	}
	if (r != NULL && !r->stale && r->code == ERR_NONE) {
		rows_init(&rows, r->rows);
		if (rows_next_result(&rows) && rows_next(&rows) &&
		    rows.value[0] != NULL)
			waited = strtol(rows.value[0], NULL, 10);
	}
	/*
	 * TIME is the age of the whole statement, so one reading cannot tell a
	 * stalled commit from a long statement that has just begun to commit. A
	 * server that does not answer is reported by the probe.
	 */
	set_hang(in, ctx, waited >= HANGS_AFTER_S && in->commits.seen_waiting,
	    waited);
	in->commits.seen_waiting = waited > 0;
	if (waited > 0 &&
	    mono_sub(in->commits.due, act_now(ctx)).us > LOOK_AGAIN.us)
		in->commits.due = mono_add(act_now(ctx), LOOK_AGAIN);
	close_spare(in, ctx);
	return true;
}

void
instance_leave_commits(struct inst *in, struct ctx *ctx)
{
	close_spare(in, ctx);
}
