/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Alone, an operation's journal goes to the store, and by way of this actor: behind the
 * commands that were run before the operation began.  Sent by itself it could overtake
 * them, for the store hears many, and a process that dies then would leave an operation
 * without its recovery.
 */
#include "config.h"

#include "actors/classes.h"
#include "actors/state/control_state.h"
#include "base/mem.h"

struct passed {
	struct passed *next;
	uint32_t serial; /* of ours to the store */
	struct ask ask;
};

void
control_pass_move(struct control_actor *ca, struct ctx *ctx,
    const struct msg *m)
{
	const struct msg_store_move *k = as_store_move(m);
	struct passed *p = mem_zalloc(sizeof *p);

	p->ask = ask_of(m);
	p->serial = act_request(ctx, app_of(ctx)->store, store_move,
	    mono_sub(m->deadline, act_now(ctx)), .id = k->id, .kept = k->kept,
	    .owner = k->owner);
	p->next = ca->passed;
	ca->passed = p;
}

void
control_pass_answer(struct control_actor *ca, struct ctx *ctx,
    const struct msg *m)
{
	struct passed **at = &ca->passed, *p;

	while (*at != NULL && (*at)->serial != m->serial)
		at = &(*at)->next;
	if ((p = *at) == NULL)
		return;
	if (m->type == MSG_store_done)
		act_answer(ctx, p->ask, store_done,
		    .code = as_store_done(m)->code,
		    .error = as_store_done(m)->error);
	else
		act_answer(ctx, p->ask, store_done, .code = ERR_BUSY,
		    .error = "the backend database is overloaded");
	*at = p->next;
	mem_free(p);
}

void
control_fini_passed(struct control_actor *ca)
{
	struct passed *p;

	while ((p = ca->passed) != NULL) {
		ca->passed = p->next;
		mem_free(p);
	}
}
