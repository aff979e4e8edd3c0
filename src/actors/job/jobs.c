/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Each active job, and each request for one, goes through this cycle:
 *
 *	await the commit of its row, probe its server, read reports, decide,
 *	store or act, pause
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <utlist.h>

#include "actors/consensus/consensus.h"
#include "actors/discovery/directory.h"
#include "actors/job/jobs_hook.h"
#include "actors/job/jobs_state.h"
#include "actors/job/worker.h"
#include "actors/node_reports.h"
#include "actors/operation/moves.h"
#include "actors/world_board.h"
#include "base/mem.h"
#include "job/restart_hook.h"

#define TICK_IDLE DUR_S(1)
#define TICK_BUSY DUR_MS(200)
/* A step that has waited for longer is evaluated once a second. */
#define STEP_YOUNG DUR_S(30)
/* A replica that only reconnects must not end a copy. */
#define BLOCKED_LIMIT DUR_S(3)
#define PROBE_LIMIT DUR_S(5)

/* This key of BOARD_JOB exists while a run has "unstored_result". */
#define UNSTORED_KEY "unstored-result"

enum { REQUESTS_MAX = 64 };

struct run {
	struct run *next;
	uint64_t id; /* 0: a request */
	enum {
		IDLE,
		DISCOVERING,
		COMMITTING,
		PROBING,
		INSPECTING,
		CHECKING_ACCESS,
		ACTING,
		SAVING,
		STORING
	} phase;
	uint32_t serial;   /* of the awaited answer */
	uint64_t revision; /* of the row at the latest store_barrier */
	bool committed;	   /* that barrier has succeeded */
	mono_t due, members_probed;
	uint32_t *probe; /* the serials of the probes that PROBING awaits */
	size_t probes;
	wall_t step_began; /* of the step that "result" belongs to */
	struct job_result result;
	bool exclusive; /* as in job_result */
	enum {
		NO_HOOK,
		HOOK_RUNS,
		HOOK_CANCELED,
		HOOK_ABANDONED,
		HOOK_ENDED, /* of a restart, until the row has its result */
	} hook;
	bool restarts; /* that hook is RestartProcesses */
	struct hook_watch watch;
	struct job_meter meter; /* of that hook */
	mono_t commits_seen;	/* when it was last seen not to block them */
	bool unstored_result;	/* of a hook that has ended */
	bool reported; /* the store that is awaited begins a step, or ends the
			  job */
	struct key newcomer; /* the server of add-replica; else no host */

	/* Of a request. */
	struct ask ask;
	struct arena arena;
	struct control_job draft;
	enum job_dry_run dry_run;
	uint32_t access_check; /* the child of CHECKING_ACCESS; 0: not begun */
};

struct job_shared {
	struct shared shared;
	struct job_progress progress;
};

/* The published state that one decision is made from. */
struct view {
	struct world_board board;
	struct arena arena;
	struct job_input in;
};

/* ---- for other files ---- */

static const char *
board_key(uint64_t id, char out[24])
{
	snprintf(out, 24, "%" PRIu64, id);
	return out;
}

bool
job_progress_of(struct ctx *ctx, uint64_t id, struct job_progress *out)
{
	char key[24];
	const struct job_shared *s =
	    board_get(ctx, BOARD_JOB, board_key(id, key));

	if (s == NULL)
		return false;
	*out = s->progress;
	shared_unref(s);
	return true;
}

bool
jobs_have_unstored_result(struct ctx *ctx)
{
	const struct shared *s = board_get(ctx, BOARD_JOB, UNSTORED_KEY);
	bool exists = s != NULL;

	shared_unref(s);
	return exists;
}

bool
jobs_may_act(struct ctx *ctx)
{
	return !app_of(ctx)->noop && raft_acting(ctx) != RAFT_NOT_ACTING &&
	       directory_is_loaded(ctx);
}

void
jobs_report(struct ctx *ctx, const struct control_job *job)
{
	const struct control_shared *c = control_shared_ref(ctx);
	const struct control_cluster_record *r =
	    record_by_id(c->control, job->cluster);
	const char *text;
	struct arena a;

	arena_init(&a);
	text = job_summary(c->control, job, NULL, &a);
	act_log(
	    ctx, job->state == JOB_FAILED ? LOG_ERROR : LOG_NOTICE, "%s", text);
	act_send(ctx, app_of(ctx)->audit, audit_add,
	    .type = job_kind_name(job->kind), .host = job->server.host,
	    .port = job->server.port, .cluster = r != NULL ? r->name : "",
	    .message = arena_printf(&a, "%s (requested by %s)", text,
		job->user[0] != '\0' ? job->user : "anonymous"));
	arena_fini(&a);
	shared_unref(c);
}

