/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A connection that another node of the group opened: what it says goes to
 * consensus.  Who does not show in time that it belongs here is hung up on.
 */
#include "config.h"

#include <errno.h>
#include <netdb.h>
#include <string.h>
#include <sys/socket.h>

#include "actors/classes.h"
#include "actors/consensus/consensus.h"
#include "actors/consensus/stream.h"

#define HELLO_LIMIT DUR_S(3)

struct caller {
	struct stream stream;
	bool begun; /* its first bytes told whether it is TLS */
	bool told;  /* consensus knows who it is */
	char address[64]; /* IP address of the other end */
};

static void
init(void *self, struct ctx *ctx, const void *arg)
{
	const struct caller_arg *a = arg;
	struct caller *ca = self;
	struct sockaddr_storage from;
	socklen_t len = sizeof from;

	if (getpeername(a->fd, (struct sockaddr *)&from, &len) != 0 ||
	    getnameinfo((struct sockaddr *)&from, len, ca->address,
		sizeof ca->address, NULL, 0, NI_NUMERICHOST) != 0)
		strcpy(ca->address, "an unknown address");
	stream_open(&ca->stream, ctx, a->fd, false, false);
	act_after(ctx, HELLO_LIMIT, caller_tick);
}

static void
tell(struct caller *ca, struct ctx *ctx)
{
	const struct link_hello *h = &ca->stream.link.peer;

	ca->told = true;
	act_send(ctx, app_of(ctx)->consensus, raft_called, .id = h->id,
	    .group = h->group, .address = h->address);
}

static void
on_frame(void *arg, struct ctx *ctx, struct bin frame)
{
	const struct caller *ca = arg;

	if (frame.len > 0)
		act_send(ctx, app_of(ctx)->consensus, raft_heard,
		    .id = ca->stream.link.peer.id, .frame = frame);
}

/* A TLS record begins with 22; our own bytes with a letter. */
static bool
begin(struct caller *ca, struct ctx *ctx, struct err *err)
{
	const struct app *app = app_of(ctx);
	char first;
	ssize_t n = recv(ca->stream.fd, &first, 1, MSG_PEEK);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return false;
	if (n <= 0) {
		err_set(err, ERR_CLOSED, "%s", n == 0 ?
		    "the peer closed the connection"
		    : strerror(errno));
		return false;
	}
	if (!(first == 22 && stream_secure(&ca->stream, ctx)) &&
	    app->raft_tls_only)
		stream_reject(&ca->stream, LINK_NO_TLS, err);
	ca->begun = true;
	return err->code == ERR_NONE;
}

static void
on_io(struct caller *ca, struct ctx *ctx)
{
	struct err err = ERR_INIT;

	if ((ca->begun || begin(ca, ctx, &err))
	    && stream_work(&ca->stream, ctx, on_frame, ca, &err)) {
		if (!ca->told && link_is_open(&ca->stream.link))
			tell(ca, ctx);
		return;
	}
	if (err.code == ERR_NONE)
		return;
	if (err.code == ERR_DENIED)
		act_send(ctx, app_of(ctx)->consensus, raft_rejected,
		    .address = ca->address, .reason = err.text);
	act_exit(ctx);
}

static void
handle(void *self, struct ctx *ctx, struct msg *m)
{
	struct caller *ca = self;

	switch (m->type) {
	case SYS_IO: on_io(ca, ctx); break;
	case MSG_caller_tick:
		if (!link_is_open(&ca->stream.link))
			act_exit(ctx);
		break;
	default: act_unexpected(ctx, m);
	}
}

static void
fini(void *self, struct ctx *ctx)
{
	struct caller *ca = self;

	stream_close(&ca->stream, ctx);
}

const struct actor_class caller_class = {
	.name = "caller",
	.label = "raft",
	.size = sizeof(struct caller),
	.arg_size = sizeof(struct caller_arg),
	.init = init,
	.handle = handle,
	.fini = fini,
};
