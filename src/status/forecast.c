/* SPDX-License-Identifier: Apache-2.0 */
/* What would happen if the primary died now; see forecast.h. */
#include "config.h"

#include "status/forecast.h"

#include <assert.h>
#include <string.h>

#include "analysis/rewind.h"
#include "base/mem.h"
#include "plan/make.h"
#include "plan/rules/preflight.h"
#include "plan/rules/reach.h"
#include "plan/rules/relay_log.h"
#include "status/forecast_preflight.h"
#include "authority/write_gate.h"
#include "topology/position/coord.h"
#include "topology/position/history.h"
#include "status/estimate.h"

void
forecast_init(struct forecast *f)
{
	*f = (struct forecast){ .primary = KEY_NONE, .refusal = "",
		.promise = "" };
	arena_init(&f->arena);
	plan_init(&f->plan);
}

void
forecast_fini(struct forecast *f)
{
	plan_fini(&f->plan);
	arena_fini(&f->arena);
}

/* ---- the servers as they would be ---- */

static struct member *
imagine(const struct member *m, struct arena *a, struct instance **in)
{
	struct member *out = arena_alloc(a, sizeof *out);

	*in = arena_alloc(a, sizeof **in);
	**in = *m->in;
	*out = *m;
	out->in = *in;
	return out;
}

static const struct member *
dead(const struct member *m, struct arena *a)
{
	struct instance *in;
	struct member *out = imagine(m, a, &in);

	out->health.failures = 1;
	out->health.error_code = ERR_UNREACHABLE;
	if (m->health.failures == 0)
		out->health.error = "assumed to have failed";
	else
		out->health.error = m->health.error;
	return out;
}

/* A replica that cannot be stopped is as useless to a failover as a dead one. */
static const struct member *
uncontrollable(const struct member *m, const char *why, struct arena *a)
{
	struct instance *in;
	struct member *out = imagine(m, a, &in);

	out->health.failures = 1;
	out->health.error_code = ERR_DENIED;
	out->health.error = why;
	return out;
}

/* It tries to connect, and cannot. */
static const struct member *
bereft(const struct member *m, struct arena *a)
{
	struct instance *in;
	struct member *out = imagine(m, a, &in);

	if (in->io_state != THREAD_RUNNING)
		return m;
	in->io_state = THREAD_OTHER;
	in->io_running = false;
	return out;
}

static bool
keeps_up(const struct world *w, const struct member *m, struct key primary)
{
	return m->health.io_keeps_up && m->in->io_running &&
	    key_eq(m->in->source_key, primary) && world_is_fresh(w, m) &&
	    !m->in->io_waits_for_disk && !instance_is_binlog_server(m->in);
}

/* The MariaDB position that has the later GTID of each domain. */
static const char *
later_position(const char *x, const char *y, struct arena *a)
{
	return reach_position_text(&(struct instance){ .mariadb_binlog_pos = x,
	    .mariadb_slave_pos = y, .mariadb_io_pos = "" }, a);
}

static const char *
set_with(const char *set, struct history more, struct arena *a)
{
	return history_text(history_union(history_parse_set(set, a), more, a), a);
}

/* The replica after it has received the primary's binary log up to "end". */
static const struct member *
advanced(const struct member *m, struct coord end, struct history gtids,
    struct arena *a)
{
	const char *text = history_text(gtids, a);
	struct instance *in;
	struct member *out = imagine(m, a, &in);
	bool applies = in->sql_running && in->sql_delay == 0 &&
	    in->gtid_errant[0] == '\0' &&
	    (reach_is_applied(in) || coord_eq(&in->read_coord, &in->exec_coord) ||
		relay_log_has_gap(in, a));

	in->read_coord = end;
	if (applies)
		in->exec_coord = end;
	if (gtids.kind == HISTORY_MYSQL) {
		gtids = history_after(gtids, history_received(in, a), a);
		in->retrieved_gtid_set = set_with(in->retrieved_gtid_set, gtids, a);
		if (applies)
			in->executed_gtid_set = set_with(in->executed_gtid_set,
			    gtids, a);
	} else if (gtids.kind == HISTORY_MARIADB) {
		if (in->using_mariadb_gtid)
			in->mariadb_io_pos = later_position(in->mariadb_io_pos,
			    text, a);
		if (!applies)
			return out;
		in->mariadb_slave_pos = later_position(in->mariadb_slave_pos, text, a);
		in->mariadb_current_pos = later_position(in->mariadb_current_pos,
		    text, a);
		if (in->log_bin && in->log_replica_updates)
			in->mariadb_binlog_pos = later_position(
			    in->mariadb_binlog_pos, text, a);
	}
	return out;
}