/* ---- runs ---- */

static void
view_close(struct view *v)
{
	world_board_close(&v->board);
	arena_fini(&v->arena);
}

/* The row of an active job, or the draft of a request; NULL: it has ended. */
static const struct control_job *
row_of(const struct run *run, const struct control *c)
{
	const struct control_job *job =
	    run->id == 0 ? &run->draft : job_by_id(c, run->id);

	return job != NULL && job->state <= JOB_RUNNING ? job : NULL;
}

/* A new server is not a member of the job's cluster yet. */
static void
open_world(struct view *v, struct ctx *ctx, const struct control *c,
    const struct control_job *job)
{
	const struct control_cluster_record *r = record_by_id(c, job->cluster);

	if (r == NULL || record_of(c, job->server) == r)
		world_board_open_record(&v->board, ctx, job->cluster);
	else
		world_board_open(&v->board, ctx,
		    (struct key[]){ r->primary, job->server }, 2);
}

static bool
is_node_down(struct ctx *ctx, const char *host, struct arena *a)
{
	struct node_reports nodes;
	bool down = false;

	node_reports_open(&nodes, ctx);
	for (size_t i = 0; i < nodes.n; i++)
		down |= !nodes.node[i].connected &&
			strcasecmp(
			    key_of_text(nodes.node[i].name, a).host, host) == 0;
	node_reports_close(&nodes);
	return down;
}

/* false: the job has ended, and there is nothing to close. */
static bool
view_open(struct view *v, struct ctx *ctx, struct run *run)
{
	const struct control_shared *c = control_shared_ref(ctx);
	const struct control_job *job = row_of(run, c->control);

	if (job != NULL) {
		arena_init(&v->arena);
		open_world(v, ctx, c->control, job);
		v->in = (struct job_input){ .arena = &v->arena,
			.world = &v->board.world,
			.record = record_by_id(
			    v->board.world.control, job->cluster) };
		job = v->in.job = row_of(run, v->board.world.control);
		if (job == NULL)
			view_close(v);
	}
	shared_unref(c);
	if (job == NULL)
		return false;
	if (run->step_began.us != job->step_began.us) {
		/* A new run does not know what has happened in its step. */
		run->exclusive = run->step_began.us != 0;
		run->step_began = job->step_began;
		run->result = (struct job_result){ 0 };
		run->members_probed = (mono_t){ 0 };
	}
	v->in.result = run->result;
	v->in.result.exclusive = run->exclusive;
	v->in.policy = job_policy_of(ctx, v->board.config->config, &v->arena);
	v->in.node_is_down = is_node_down(ctx, job->server.host, &v->arena);
	for (unsigned i = 0; i < JOB_REPORTS; i++)
		v->in.report[i].key = KEY_NONE;
	return true;
}

static void
free_run(struct run *run)
{
	arena_fini(&run->arena);
	mem_free(run->probe);
	mem_free(run);
}

/*
 * A dry run or a refusal of add-replica leaves no server in the inventory.
 * Neither does a job that has ended with the server's own data unchanged,
 * because foreign transactions on a member would block a failover.
 */
static void
forget_newcomer(struct ctx *ctx, const struct run *run)
{
	struct key server = run->newcomer;
	const struct control_job *job;
	const struct member *m;
	struct world_board b;

	world_board_open(&b, ctx, &server, 1);
	m = world_find(&b.world, server);
	job = job_by_id(b.world.control, run->id);
	if (m != NULL && server_hold(b.world.control, server) == HOLD_NONE &&
	    (server_is_provisional(b.world.control, m) ||
		(job != NULL && job->hold == HOLD_REBUILDING)))
		act_request(ctx, app_of(ctx)->directory, server_forget,
		    JOBS_ASK_LIMIT, .host = server.host, .port = server.port);
	world_board_close(&b);
}

static void
drop_run(struct jobs *self, struct ctx *ctx, struct run *run)
{
	char key[24];

	if (run->newcomer.host != NULL)
		forget_newcomer(ctx, run);
	board_remove(ctx, BOARD_JOB, board_key(run->id, key));
	LL_DELETE(self->runs, run);
	free_run(run);
}

