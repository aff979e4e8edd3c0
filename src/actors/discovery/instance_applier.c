/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The instance actor: does a worker of a parallel applier wait for a lock?
 *
 * SHOW REPLICA STATUS has only the state of the coordinator. So the process
 * list is read while a replica lags and its position stands still. The state
 * of a waiting worker is then reported as that of the SQL thread.
 */
#include "config.h"

#include "actors/discovery/instance_state.h"

#include "mysql/probe_impl.h"
#include "mysql/rows.h"
#include "plan/rules/applier_lock.h"

#define CHECK_INTERVAL DUR_S(2)
#define QUERY_TIMEOUT DUR_MS(500)

/* The state reaches the cluster with the next probe, which is a full one. */
static void
set_worker_state(struct inst *in, const char *state)
{
	if (in->applier.lock_wait != state)
		probe_memory_distrust(&in->memory);
	in->applier.lock_wait = state;
}

static bool
stands_still(struct inst *in)
{
	const struct instance *raw = in->told.raw;
	bool moved = in->applier.position != raw->exec_coord.pos;

	in->applier.position = raw->exec_coord.pos;
	return !moved && raw->sql_running && raw->seconds_behind.valid &&
	       raw->seconds_behind.v >=
		   (int64_t)raw->sql_delay + APPLIER_LOCK_MIN_S;
}

void
instance_watch_applier(struct inst *in, struct ctx *ctx)
{
	struct buf query = { 0 };

	if (!stands_still(in)) {
		set_worker_state(in, NULL);
		return;
	}
	if (in->state != IDLE || in->commits.serial != 0 ||
	    in->applier.serial != 0 || act_now(ctx).us < in->applier.due.us)
		return;
	in->applier.due = mono_add(act_now(ctx), CHECK_INTERVAL);
	buf_printf(&query,
	    "SELECT STATE FROM %s WHERE USER = 'system user' AND "
	    "STATE LIKE 'Waiting for %% lock'",
	    dialect_word(&in->memory.dialect, WORD_PROCESS_LIST));
	in->applier.serial = act_request(ctx, in->session, session_run,
	    QUERY_TIMEOUT, .generation = in->memory.generation,
	    .text = buf_text(&query), .limit_us = QUERY_TIMEOUT.us);
	buf_fini(&query);
}

bool
instance_on_applier(struct inst *in, const struct msg *m)
{
	const char *state = "";
	struct rows rows;

	if (m->serial == 0 || m->serial != in->applier.serial)
		return false;
	in->applier.serial = 0;
	if (m->type != MSG_session_reply || as_session_reply(m)->rows.len == 0)
		return true;
	rows_init(&rows, as_session_reply(m)->rows);
	if (!rows_next_result(&rows) || rows.columns == 0)
		return true;
	while (state[0] == '\0' && rows_next(&rows))
		state = state_lock_wait(rows.value[0]);
	set_worker_state(in, state[0] != '\0' ? state : NULL);
	return true;
}

void
instance_add_worker_state(const struct inst *in, struct instance *facts)
{
	if (in->applier.lock_wait != NULL && facts->sql_running &&
	    facts->exec_coord.pos == in->applier.position &&
	    facts->sql_lock_wait[0] == '\0')
		facts->sql_lock_wait = in->applier.lock_wait;
}
