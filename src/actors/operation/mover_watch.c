/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Statements to which no answer comes, and nothing says so before their limit,
 * which may be minutes.  So a server that takes long is probed, and when that is
 * well, asked over a second connection whether it works on the first one's
 * statement.  plan/exec/watch.h decides from that when the connection is given up; the
 * run then looks how the server stands.
 */
#include "config.h"

#include "actors/operation/mover_state.h"
#include "base/mem.h"

#define WATCH_EVERY DUR_S(2)

void
mover_watch(struct mover *mv, struct ctx *ctx)
{
	struct mover_ask *a, *next;
	size_t n = 0;
	unsigned *late = NULL;

	if (mv->state != MOVER_RUNNING)
		return;
	/* Asking adds to what is looked through. */
	HASH_ITER (hh, mv->asks, a, next) {
		if (a->what != ASK_QUERY || mono_sub(act_now(ctx), a->sent).us <
		    WATCH_EVERY.us)
			continue;
		late = mem_resize(late, n + 1, sizeof *late);
		late[n++] = a->server;
	}
	for (size_t i = 0; i < n; i++) {
		const struct key k = run_plan(mv->run)->server[late[i]].key;

		mover_ask(mv, act_request(ctx, app_of(ctx)->directory,
		    server_probe, MOVER_ASK, .host = k.host, .port = k.port),
		    ASK_WATCH, 0, late[i]);
	}
	mem_free(late);
	act_after(ctx, WATCH_EVERY, mover_watch);
}

/* Its session answers what was asked with an error. */
static void
give_up(struct mover *mv, struct ctx *ctx, unsigned server, const char *why)
{
	struct mover_session *s = &mv->session[server];

	act_log(ctx, LOG_WARNING, "%s does not respond to a statement %s. "
	    "Closing the connection", run_plan(mv->run)->server[server].key.host,
	    why);
	act_send(ctx, s->actor, session_close);
	*s = (struct mover_session){ 0 };
}

static void
ask_list(struct mover *mv, struct ctx *ctx, unsigned server)
{
	struct mover_watcher *w = &mv->watcher[server];

	if (w->asked)
		return;
	if (addr_is_none(w->actor))
		w->actor = mover_connect(mv, ctx, server);
	w->asked = true;
	mover_ask(mv, act_request(ctx, w->actor, session_run, MOVER_ASK,
	    .generation = w->generation, .text = WATCH_TEXT,
	    .limit_us = MOVER_ASK.us), ASK_LIST, 0, server);
}

/* The statement that is with that server: there is one at most. */
static struct mover_ask *
query_at(struct mover *mv, unsigned server)
{
	struct mover_ask *a, *next;

	HASH_ITER (hh, mv->asks, a, next)
		if (a->what == ASK_QUERY && a->server == server)
			return a;
	return NULL;
}

void
mover_watched(struct mover *mv, struct ctx *ctx, unsigned server, bool reached)
{
	struct mover_ask *a = query_at(mv, server);

	if (a == NULL)
		return;
	switch (watch_probed(&a->watch, reached)) {
	case WATCH_ON: break;
	case WATCH_ASK: ask_list(mv, ctx, server); break;
	case WATCH_GIVE_UP: give_up(mv, ctx, server, "or to health checks"); break;
	}
}

/* A statement that was sent after the server was asked has not been seen. */
void
mover_listed(struct mover *mv, struct ctx *ctx, unsigned server,
    const struct msg_session_reply *r)
{
	struct mover_watcher *w = &mv->watcher[server];
	struct mover_ask *a = query_at(mv, server);

	w->asked = false;
	if (r->stale) {
		w->generation = r->generation;
		ask_list(mv, ctx, server);
	} else if (a != NULL && mono_sub(act_now(ctx), a->sent).us >=
	    WATCH_EVERY.us && watch_listed(&a->watch,
	    mv->session[server].connection, r->rows) == WATCH_GIVE_UP)
		give_up(mv, ctx, server, "that is no longer in its process list");
}