static void
answer(struct jobs *self, struct ctx *ctx, struct run *run, enum err_code code,
    const char *text, uint64_t id)
{
	act_answer(
	    ctx, run->ask, job_requested, .code = code, .text = text, .id = id);
	drop_run(self, ctx, run);
}

static void
pause_run(struct run *run, struct ctx *ctx, dur_t pause)
{
	run->phase = IDLE;
	run->serial = 0;
	run->due = mono_add(act_now(ctx), pause);
}

/* ---- the cycle ---- */

static void
free_progress(struct shared *s)
{
	mem_free(s);
}

static void
publish_progress(struct ctx *ctx, uint64_t id, const struct job_progress *p)
{
	struct job_shared *s;
	char key[24];

	if (p->total == 0) {
		board_remove(ctx, BOARD_JOB, board_key(id, key));
		return;
	}
	s = mem_zalloc(sizeof *s);
	shared_init(&s->shared, free_progress);
	s->progress = *p;
	board_put(ctx, BOARD_JOB, board_key(id, key), s);
}

static void
publish_unstored_results(const struct jobs *self, struct ctx *ctx)
{
	const struct run *run;
	struct job_shared *s;

	LL_SEARCH_SCALAR(self->runs, run, unstored_result, true);
	if ((run != NULL) == jobs_have_unstored_result(ctx))
		return;
	if (run == NULL) {
		board_remove(ctx, BOARD_JOB, UNSTORED_KEY);
		return;
	}
	s = mem_zalloc(sizeof *s);
	shared_init(&s->shared, free_progress);
	board_put(ctx, BOARD_JOB, UNSTORED_KEY, s);
}

static void
show_plan(struct jobs *self, struct ctx *ctx, struct run *run,
    const struct view *v, const struct job_decision *d)
{
	struct buf text = { 0 };
	struct json w;

	json_init(&w, &text);
	if (run->dry_run == JOB_PLAN_WORDS)
		job_plan_words(&v->in, d, &text);
	else
		job_plan_json(&v->in, d, &w);
	answer(self, ctx, run, ERR_NONE, buf_text(&text), 0);
	buf_fini(&text);
}

/* Once for each request that has passed the other checks. true: it runs. */
static bool
begin_access_check(struct ctx *ctx, struct run *run, const struct view *v,
    const struct control_job *job)
{
	struct hook_check check;

	if (run->id != 0 || run->access_check != 0)
		return false;
	check = hook_check_of_request(&v->in, job, v->board.config->config);
	run->access_check = jobs_access_start(ctx, &check);
	if (run->access_check == 0)
		return false;
	run->phase = CHECKING_ACCESS;
	run->serial = 0;
	return true;
}

static void
decide(struct jobs *self, struct ctx *ctx, struct run *run, struct view *v)
{
	const struct control_job *was = v->in.job;
	struct job_decision d;

	job_decide(&v->in, &d);
	if (run->id == 0 && d.job.state > JOB_RUNNING) {
		answer(self, ctx, run, ERR_INVALID, d.job.error, 0);
		return;
	}
	if (run->id == 0 && d.action == JOB_WAIT) {
		pause_run(run, ctx, TICK_BUSY);
		return;
	}
	if (begin_access_check(ctx, run, v, &d.job))
		return;
	if (run->dry_run != JOB_FOR_REAL) {
		show_plan(self, ctx, run, v, &d);
		return;
	}
	publish_progress(ctx, run->id, &d.progress);
	/* The row has the result once a decision no longer changes the row. */
	run->unstored_result &= d.action == JOB_STORE;
	if (!jobs_may_act(ctx) && run->id == 0) {
		answer(
		    self, ctx, run, ERR_BUSY, "this node is not the leader", 0);
	} else if (d.action == JOB_WAIT || !jobs_may_act(ctx)) {
		pause_run(run, ctx,
		    wall_sub(act_wall(ctx), was->step_began).us < STEP_YOUNG.us
			? TICK_BUSY
			: TICK_IDLE);
	} else {
		run->phase = d.action == JOB_STORE  ? STORING
			     : d.action == JOB_SAVE ? SAVING
						    : ACTING;
		run->reported = d.job.step_began.us != was->step_began.us ||
				d.job.state != was->state;
		if (d.action != JOB_STORE)
			run->result = (struct job_result){ .what = d.what };
		run->hook = d.action == JOB_HOOK ? HOOK_RUNS : NO_HOOK;
		run->restarts = !job_is_rebuild(was);
		run->meter = (struct job_meter){ 0 };
		run->commits_seen = act_now(ctx);
		run->serial = jobs_perform(self, ctx, &v->in, &d);
	}
}

