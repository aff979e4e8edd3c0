/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An applier that makes progress while a promotion waits for it. A failover
 * has no faster way to those transactions, so it waits for as long as the
 * progress lasts, unless another candidate has applied them already.
 * run_drain.c handles an applier that makes none.
 */
#include "config.h"

#include <inttypes.h>

#include "plan/exec/run_impl.h"
#include "plan/rules/reach.h"
#include "topology/position/compare.h"

/* Reports become rarer as the wait grows, because each is stored. */
#define FIRST_REPORT DUR_S(1)
#define REPORT_EVERY DUR_S(5)
enum { REPORTS_PER_WAIT = 8 };

static bool
is_awaited_by_promotion(const struct lane *l)
{
	return l->state == LANE_STEP && !key_is_none(l->run->plan->chosen) &&
	       l->run->back == RETURN_OPEN &&
	       (l->track == 0 || lane_step(l)->verb == DO_STOP_NICELY);
}

void
progress_extend_deadline(struct lane *l)
{
	const struct plan *p = l->run->plan;
	mono_t renewed;

	/* A switchover has a working primary to return to. */
	if (!is_awaited_by_promotion(l) ||
	    !plan_has_flag(p->op, PLAN_FAILOVER) ||
	    (p->has_fallback && lane_step(l)->verb == DO_WAIT_FOR))
		return;
	renewed = mono_add(l->run->now, lane_step(l)->limit);
	if (renewed.us > l->deadline.us)
		l->deadline = renewed;
}

static uint64_t
count_remaining(struct lane *l)
{
	const struct instance *in = run_in(l->run, l->server);
	struct arena a = { 0 };
	uint64_t count;

	if (l->wait_gtid == NULL)
		return backlog_count(in);
	count = history_missing(sql_is_mariadb(in)
				    ? history_parse_position(l->wait_gtid, &a)
				    : history_parse_set(l->wait_gtid, &a),
	    history_executed(in, &a), &a)
		    .count;
	arena_fini(&a);
	return count;
}

void
progress_begin(struct lane *l)
{
	l->progress = (struct wait_progress){ .began = l->run->now,
		.next_report = mono_add(l->run->now, FIRST_REPORT),
		.at_start =
		    is_awaited_by_promotion(l) ? count_remaining(l) : 0 };
}

static void
report(struct lane *l, uint64_t remaining, dur_t time_left)
{
	dur_t pause = DUR_US(
	    mono_sub(l->run->now, l->progress.began).us / REPORTS_PER_WAIT);

	if (l->run->now.us < l->progress.next_report.us)
		return;
	l->progress.next_report = mono_add(
	    l->run->now, pause.us > REPORT_EVERY.us ? pause : REPORT_EVERY);
	run_note(l->run,
	    "%s has %" PRIu64 " transactions left to apply (about %.0f s)",
	    run_name(l->run, l->server), remaining, (double)time_left.us / 1e6);
}

dur_t
progress_note(struct lane *l)
{
	const struct wait_progress *p = &l->progress;
	struct backlog_trend trend = { 0 };
	uint64_t remaining;
	dur_t time_left;

	if (!is_awaited_by_promotion(l))
		return DUR_ZERO;
	progress_extend_deadline(l);
	remaining = count_remaining(l);
	if (remaining == 0 || remaining >= p->at_start)
		return DUR_ZERO;
	trend.per_transaction.us =
	    1 + (int64_t)((uint64_t)mono_sub(l->run->now, p->began).us /
			  (p->at_start - remaining));
	time_left = backlog_time(trend, remaining);
	report(l, remaining, time_left);
	return time_left;
}

static void
on_substitute_probed(struct lane *l)
{
	struct plan *p = l->run->plan;

	if (l->reply->code != ERR_NONE ||
	    !reach_is_applied(run_in(l->run, p->substitute))) {
		wait_on(l);
		return;
	}
	p->server[l->server].stalled = true;
	lane_fail(l, ERR_BUSY,
	    "the SQL thread has %" PRIu64
	    " transactions left, and %s has applied them already",
	    count_remaining(l), run_name(l->run, p->substitute));
}

/* As in the ranking, a better candidate is worth a reasonable lag. */
bool
progress_checks_substitute(struct lane *l, dur_t time_left)
{
	if (time_left.us <= l->run->world->policy->maintenance_lag.us ||
	    !drain_has_substitute(l))
		return false;
	lane_look(l, l->run->plan->substitute, on_substitute_probed);
	return true;
}
