/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Entries on their way into the list.  One that was sent when the connection broke
 * is sent again: the server has it once, whatever happens.  Control answers who
 * asked, when it applies the entry; here it is only refused.
 */
#include "config.h"

#include "actors/consensus/lease_state.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"

/* How long a server may be away without anybody being told. */
#define PATIENCE DUR_S(4)

enum { TRIES_MAX = 5 };

static void
refuse(struct ctx *ctx, uint64_t serial, const char *why)
{
	act_send(ctx, app_of(ctx)->control, raft_refused, .serial = serial,
	    .code = ERR_BUSY, .error = why);
}

void
lease_drop(struct lease_actor *l, uint64_t life, uint64_t serial)
{
	struct waiting **at = &l->first, *w;

	while ((w = *at) != NULL && (w->life != life || w->serial != serial))
		at = &w->next;
	if (w == NULL)
		return;
	*at = w->next;
	if (l->last == &w->next)
		l->last = at;
	l->waits--;
	mem_free(w);
}

static void
enqueue(struct lease_actor *l, struct ctx *ctx, const struct msg_raft_propose *m)
{
	struct waiting *w = mem_zalloc(sizeof *w + m->entry.len);
	struct pcur c;

	pcur_init(&c, m->entry.data, m->entry.len);
	pcur_array(&c);
	w->life = pcur_uint(&c);
	w->serial = pcur_uint(&c);
	assert(pcur_ok(&c) && w->serial == m->serial);
	w->since = act_now(ctx);
	w->len = m->entry.len;
	memcpy(w->entry, m->entry.data, m->entry.len);
	*l->last = w;
	l->last = &w->next;
	l->waits++;
}

/* The epoch in which it was decided is over. */
static void
refuse_all(struct lease_actor *l, struct ctx *ctx)
{
	while (l->first != NULL) {
		refuse(ctx, l->first->serial, "another node has become active, "
		    "and the change was not applied. Repeat the request");
		lease_drop(l, l->first->life, l->first->serial);
	}
}

static enum err_code
append(struct lease_actor *l, struct waiting *w, bool *done, struct err *err)
{
	struct lease_entry e = { .life = w->life, .serial = w->serial,
		.entry = { w->entry, w->len } };
	uint64_t epoch = l->epoch != 0 ? l->epoch : l->row.epoch;
	enum err_code code;
	int tries = 0;

	do { /* BUSY: another one appended at the same moment */
		err_clear(err);
		code = lease_append(l->store, epoch, &e, done, err);
	} while (code == ERR_BUSY && ++tries < TRIES_MAX);
	if (code != ERR_EXISTS) {
		w->sent |= code != ERR_NONE && code != ERR_BUSY;
		return code;
	}
	*done = true; /* the answer was lost, not the entry */
	err_clear(err);
	return ERR_NONE;
}

/* What is too long for the server can never be kept. */
static bool
is_hopeless(struct lease_actor *l, struct ctx *ctx, enum err_code code,
    const struct err *err)
{
	if (code != ERR_INVALID)
		return false;
	refuse(ctx, l->first->serial, err->text);
	lease_drop(l, l->first->life, l->first->serial);
	return true;
}

enum err_code
lease_send_waiting(struct lease_actor *l, struct ctx *ctx, struct err *err)
{
	enum err_code code = ERR_NONE;
	bool done = true;

	if (l->first == NULL || !l->restored)
		return ERR_NONE;
	while (code == ERR_NONE && done && l->first != NULL) {
		struct waiting *w = l->first;

		code = append(l, w, &done, err);
		if (is_hopeless(l, ctx, code, err)) {
			err_clear(err);
			code = ERR_NONE;
		} else if (code == ERR_NONE && done) {
			lease_drop(l, w->life, w->serial);
		}
	}
	if (!done && code == ERR_NONE && l->epoch != 0)
		refuse_all(l, ctx);
	if (code == ERR_NONE && !done)
		act_send(ctx, act_self(ctx), lease_tick); /* look again */
	return code != ERR_NONE ? code : lease_follow(l, ctx, err);
}

void
lease_on_propose(struct lease_actor *l, struct ctx *ctx,
    const struct msg_raft_propose *m)
{
	struct err err = ERR_INIT;

	if (m->term != 0 && m->term != l->epoch) {
		refuse(ctx, m->serial, "another node has become active");
		return;
	}
	if (l->legacy_host[0] != '\0') {
		refuse(ctx, m->serial, "orchestrator 3 is running with this "
		    "backend database. Send the request to it, or stop it");
		return;
	}
	if (l->waits == WAITING_MAX) {
		refuse(ctx, m->serial, "too many changes are waiting for the "
		    "backend database");
		return;
	}
	enqueue(l, ctx, m);
	if (l->trouble[0] == '\0' && l->store != NULL &&
	    lease_send_waiting(l, ctx, &err) != ERR_NONE)
		act_send(ctx, act_self(ctx), lease_tick);
}

void
lease_refuse_old(struct lease_actor *l, struct ctx *ctx)
{
	char why[ERR_TEXT_MAX + 80];

	while (l->first != NULL && mono_sub(act_now(ctx), l->first->since).us
	    >= PATIENCE.us) {
		snprintf(why, sizeof why, "%s: %s", l->first->sent
		    ? "the change is unconfirmed and may still be applied" :
		    "the change was not applied",
		    l->trouble[0] != '\0' ? l->trouble
					  : "no node is active");
		refuse(ctx, l->first->serial, why);
		lease_drop(l, l->first->life, l->first->serial);
	}
}