static void
await_probe(struct run *run, uint32_t serial)
{
	run->probe =
	    mem_resize(run->probe, run->probes + 1, sizeof *run->probe);
	run->probe[run->probes++] = serial;
}

/* Notes the answer to a probe; true if it was the last one that was awaited. */
static bool
ends_probing(struct run *run, uint32_t serial)
{
	for (size_t i = 0; i < run->probes; i++)
		if (run->probe[i] == serial) {
			run->probe[i] = run->probe[--run->probes];
			return run->probes == 0;
		}
	return false;
}

/*
 * A job sees the results in its next cycle. A request awaits them, because
 * an outdated poll of a member must not refuse it.
 */
static void
probe_members(struct ctx *ctx, struct run *run, const struct view *v)
{
	if (mono_sub(act_now(ctx), run->members_probed).us < TICK_IDLE.us)
		return;
	run->members_probed = act_now(ctx);
	for (size_t i = 0; i < v->in.world->n; i++) {
		struct key key = v->in.world->at[i]->in->key;
		uint32_t serial;

		if (key_eq(key, v->in.job->server))
			continue;
		serial = act_request(ctx, app_of(ctx)->directory, server_probe,
		    PROBE_LIMIT, .host = key.host, .port = key.port,
		    .unless_forgotten = true);
		if (run->id == 0)
			await_probe(run, serial);
	}
}

static uint32_t
inspect(struct jobs *self, struct ctx *ctx, const struct view *v,
    const struct job_needs *needs)
{
	char name[JOB_REPORTS][KEY_TEXT_MAX];

	for (unsigned i = 0; i < JOB_REPORTS; i++)
		key_text(needs->report[i], name[i]);
	return act_request(ctx, jobs_worker_of(self, v->in.job), worker_inspect,
	    JOBS_ASK_LIMIT, .server = name[REPORT_SERVER],
	    .donor = name[REPORT_DONOR], .primary = name[REPORT_PRIMARY],
	    .full = needs->full);
}

/* A standalone daemon publishes a row before the commit. false: it is
 * committed. */
static bool
await_commit(struct ctx *ctx, struct run *run, const struct control_job *job)
{
	if (run->id == 0 || control_is_replicated(ctx) ||
	    (run->committed && run->revision == job->revision))
		return false;
	run->phase = COMMITTING;
	run->revision = job->revision;
	run->committed = false;
	run->serial = act_request(ctx, app_of(ctx)->control, store_barrier,
	    CONTROL_BARRIER_LIMIT, .inventory = false);
	return true;
}

/* Goes on from a phase that has ended. "reports" ends the phase INSPECTING. */
static void
advance(struct jobs *self, struct ctx *ctx, struct run *run, struct bin reports)
{
	struct job_needs needs;
	struct view v;

	if (!view_open(&v, ctx, run)) {
		drop_run(self, ctx, run);
		return;
	}
	if (run->phase == IDLE && await_commit(ctx, run, v.in.job)) {
		view_close(&v);
		return;
	}
	job_needs(&v.in, &needs);
	if (v.in.job->kind == JOB_ADD_REPLICA && run->newcomer.host == NULL)
		run->newcomer = key_dup(v.in.job->server, &run->arena);
	if (run->phase == IDLE && needs.probe_members)
		probe_members(ctx, run, &v);
	/* A new leader does not know a server that has not joined yet. */
	if (run->phase == IDLE && needs.probe_server &&
	    (world_find(v.in.world, v.in.job->server) != NULL ||
		run->newcomer.host != NULL))
		await_probe(
		    run, act_request(ctx, app_of(ctx)->directory, server_probe,
			     PROBE_LIMIT, .host = v.in.job->server.host,
			     .port = v.in.job->server.port,
			     .thorough = needs.probe_thoroughly,
			     .provisional = run->newcomer.host != NULL));
	if (run->probes > 0) {
		run->phase = PROBING;
	} else if (run->phase != INSPECTING &&
		   !key_is_none(needs.report[REPORT_SERVER])) {
		run->phase = INSPECTING;
		run->serial = inspect(self, ctx, &v, &needs);
	} else {
		if (run->phase == INSPECTING)
			worker_read_reports(reports, v.in.report, &v.arena);
		decide(self, ctx, run, &v);
	}
	view_close(&v);
}

