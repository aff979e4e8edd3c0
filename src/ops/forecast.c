/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Would a cluster fail over now, and how?  recovery/forecast.h knows; here are
 * the published servers, and the programs of hooks, which must be there.
 */
#include "config.h"

#include <string.h>
#include <unistd.h>

#include "actors/consensus/consensus.h"
#include "actors/failure.h"
#include "actors/kv/kv.h"
#include "actors/world_board.h"
#include "base/mem.h"
#include "ops/move.h"
#include "recovery/forecast.h"
#include "control/record.h"

/*
 * From a broken connection until a recovery begins: the server and its replicas
 * are asked twice (cluster_watch.c).  One that hangs is found out by
 * ReasonableInstanceCheckSeconds and a second.
 */
#define NOTICED DUR_MS(300)
#define HANGS DUR_S(1)

struct outlook {
	struct op_call *call;
	struct world_board board;
	struct failure failure;
	const struct member **member;
	size_t members;
	struct forecast f;
};

/* ---- programs of hooks ---- */

/* The first word of a command when it is a path; "" otherwise. */
static const char *
program_of(const char *command, struct arena *a)
{
	size_t len;

	command += strspn(command, " \t\n");
	len = strcspn(command, " \t\n;&|<>()$`\"'\\*?{}");
	return command[0] == '/' ? arena_strndup(a, command, len) : "";
}

static void
look_hooks(struct outlook *o, const char *key, const struct str_list *list)
{
	struct arena *a = &o->f.arena;

	for (size_t i = 0; i < list->count; i++) {
		const char *program = program_of(list->item[i], a);

		if (program[0] != '\0' && access(program, X_OK) != 0)
			forecast_add(&o->f, CONCERN_HOOK, KEY_NONE,
			    arena_printf(a, "%s: %s does not exist or is not "
				"executable", key, program), "");
	}
}

static void
look_all_hooks(struct outlook *o)
{
	const struct config *c = view_config(o->call);
	const struct {
		const char *key;
		const struct str_list *list;
	} hooks[] = {
		{ "OnFailureDetectionProcesses",
		    &c->on_failure_detection_processes },
		{ "PreFailoverProcesses", &c->pre_failover_processes },
		{ "PostMasterFailoverProcesses",
		    &c->post_primary_failover_processes },
		{ "PostFailoverProcesses", &c->post_failover_processes },
		{ "PostUnsuccessfulFailoverProcesses",
		    &c->post_unsuccessful_failover_processes },
	};

	for (size_t i = 0; i < MEM_COUNT(hooks); i++)
		look_hooks(o, hooks[i].key, hooks[i].list);
}

/* ---- KV stores ---- */

static void
look_stores(struct outlook *o)
{
	const struct kv_shared *s = board_get(op_ctx(o->call), BOARD_KV, "kv");

	for (unsigned i = 0; s != NULL && i < KV_STORES; i++)
		if (s->store[i].used && s->store[i].error[0] != '\0')
			forecast_add(&o->f, CONCERN_KV_STORE, KEY_NONE,
			    arena_printf(&o->f.arena, "%s: %s", kv_name(i),
				s->store[i].error), "");
	shared_unref(s);
}

/* ---- one cluster ---- */

/* Of a group, the leader acts: whom one asks does not matter. */
static bool
somebody_leads(struct op_call *c)
{
	const struct raft_shared *r = raft_shared_ref(op_ctx(c));
	bool leads = r != NULL && r->healthy;

	shared_unref(r);
	return leads;
}

static bool
judge(void *arg, enum analysis_code code, struct judgement *j)
{
	struct outlook *o = arg;
	bool open;

	if (o->failure.an == NULL) {
		*j = (struct judgement){ .first = GATE_CONFIRMED };
		j->gate[GATE_CONFIRMED] = (struct gate_state){ .counts = true,
			.why = "the cluster has not been analyzed yet" };
		return false;
	}
	open = failure_judge(&o->failure, op_ctx(o->call), code, false, j);
	return open || (somebody_leads(o->call) && judgement_open(j, GATE_NODE));
}

static void
outlook_open(struct outlook *o, struct op_call *c,
    const struct cluster_snap *snap)
{
	const struct member *head = cluster_primary(snap->members, snap->n);
	struct key key[1] = { head != NULL ? head->in->key :
		snap->members[0].in->key };
	const struct config *config = view_config(c);
	struct world *w = &o->board.world;

	o->call = c;
	world_board_open(&o->board, op_ctx(c), key, 1);
	failure_open(&o->failure, op_ctx(c), key[0]);
	o->failure.verdict.confirmed = true; /* as it would be */
	o->member = arena_alloc(&c->arena, (w->n + 1) * sizeof *o->member);
	o->members = 0;
	for (size_t i = 0; i < w->n; i++)
		if (strcmp(w->at[i]->in->cluster_name, snap->name) == 0)
			o->member[o->members++] = w->at[i];
	forecast_init(&o->f);
	look_all_hooks(o);
	look_stores(o);
	forecast_make(&o->f, &(struct forecast_case){
		.w = w, .member = o->member, .members = o->members,
		.primary = head != NULL ? world_find(w, key[0]) : NULL,
		.cluster = snap->name, .alias = view_alias(c, snap),
		.account = arena_printf(&c->arena, "'%s'@'%%'",
		    config->mysql_topology_user),
		.noticed = NOTICED,
		.patience = DUR_US(NOTICED.us + HANGS.us +
		    DUR_S(config->reasonable_instance_check_seconds).us),
		.judge = judge, .judge_arg = o });
}

static void
outlook_close(struct outlook *o)
{
	forecast_fini(&o->f);
	failure_close(&o->failure);
	world_board_close(&o->board);
}

/* ---- the operations ---- */

static void
add_one(struct op_call *c, const struct cluster_snap *snap, struct json *w,
    bool words)
{
	struct outlook o;
	struct buf text = { 0 };

	if (snap->n == 0)
		return;
	outlook_open(&o, c, snap);
	if (words) {
		forecast_words(&o.f, &text);
		text.data[--text.len] = '\0'; /* who prints it ends the line */
		json_str(w, buf_text(&text));
	} else {
		forecast_json(&o.f, w);
	}
	buf_fini(&text);
	outlook_close(&o);
}

void
op_run_failover_verdict(struct op_call *c)
{
	const char *format = op_arg(c, "format");
	bool words = format != NULL && strcmp(format, "words") == 0;
	const struct cluster_snap *one = NULL, **all;
	struct json *w;
	size_t n = 1;

	if (op_arg(c, "clusterHint") != NULL &&
	    (one = view_cluster_arg(c)) == NULL)
		return;
	all = one != NULL ? &one : view_clusters(c, &n);
	w = reply_raw(c);
	json_arr(w);
	for (size_t i = 0; i < n; i++)
		add_one(c, all[i], w, words);
	json_end(w);
	reply_sent(c, 200);
}

void
op_run_recovery_plan(struct op_call *c)
{
	const char *format = op_arg(c, "format");
	const struct cluster_snap *snap = view_cluster_arg(c);
	struct outlook o;

	if (snap == NULL)
		return;
	outlook_open(&o, c, snap);
	if (o.f.planned)
		op_show_plan(c, &o.f.plan,
		    format != NULL && strcmp(format, "words") == 0);
	else
		reply_error(c, "%s", o.f.refusal);
	outlook_close(&o);
}
