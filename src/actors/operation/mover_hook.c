/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A step that runs people's programs: the actor "hooks" does.  Those of a
 * recovery are told about it, and what its successor received of the failed
 * server's log; PostTakeMasterProcesses which server is above now, and which one
 * was.
 */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "actors/failure.h"
#include "actors/operation/mover_state.h"

/* As host:port, both: that is how these programs know it. */
static void
take_values(struct hook_values *v, const struct plan *p,
    const struct run_order *o, struct arena *a)
{
	char key[KEY_TEXT_MAX];

	v->at[HOOK_SUCCESSOR_HOST] = arena_strdup(a,
	    key_text(p->server[o->server].key, key));
	v->at[HOOK_FAILED_HOST] = o->to == PLAN_NOBODY ? "" : arena_strdup(a,
	    key_text(p->server[o->to].key, key));
}

static void
recovery_values(struct hook_values *v, struct mover *mv, struct ctx *ctx,
    const struct control_recovery *r, const struct run_order *o,
    struct arena *a)
{
	const struct world_board *w = &mv->world->board;
	const struct member *t = run_facts(mv->run, o->server);
	char at[COORD_TEXT_MAX];

	failure_values(v, ctx, w->control->control, r, w->config->config, a);
	if (t == NULL)
		return;
	v->at[HOOK_SUCCESSOR_HOST] = arena_strdup(a, t->in->key.host);
	v->at[HOOK_SUCCESSOR_PORT] = arena_printf(a, "%u", t->in->key.port);
	v->at[HOOK_SUCCESSOR_ALIAS] = t->in->instance_alias;
	v->at[HOOK_RECEIVED_COORDINATES] = arena_strdup(a,
	    coord_text(&t->in->read_coord, at));
	v->at[HOOK_RECEIVED_GTID] = t->in->retrieved_gtid_set[0] != '\0' ?
	    t->in->retrieved_gtid_set : t->in->mariadb_io_pos;
}

void
mover_hook(struct mover *mv, struct ctx *ctx, const struct run_order *o)
{
	const struct control_recovery *r = mv->request.op == NULL ? NULL :
	    control_recovery_uid(mv->world->board.control->control,
		mv->request.text);
	struct hook_values v = { { 0 } };
	struct buf b = { 0 };
	struct arena a;

	arena_init(&a);
	if (r != NULL && strcmp(o->text, "PostTakeMasterProcesses") != 0)
		recovery_values(&v, mv, ctx, r, o, &a);
	else
		take_values(&v, run_plan(mv->run), o, &a);
	hook_values_pack(&b, &v);
	mover_ask(mv, act_request(ctx, app_of(ctx)->hooks, hooks_run, o->limit,
	    .key = o->text, .values = { (uint8_t *)b.data, b.len },
	    .limit_us = o->limit.us), ASK_HOOK, o->ticket, 0);
	buf_fini(&b);
	arena_fini(&a);
}

void
mover_on_hook(struct mover *mv, struct ctx *ctx, const struct msg *m)
{
	const struct msg_hooks_ran *r = as_hooks_ran(m);
	struct mover_ask *a = mover_answered(mv, m->serial);

	if (a == NULL)
		return;
	run_feed(mv->run, a->ticket, &(struct run_reply){
	    .code = (enum err_code)r->code, .error = r->error }, act_now(ctx));
	mover_ask_free(a);
	mover_drive(mv, ctx);
}