static void
begin_cycle(struct jobs *self, struct ctx *ctx, struct run *run)
{
	pause_run(run, ctx, DUR_ZERO);
	advance(self, ctx, run, (struct bin){ 0 });
}

/* ---- answers ---- */

/*
 * The error of an operation, without the remark that all changes were rolled
 * back. In the error of a job, that would seem to include its earlier steps.
 */
static const char *
operation_error(const struct msg_move_ran *ran)
{
	struct pcur tracks = move_tracks(ran->tracks);
	struct move_track first;

	return move_track_next(&tracks, &first) && first.end == TRACK_FAILED &&
		       first.undone
		   ? first.why
		   : ran->error;
}

void
jobs_take_result(struct job_result *r, const struct msg *m)
{
	uint32_t code = ERR_BUSY;
	const char *error = "orchestrator is busy";

	if (m->type == MSG_control_ran) {
		code = as_control_ran(m)->code;
		error = as_control_ran(m)->error;
	} else if (m->type == MSG_move_ran) {
		code = as_move_ran(m)->code;
		error = operation_error(as_move_ran(m));
	} else if (m->type == MSG_worker_done) {
		code = as_worker_done(m)->code;
		error = as_worker_done(m)->error;
	} else if (m->type == MSG_server_probed) {
		code = as_server_probed(m)->code;
		error = as_server_probed(m)->error;
	} else if (m->type == MSG_server_forgotten) {
		code = as_server_forgotten(m)->code;
		error = as_server_forgotten(m)->error;
	} else if (m->type == MSG_hooks_ran) {
		code = as_hooks_ran(m)->code;
		error = as_hooks_ran(m)->error;
		r->exit_status = as_hooks_ran(m)->exit_status;
	} else if (m->type == MSG_recover_ran) {
		const struct msg_recover_ran *ran = as_recover_ran(m);

		code = ran->code;
		error = ran->error;
		r->attempted = ran->uid != NULL && ran->uid[0] != '\0';
	}
	if (code != ERR_NONE)
		err_set(&r->err, (enum err_code)code, "%s",
		    error != NULL ? error : "unknown error");
}

static void
on_stored(
    struct jobs *self, struct ctx *ctx, struct run *run, const struct msg *m)
{
	const struct control_shared *c = control_shared_ref(ctx);
	struct job_result r = { 0 };
	uint64_t id = 0;
	bool hook_is_due;

	jobs_take_result(&r, m);
	if (r.err.code == ERR_NONE)
		control_result_id(as_control_ran(m)->result, &id);
	hook_is_due = job_by_id(c->control, id) != NULL &&
		      restart_hook_state(job_by_id(c->control, id)) ==
			  RESTART_HOOK_RUNNING;
	if ((run->reported || run->id == 0) &&
	    job_by_id(c->control, id) != NULL)
		jobs_report(ctx, job_by_id(c->control, id));
	shared_unref(c);
	if (run->id == 0) {
		answer(self, ctx, run, r.err.code, r.err.text, id);
		act_send(ctx, act_self(ctx), jobs_tick);
	} else if (r.err.code == ERR_NONE && (run->reported || hook_is_due)) {
		begin_cycle(self, ctx, run);
	} else {
		pause_run(run, ctx, TICK_BUSY);
	}
}

/* Starts a replica that commits need, while its job waits for a hook or the
 * store. */
static void
resume_for_commits(struct ctx *ctx, struct run *run)
{
	struct view v;

	if (!jobs_may_act(ctx) || act_now(ctx).us < run->due.us ||
	    !view_open(&v, ctx, run))
		return;
	if (job_must_resume(&v.in)) {
		run->due = mono_add(act_now(ctx), BLOCKED_LIMIT);
		jobs_operation(
		    ctx, "start-replica", v.in.job->server, KEY_NONE);
	}
	view_close(&v);
}