/*
 * A running primary and its replicas are probed at different times, so the server
 * that was probed last seems to be ahead. At a failure, the replicas whose I/O
 * threads keep up would all have received what any of those probes has shown.
 */
static void
align_replicas(const struct world *w, const struct member **at,
    const struct instance *primary, struct arena *a)
{
	const struct instance *newest = NULL;
	struct history gtids;
	struct coord end;

	for (size_t i = 0; i < w->n; i++)
		if (keeps_up(w, at[i], primary->key) && (newest == NULL ||
		    coord_cmp(&at[i]->in->read_coord, &newest->read_coord) > 0))
			newest = at[i]->in;
	if (newest == NULL || rewind_of(w->control, primary->key) != NULL)
		return;
	end = coord_cmp(&primary->self_coord, &newest->read_coord) > 0 ?
	    primary->self_coord : newest->read_coord;
	gtids = history_of_origin(history_union(history_received(newest, a),
	    history_committed(primary, a), a), server_identity(primary, a), a);
	for (size_t i = 0; i < w->n; i++)
		if (keeps_up(w, at[i], primary->key))
			at[i] = advanced(at[i], end, gtids, a);
}

static const struct world *
without_primary(const struct world *w, struct key primary, bool in_control,
    struct arena *a)
{
	const struct member **at = arena_alloc(a, (w->n + 1) * sizeof *at);
	const struct member *old = world_find(w, primary);
	struct world *out = arena_alloc(a, sizeof *out);

	*out = *w;
	out->at = memcpy(at, w->at, w->n * sizeof *at);
	out->failure_assumed = old->health.failures == 0;
	if (out->failure_assumed)
		align_replicas(w, at, old->in, a);
	for (size_t i = 0; i < w->n; i++) {
		const char *why = in_control ? NULL :
		    forecast_uncontrollable(w, w->at[i], a);

		if (at[i] == old)
			at[i] = dead(at[i], a);
		else if (why != NULL)
			at[i] = uncontrollable(at[i], why, a);
		else if (key_eq(at[i]->in->source_key, primary))
			at[i] = bereft(at[i], a);
	}
	return out;
}

const struct world *
forecast_controllable(struct forecast *f, const struct world *w)
{
	const struct member **at = arena_alloc(&f->arena, (w->n + 1) * sizeof *at);
	struct world *out = arena_alloc(&f->arena, sizeof *out);

	*out = *w;
	out->at = at;
	for (size_t i = 0; i < w->n; i++) {
		const char *why = key_eq(w->at[i]->in->key, f->primary) ? NULL :
		    forecast_uncontrollable(w, w->at[i], &f->arena);

		at[i] = why != NULL ? uncontrollable(w->at[i], why, &f->arena) :
		    w->at[i];
	}
	return out;
}

/* ---- the plan ---- */

/* Why a replica cannot be controlled, if that prevents the failover; or NULL. */
static const char *
why_denied(struct forecast *f, const struct forecast_case *c,
    const struct plan_request *r)
{
	const char *why = NULL;
	bool all = true, decisive;
	struct err err = ERR_INIT;
	struct plan p;

	for (size_t i = 0; i < c->w->n; i++) {
		const struct member *m = c->w->at[i];
		const char *own;

		if (!key_eq(m->in->source_key, f->primary))
			continue;
		own = forecast_uncontrollable(c->w, m, &f->arena);
		why = own != NULL ? own : why;
		all &= own != NULL;
	}
	if (why == NULL || all)
		return why;
	plan_init(&p);
	decisive = plan_make_whole(&p, r, without_primary(c->w, f->primary, true,
	    &f->arena), &err) == ERR_NONE;
	plan_fini(&p);
	return decisive ? why : NULL;
}

/* The record reports a second writer only after it has been confirmed. */
static enum err_code
check_write_gate(struct forecast *f, const struct forecast_case *c,
    struct err *err)
{
	const struct control_cluster_record *r = record_of(c->w->control, f->primary);

