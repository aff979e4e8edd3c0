/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The only way to a statement that clears read_only: ask the write gate, then
 * restore the recorded semi-sync settings, which a restart may have lost.
 */
#include "config.h"

#include <inttypes.h>

#include "control/record.h"
#include "plan/exec/run_impl.h"
#include "topology/position/compare.h"

#define GATE_PAUSE DUR_MS(200)
/* The step keeps this much of its time for the statement. */
#define GATE_RESERVE DUR_MS(1500)

bool
run_may_have_promoted(const struct run *r)
{
	size_t step = r->plan->no_return;

	return r->back != RETURN_OPEN ||
	       (step < r->logs && r->log[step].state == STEP_RUNNING);
}

static void
on_restored(struct lane *l)
{
	if (l->reply->code == ERR_NONE)
		l->authorized(l);
	else
		lane_fail(l, l->reply->code,
		    "cannot restore its semi-sync settings: %s",
		    l->reply->error != NULL ? l->reply->error
					    : err_name(l->reply->code));
}

static void
add_setting(struct buf *b, const char *name, uint64_t value)
{
	buf_printf(b, "%s GLOBAL %s = %" PRIu64, b->len > 0 ? "," : "SET", name,
	    value);
}

/* Never weakens a setting. */
static void
restore_durability(struct lane *l, struct durability wanted)
{
	const struct instance *in = run_in(l->run, l->server);
	struct buf b = { 0 };

	if (wanted.acks > 0 && !in->semi_sync_available) {
		lane_fail(l, ERR_UNSUPPORTED,
		    "it used semi-sync, but the plugin is not loaded now. Load it, or use set-writeable");
		return;
	}
	if (in->semi_sync_source_timeout_ms < wanted.timeout_ms)
		add_setting(&b, sql_semi_sync_timeout(in), wanted.timeout_ms);
	if (wanted.waits_alone && !in->semi_sync_waits_alone &&
	    l->run->world->policy->durability.mode != DURABILITY_OFF)
		add_setting(&b, sql_semi_sync_waits_alone(in), 1);
	if (l->run->world->policy->durability.mode != DURABILITY_OFF)
		sql_add_lossless_wait_point(&b, in);
	if (!sql_is_mariadb(in) && in->semi_sync_wait_count > 0 &&
	    in->semi_sync_wait_count < wanted.acks)
		add_setting(&b, sql_semi_sync_count(in), wanted.acks);
	if (wanted.acks > 0 && !in->semi_sync_source_enabled)
		add_setting(&b, sql_semi_sync(in, true), 1);
	if (b.len == 0) {
		l->authorized(l);
		return;
	}
	run_said(l, buf_text(&b));
	lane_query(
	    l, l->server, buf_text(&b), lane_left(l), false, on_restored);
	buf_fini(&b);
}

static void
ask_again(struct lane *l)
{
	if (l->state == LANE_UNDO)
		lane_authorize(l, l->authorized);
	else
		step_begin(l);
}

static void
on_answer(struct lane *l)
{
	const struct run_reply *r = l->reply;

	if (r->code == ERR_NONE) {
		restore_durability(l, r->durability);
	} else if (r->code == ERR_BUSY && lane_left(l).us > GATE_RESERVE.us) {
		lane_pause(l, GATE_PAUSE, ask_again);
	} else {
		l->run->gate_closed = true;
		lane_fail(l, r->code, "%s", r->error);
	}
}

/* The plan was made for the data that the server had at the first probe.
 * Without GTIDs, a loss cannot be detected here, and the promotion continues.
 */
static bool
has_lost_data(struct lane *l)
{
	const struct run_server *s = run_server(l->run, l->server);

	return s->was_read &&
	       server_restarted(&s->now, server_booted(&s->was)) &&
	       history_may_lack(history_executed(s->now.in, &l->arena),
		   history_executed(s->was.in, &l->arena));
}

void
lane_authorize(struct lane *l, lane_fn *then)
{
	if (has_lost_data(l)) {
		lane_fail(l, ERR_DENIED,
		    "it has restarted during the operation and lacks "
		    "transactions that it had, so it stays read-only");
		return;
	}
	if (!l->run->world->gated) {
		then(l);
		return;
	}
	l->authorized = then;
	lane_order(l, RUN_AUTHORIZE, RUN_UNDO_LIMIT, on_answer);
	l->order.rollback = l->state == LANE_UNDO;
}