static void
on_barrier(
    struct jobs *self, struct ctx *ctx, struct run *run, const struct msg *m)
{
	run->committed =
	    m->type == MSG_store_done && as_store_done(m)->code == ERR_NONE;
	if (run->committed) {
		begin_cycle(self, ctx, run);
		return;
	}
	resume_for_commits(ctx, run);
	pause_run(run, ctx, TICK_IDLE);
}

/* The request for add-replica goes on with the name that the server reports. */
static void
on_discovered(
    struct jobs *self, struct ctx *ctx, struct run *run, const struct msg *m)
{
	struct job_result r = { 0 };
	char name[KEY_TEXT_MAX];

	jobs_take_result(&r, m);
	if (r.err.code != ERR_NONE) {
		answer(self, ctx, run, r.err.code,
		    arena_printf(&run->arena,
			"Cannot connect to %s (%s). "
			"Start the server, and create the topology account there; "
			"see \"Add a replica\" in runbooks.md",
			key_text(run->draft.server, name), r.err.text),
		    0);
		return;
	}
	run->draft.server = key_dup((struct key){ as_server_probed(m)->host,
					as_server_probed(m)->port },
	    &run->arena);
	begin_cycle(self, ctx, run);
}

static void
on_answer(
    struct jobs *self, struct ctx *ctx, struct run *run, const struct msg *m)
{
	struct buf command = { 0 };

	if (run->phase == DISCOVERING) {
		on_discovered(self, ctx, run, m);
	} else if (run->phase == COMMITTING) {
		on_barrier(self, ctx, run, m);
	} else if (run->phase == STORING) {
		on_stored(self, ctx, run, m);
	} else if (run->phase == SAVING && m->type == MSG_worker_done &&
		   as_worker_done(m)->code == ERR_NONE) {
		buf_add(&command, as_worker_done(m)->command.data,
		    as_worker_done(m)->command.len);
		run->phase = ACTING;
		run->serial = control_send(ctx, &command);
	} else if (run->phase == ACTING || run->phase == SAVING) {
		jobs_take_result(&run->result, m);
		run->result.at = act_wall(ctx);
		/* If this node leads again, it repeats the hook as any leader.
		 */
		if (run->hook == HOOK_ABANDONED &&
		    run->result.err.code != ERR_NONE)
			run->result = (struct job_result){ 0 };
		run->unstored_result = run->hook != NO_HOOK;
		if (run->hook == HOOK_RUNS && run->restarts) {
			run->hook = HOOK_ENDED;
			run->watch.report_due = act_now(ctx);
			act_send(ctx, act_self(ctx), jobs_tick);
			return;
		}
		run->hook = NO_HOOK;
		begin_cycle(self, ctx, run);
	} else {
		advance(self, ctx, run,
		    m->type == MSG_worker_inspected
			? as_worker_inspected(m)->reports
			: (struct bin){ 0 });
	}
}

static void
on_hooks_progress(
    struct jobs *self, struct ctx *ctx, const struct msg_hooks_progress *m)
{
	uint64_t id = strtoull(m->job, NULL, 10);
	struct run *run;

	LL_SEARCH_SCALAR(self->runs, run, id, id);
	if (run == NULL || run->hook == NO_HOOK)
		return;
	job_meter_read(&run->meter, m->line, act_now(ctx));
	publish_progress(ctx, id, &run->meter.progress);
}

/* The servers may have changed meanwhile, so the request is decided again. */
static void
on_access_checked(struct jobs *self, struct ctx *ctx, const struct msg *m)
{
	struct sys_child child = sys_child(m);
	const char *error;
	struct run *run;

	LL_SEARCH_SCALAR(self->runs, run, access_check, child.id);
	if (run == NULL) {
		jobs_access_ended(&self->access, ctx, &child);
		return;
	}
	error = jobs_access_error(&child, &run->arena);
	if (error != NULL)
		answer(self, ctx, run, ERR_INVALID, error, 0);
	else
		begin_cycle(self, ctx, run);
}

/* ---- the actor ---- */

static struct run *
add_run(struct jobs *self, uint64_t id)
{
	struct run *run = mem_zalloc(sizeof *run);

	run->id = id;
	arena_init(&run->arena);
	LL_APPEND(self->runs, run);
	return run;
}