	if (c->whole == NULL || r == NULL || r->conflict ||
	    c->primary->health.failures > 0 || world_find(c->whole, f->primary) == NULL)
		return ERR_NONE;
	return may_promote(without_primary(c->whole, f->primary, true, &f->arena), r,
	    f->plan.chosen, false, err) == ERR_DENIED ? ERR_DENIED : ERR_NONE;
}

static void
make_plan(struct forecast *f, const struct forecast_case *c)
{
	struct plan_request r = { .op = recovery_op(f->judgement.kind),
		.server = f->primary, .pattern = "", .text = "", .user = "",
		.password = "" };
	struct err err = ERR_INIT;
	const struct world *w = without_primary(c->w, f->primary, false,
	    &f->arena);

	f->planned = plan_make_whole(&f->plan, &r, w, &err) == ERR_NONE &&
	    !key_is_none(f->plan.chosen) && check_write_gate(f, c, &err) == ERR_NONE;
	if (f->planned)
		return;
	f->refusal = why_denied(f, c, &r);
	f->denied = f->refusal != NULL;
	if (f->refusal == NULL)
		f->refusal = arena_strdup(&f->arena, err.text[0] != '\0' ?
		    err.text : "no replica is eligible for promotion");
}

/* ---- what clients can rely on ---- */

static const char *
promise(const struct forecast *f, const struct instance *p)
{
	bool discards = false;

	if (!p->semi_sync_source_enabled)
		return "asynchronous replication: transactions that no replica "
		    "has received are lost in a failover";
	if (!p->semi_sync_source_status || (!p->semi_sync_waits_alone &&
	    p->semi_sync_source_clients < p->semi_sync_wait_count))
		return "semi-sync is enabled but inactive: transactions that no "
		    "replica has received are lost in a failover";
	for (size_t i = 0; i < f->concerns; i++) {
		if (!concern_breaks_promise(f->concern[i].what))
			continue;
		if (!f->concern[i].inherent)
			return "semi-sync: acknowledged transactions are "
			    "preserved, except for the risks below";
		discards |= f->concern[i].what == CONCERN_RELAY_RECOVERY;
	}
	if (discards)
		return "semi-sync: acknowledged transactions are preserved, unless "
		    "a replica restarts while the primary is down; automatic "
		    "failover is then refused";
	return "semi-sync: acknowledged transactions are preserved";
}

/* ---- the whole ---- */

static enum analysis_code
code_of(const struct instance *p)
{
	if (p->is_co_primary)
		return ANALYSIS_DEAD_CO_PRIMARY;
	return p->wsrep_on ? ANALYSIS_DEAD_GROUP_MEMBER : ANALYSIS_DEAD_PRIMARY;
}

void
forecast_make(struct forecast *f, const struct forecast_case *c)
{
	const struct member *successor;
	bool open;

	f->cluster = arena_strdup(&f->arena, c->cluster);
	f->alias = arena_strdup(&f->arena, c->alias);
	forecast_look(f, c);
	if (c->primary == NULL) {
		f->refusal = "the cluster has no primary";
		return;
	}
	f->primary = key_dup(c->primary->in->key, &f->arena);
	f->code = code_of(c->primary->in);
	open = c->judge(c->judge_arg, f->code, &f->judgement);
	f->promise = promise(f, c->primary->in);
	f->asynchronous = !c->primary->in->semi_sync_source_enabled &&
	    c->primary->in->group_name[0] == '\0' && !c->primary->in->wsrep_on;
	if (c->primary->in->group_name[0] != '\0') {
		f->refusal = "Group Replication elects a new primary itself";
		return;
	}
	if (c->primary->in->wsrep_on) {
		f->refusal = galera_outlook(c->w, c->primary);
		f->refusal_fix = "Do not force a failover while any Galera node "
		    "runs. No other action is needed, unless the message names one";
		return;
	}
	make_plan(f, c);
	if (f->planned)
		estimate_promotion(f, c);
	forecast_preflight(f, c);
	successor = f->planned ? world_find(c->w, f->plan.chosen) : NULL;
	if (successor != NULL && preflight_was_filtered(c->w, successor))
		f->promise = "the candidate has or had replication filters: "
			     "transactions that it skipped are lost in a failover";
	f->fails_over = open && f->planned &&
	    forecast_obstacle(f, DIMENSION_FAILOVER) == NULL;
}
