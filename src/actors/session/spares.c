/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The spares actor stands between the sessions of operations and the dialer. A
 * session gets the spare connection to its server, also one that is still being
 * opened, or else a new one. No statement has been sent on a spare connection.
 */
#include "config.h"

#include "actors/session/spares.h"

#include <stdio.h>
#include <utlist.h>

#include "actors/classes.h"
#include "actors/consensus/consensus.h"
#include "base/mem.h"
#include "mysql/connect.h"
#include "mysql/handles.h"
#include "topology/network_limits.h"

#define LIFETIME DUR_S(10)
#define LOGIN_LIMIT DUR_S(3)

struct connection {
	struct connection *prev, *next;
	char host[KEY_HOST_MAX + 1];
	uint32_t port;
	uint32_t
	    serial; /* of the request to the dialer; 0 once it is answered */
	uint32_t handle; /* 0: the login failed, and is not repeated before it
			    expires */
	bool tls, for_password;
	mono_t expires;
	bool claimed; /* a session waits for it */
	struct ask session;
};

struct spares {
	struct connection *all;
};

void
spares_prepare(struct ctx *ctx, const struct member *server)
{
	const struct instance *in = server->in;
	const struct health *h = &server->health;
	struct key address = key_valid(in->asked_key) ? in->asked_key : in->key;

	if (round_trip_is_long(h->round_trip) && h->failures == 0 &&
	    h->last_attempted.us <= h->last_checked.us &&
	    !addr_is_none(app_of(ctx)->spares) &&
	    raft_acting(ctx) != RAFT_NOT_ACTING)
		act_send(ctx, app_of(ctx)->spares, spare_wanted,
		    .host = address.host, .port = address.port);
}

void
spares_prepare_for_password(struct ctx *ctx, struct key address)
{
	if (!addr_is_none(app_of(ctx)->spares))
		act_send(ctx, app_of(ctx)->spares, spare_wanted,
		    .host = address.host, .port = address.port,
		    .for_password = true);
}

static struct connection *
find_spare(const struct spares *s, struct key address, bool for_password)
{
	for (struct connection *c = s->all; c != NULL; c = c->next)
		if (!c->claimed && c->for_password == for_password &&
		    key_eq((struct key){ c->host, c->port }, address))
			return c;
	return NULL;
}

static struct connection *
open_connection(
    struct spares *s, struct ctx *ctx, const struct msg_dial *request)
{
	struct connection *c = mem_zalloc(sizeof *c);

	snprintf(c->host, sizeof c->host, "%s", request->host);
	c->port = request->port;
	c->for_password = request->for_password;
	msg_pack_dial(act_body(ctx), request);
	c->serial = act_ask(
	    ctx, app_of(ctx)->dialer, MSG_dial, DUR_US(request->limit_us));
	DL_APPEND(s->all, c);
	return c;
}

static void
forget(struct spares *s, struct connection *c)
{
	DL_DELETE(s->all, c);
	mem_free(c);
}

/* In a wide outage, half of the connector threads remain for other logins. */
static void
on_spare_wanted(
    struct spares *s, struct ctx *ctx, const struct msg_spare_wanted *m)
{
	const struct connection *c;
	int count;

	DL_COUNT(s->all, c, count);
	if (count < app_of(ctx)->connectors / 2 &&
	    find_spare(s, (struct key){ m->host, m->port }, m->for_password) ==
		NULL)
		open_connection(s, ctx,
		    &(struct msg_dial){ .host = m->host,
			.port = m->port,
			.purpose = SESSION_OPERATION,
			.for_password = m->for_password,
			.limit_us = LOGIN_LIMIT.us });
}

static void
on_dial(struct spares *s, struct ctx *ctx, const struct msg *m)
{
	const struct msg_dial *request = as_dial(m);
	/* A session that has used TLS must not get a connection without it. */
	struct connection *c =
	    request->tls
		? NULL
		: find_spare(s, (struct key){ request->host, request->port },
		      request->for_password);

	if (c == NULL || (c->serial == 0 && c->handle == 0))
		c = open_connection(s, ctx, request);
	c->claimed = true;
	c->session = ask_of(m);
	if (c->serial != 0)
		return;
	act_answer(ctx, c->session, dial_done, .handle = c->handle,
	    .tls = c->tls, .error = "");
	forget(s, c);
}

static void
on_dial_done(struct spares *s, struct ctx *ctx, uint32_t serial,
    const struct msg_dial_done *result)
{
	struct connection *c;

	DL_SEARCH_SCALAR(s->all, c, serial, serial);
	assert(c != NULL);
	if (c->claimed) {
		msg_pack_dial_done(act_body(ctx), result);
		act_reply(ctx, c->session, MSG_dial_done);
		forget(s, c);
		return;
	}
	c->serial = 0;
	c->handle = result->handle;
	c->tls = result->tls;
	c->expires = mono_add(act_now(ctx), LIFETIME);
	act_after(ctx, LIFETIME, spares_expire);
}

static void
on_spares_expire(struct spares *s, struct ctx *ctx)
{
	struct connection *c, *next;

	DL_FOREACH_SAFE(s->all, c, next)
	{
		if (c->serial != 0 || c->expires.us > act_now(ctx).us)
			continue;
		connect_drop(handle_claim(c->handle));
		forget(s, c);
	}
}

static void
handle(void *self, struct ctx *ctx, struct msg *m)
{
	static const struct msg_dial_done busy = { .code = ERR_BUSY,
		.error = "too many connections are waiting to be opened" };

	switch (m->type) {
	case MSG_spare_wanted:
		on_spare_wanted(self, ctx, as_spare_wanted(m));
		break;
	case MSG_dial: on_dial(self, ctx, m); break;
	case MSG_dial_done:
		on_dial_done(self, ctx, m->serial, as_dial_done(m));
		break;
	case SYS_REFUSED: on_dial_done(self, ctx, m->serial, &busy); break;
	case MSG_spares_expire: on_spares_expire(self, ctx); break;
	default: act_unexpected(ctx, m);
	}
}

/* handles_close() closes the connections at shutdown. */
static void
fini(void *self, struct ctx *ctx)
{
	struct spares *s = self;
	struct connection *c, *next;

	(void)ctx;
	DL_FOREACH_SAFE(s->all, c, next)
	mem_free(c);
}

const struct actor_class spares_class = {
	.name = "spares",
	.size = sizeof(struct spares),
	.handle = handle,
	.fini = fini,
	.inbox_max = 100000,
};