/* Returns why there can be no such job; NULL if the draft was made. */
static const char *
make_draft(struct run *run, struct ctx *ctx, const struct msg_job_request *q)
{
	struct key server = { q->host, q->port };
	const struct control_job *other;
	const char *refusal = NULL;
	struct world_board b;
	const struct control_cluster_record *r =
	    world_board_open_record(&b, ctx, q->cluster);

	other = job_of_cluster(b.world.control, q->cluster,
	    q->kind == JOB_SWITCHOVER ? JOB_SCHEDULED : JOB_RUNNING);
	if (r != NULL && key_is_none(server))
		server = q->kind == JOB_SWITCHOVER
			     ? r->primary
			     : job_first_restart(&b.world, r);
	if (other != NULL) {
		refusal = arena_printf(&run->arena,
		    "job %" PRIu64
		    " (%s) is already %s in this cluster. Wait for it, or run cancel-job",
		    other->id, job_kind_name(other->kind),
		    job_state_name(other->state));
	} else if (r == NULL || key_is_none(server)) {
		refusal = "the cluster has no replica";
	} else {
		run->draft = job_new((enum job_kind)q->kind, r,
		    key_dup(server, &run->arena), act_wall(ctx));
		run->draft.other = arena_strdup(&run->arena, q->other);
		run->draft.named = q->other[0] != '\0';
		run->draft.user = arena_printf(&run->arena, "%.255s", q->user);
		run->draft.force = q->force;
		run->draft.by_hook = q->by_hook;
		run->draft.bandwidth =
		    q->bandwidth >= 0 ? (uint64_t)q->bandwidth
				      : b.config->config->rebuild_bandwidth_mb;
		run->draft.not_before = (wall_t){ q->not_before_us };
		run->draft.not_after = (wall_t){ q->not_after_us };
	}
	world_board_close(&b);
	return refusal;
}

static void
on_job_request(struct jobs *self, struct ctx *ctx, const struct msg *m)
{
	struct run *run = add_run(self, 0), *other;
	const char *refusal = make_draft(run, ctx, as_job_request(m));
	unsigned requests = 0;

	run->ask = ask_of(m);
	run->dry_run = (enum job_dry_run)as_job_request(m)->dry_run;
	LL_FOREACH(self->runs, other)
	requests += other->id == 0;
	if (requests > REQUESTS_MAX)
		refusal = "too many jobs are being checked. Try again";
	if (refusal != NULL) {
		answer(self, ctx, run, ERR_INVALID, refusal, 0);
	} else if (run->draft.kind == JOB_ADD_REPLICA) {
		run->phase = DISCOVERING;
		run->serial =
		    act_request(ctx, app_of(ctx)->directory, server_probe,
			JOBS_ASK_LIMIT, .host = run->draft.server.host,
			.port = run->draft.server.port, .provisional = true);
	} else {
		begin_cycle(self, ctx, run);
	}
}

static void
add_active_jobs(struct jobs *self, const struct control *c)
{
	const struct control_job *job;
	struct control_iter it;
	struct run *run;

	control_each(c, CONTROL_job, &it);
	while ((job = control_next(&it)) != NULL) {
		if (job->state > JOB_RUNNING)
			continue;
		LL_SEARCH_SCALAR(self->runs, run, id, job->id);
		if (run == NULL)
			add_run(self, job->id);
	}
}

static bool
must_copy_yield(struct ctx *ctx, struct run *run)
{
	struct view v;
	bool suspended;

	if (!view_open(&v, ctx, run))
		return false;
	suspended = job_is_suspended(&v.in);
	if (!job_blocks_commits(&v.in))
		run->commits_seen = act_now(ctx);
	view_close(&v);
	return suspended ||
	       mono_sub(act_now(ctx), run->commits_seen).us > BLOCKED_LIMIT.us;
}

/* A copy ends with its job or the leadership, and yields to operators and
 * commits. */
static void
watch_copy(struct ctx *ctx, struct run *run, const struct control *c)
{
	const struct control_job *job = row_of(run, c);
	char id[24];

	if (job == NULL || !jobs_may_act(ctx))
		run->hook = HOOK_ABANDONED;
	else if (job->canceled_by[0] != '\0' || must_copy_yield(ctx, run))
		run->hook = HOOK_CANCELED;
	else
		return;
	act_send(
	    ctx, app_of(ctx)->hooks, hooks_stop, .job = board_key(run->id, id));
}

/* A restart hook is never interrupted, and this node reports its result. */
static void
watch_restart(struct ctx *ctx, struct run *run, const struct control *c)
{
	const struct control_job *job = row_of(run, c);

	resume_for_commits(ctx, run);
	if (run->hook == HOOK_RUNS) {
		if (!jobs_may_act(ctx))
			jobs_hook_report(&run->watch, ctx, job, NULL);
	} else if (!jobs_hook_report(&run->watch, ctx, job, &run->result.err)) {
		run->hook = NO_HOOK;
		run->unstored_result = false;
		pause_run(run, ctx, DUR_ZERO);
	}
}

static void
on_jobs_tick(struct jobs *self, struct ctx *ctx)
{
	const struct control_shared *c = control_shared_ref(ctx);
	bool acting = jobs_may_act(ctx);
	struct run *run, *next;

	if (c != NULL && acting)
		add_active_jobs(self, c->control);
	LL_FOREACH_SAFE(self->runs, run, next)
	{
		run->exclusive = run->exclusive && acting;
		if (run->hook != NO_HOOK && run->restarts && c != NULL)
			watch_restart(ctx, run, c->control);
		if (run->phase == IDLE && !acting && run->id != 0)
			drop_run(self, ctx, run);
		else if (run->phase == IDLE && c != NULL &&
			 jobs_hook_runs_elsewhere(
			     &run->watch, ctx, row_of(run, c->control)))
			resume_for_commits(ctx, run);
		else if (run->phase == IDLE && run->due.us <= act_now(ctx).us)
			begin_cycle(self, ctx, run);
		else if (run->hook == HOOK_RUNS && !run->restarts && c != NULL)
			watch_copy(ctx, run, c->control);
	}
	if (c != NULL && self->next_watch.us <= act_now(ctx).us) {
		self->next_watch = mono_add(act_now(ctx), TICK_IDLE);
		jobs_watch(self, ctx, c->control);
	}
	shared_unref(c);
	act_cancel(ctx, &self->timer);
	self->timer = act_after(
	    ctx, self->runs != NULL ? TICK_BUSY : TICK_IDLE, jobs_tick);
}

static void
dispatch_answer(struct jobs *self, struct ctx *ctx, const struct msg *m)
{
	struct run *run = self->runs;

	while (run != NULL && run->serial != m->serial &&
	       !ends_probing(run, m->serial))
		run = run->next;
	if (run != NULL && m->serial != 0)
		on_answer(self, ctx, run, m);
	else if (m->serial == self->file_request)
		jobs_file_done(self, ctx, m);
	else if (m->type == MSG_control_ran) /* it may have added a job */
		act_send(ctx, act_self(ctx), jobs_tick);
}

static void
handle(void *self, struct ctx *ctx, struct msg *m)
{
	switch (m->type) {
	case MSG_jobs_tick: on_jobs_tick(self, ctx); break;
	case MSG_job_request: on_job_request(self, ctx, m); break;
	case SYS_CHILD: on_access_checked(self, ctx, m); break;
	case MSG_hooks_progress:
		on_hooks_progress(self, ctx, as_hooks_progress(m));
		break;
	case MSG_control_ran:
	case MSG_hooks_ran:
	case MSG_move_ran:
	case MSG_recover_ran:
	case MSG_server_forgotten:
	case MSG_server_probed:
	case MSG_store_done:
	case MSG_worker_done:
	case MSG_worker_inspected:
	case SYS_REFUSED: dispatch_answer(self, ctx, m); break;
	default: act_unexpected(ctx, m);
	}
	publish_unstored_results(self, ctx);
}

static void
init(void *state, struct ctx *ctx, const void *arg)
{
	const struct jobs_arg *a = arg;
	struct jobs *self = state;

	for (unsigned i = 0; i < JOB_WORKERS; i++)
		self->worker[i] = act_spawn(ctx, &worker_class,
		    &(struct worker_arg){ i }, a->first_home + (int)i);
	self->timer = act_after(ctx, TICK_IDLE, jobs_tick);
}

static void
fini(void *state, struct ctx *ctx)
{
	struct jobs *self = state;
	struct run *run, *next;

	(void)ctx;
	LL_FOREACH_SAFE(self->runs, run, next)
	{
		free_run(run);
	}
}

const struct actor_class jobs_class = {
	.name = "jobs",
	.size = sizeof(struct jobs),
	.arg_size = sizeof(struct jobs_arg),
	.init = init,
	.handle = handle,
	.fini = fini,
};
