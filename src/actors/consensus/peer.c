/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The way to another node of the group: a connection on which this node speaks.
 * What the other one says comes on a connection of its own (caller.c).
 *
 *	IDLE --peer_tick--> RESOLVING --resolve_ran--> CONNECTING --> UP
 *	  ^--------------------- any trouble ----------------------------'
 *
 * The name is resolved anew for each connection: addresses change.  What cannot
 * be sent is lost, and consensus lives with that.
 */
#include "config.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "actors/classes.h"
#include "actors/consensus/consensus_state.h"
#include "actors/consensus/stream.h"

#define PAUSE_FIRST DUR_MS(50)
#define PAUSE_LAST DUR_MS(1000)
#define CONNECT_LIMIT DUR_MS(2000)

struct peer {
	struct peer_arg arg;
	char host[RAFT_ADDRESS_MAX];
	uint16_t port;
	enum { IDLE, RESOLVING, CONNECTING, UP } state;
	struct stream stream;
	dur_t pause;
	timer_ref timer;
	struct ip ip; /* that consensus was told last */
	bool warned; /* that the name of the peer is not verified */
	char error[200]; /* the last one, which is told once */
};

static void
init(void *self, struct ctx *ctx, const void *arg)
{
	struct peer *p = self;
	char *colon;

	p->arg = *(const struct peer_arg *)arg;
	p->stream.fd = -1;
	p->pause = PAUSE_FIRST;
	strcpy(p->host, p->arg.address);
	colon = strrchr(p->host, ':');
	assert(colon != NULL);
	*colon = '\0';
	p->port = (uint16_t)atoi(colon + 1);
	if (p->host[0] == '[') { /* [::1] */
		p->host[strlen(p->host) - 1] = '\0';
		memmove(p->host, p->host + 1, strlen(p->host));
	}
	act_after(ctx, DUR_ZERO, peer_tick);
}

static void
tell(const struct peer *p, struct ctx *ctx, bool up)
{
	const struct link_hello *h = &p->stream.link.peer;
	struct sockaddr_storage own = { .ss_family = AF_UNSPEC };
	socklen_t len = sizeof own;
	char own_ip[IP_TEXT_MAX];

	if (up)
		getsockname(p->stream.fd, (struct sockaddr *)&own, &len);
	ip_text(ip_of_sockaddr(&own), own_ip);
	act_send(ctx, app_of(ctx)->consensus, peer_state,
	    .named = p->arg.address, .up = up, .id = up ? h->id : 0,
	    .group = up ? h->group : 0, .address = up ? h->address : "",
	    .uri = up ? h->uri : "", .host = up ? h->host : "",
	    .level = up ? h->level : 0, .source_ip = up ? h->source_ip : "",
	    .own_ip = own_ip);
}

static void
report_ip(struct peer *p, struct ctx *ctx, struct ip ip)
{
	char text[IP_TEXT_MAX];

	if (memcmp(&p->ip, &ip, sizeof ip) == 0)
		return;
	p->ip = ip;
	act_send(ctx, app_of(ctx)->consensus, peer_resolved,
	    .named = p->arg.address, .ip = ip_text(ip, text));
}

static void
set_timer(struct peer *p, struct ctx *ctx, dur_t d)
{
	act_cancel(ctx, &p->timer);
	p->timer = act_after(ctx, d, peer_tick);
}

static void
give_up(struct peer *p, struct ctx *ctx, const char *why)
{
	if (p->state == UP)
		tell(p, ctx, false);
	if (strcmp(why, p->error) != 0) {
		snprintf(p->error, sizeof p->error, "%s", why);
		act_log(ctx, LOG_INFO, "Cannot connect to raft node: %s", why);
	}
	stream_close(&p->stream, ctx);
	p->state = IDLE;
	set_timer(p, ctx, DUR_US(p->pause.us / 2
	    + (int64_t)act_random_below(ctx, (uint64_t)p->pause.us)));
	p->pause.us = p->pause.us * 2 < PAUSE_LAST.us ? p->pause.us * 2
	    : PAUSE_LAST.us;
}

/* ---- connecting ---- */

static bool
make_address(struct sockaddr_storage *to, socklen_t *len, const char *ip,
    uint16_t port)
{
	struct sockaddr_in *v4 = (struct sockaddr_in *)to;
	struct sockaddr_in6 *v6 = (struct sockaddr_in6 *)to;

	memset(to, 0, sizeof *to);
	if (ip != NULL && inet_pton(AF_INET, ip, &v4->sin_addr) == 1) {
		v4->sin_family = AF_INET;
		v4->sin_port = htons(port);
		*len = sizeof *v4;
		return true;
	}
	if (ip == NULL || inet_pton(AF_INET6, ip, &v6->sin6_addr) != 1)
		return false;
	v6->sin6_family = AF_INET6;
	v6->sin6_port = htons(port);
	*len = sizeof *v6;
	return true;
}

static void
connect_to(struct peer *p, struct ctx *ctx, const struct sockaddr_storage *to,
    socklen_t len)
{
	const struct app *app = app_of(ctx);
	int fd = socket(to->ss_family, SOCK_STREAM | SOCK_NONBLOCK
	    | SOCK_CLOEXEC, 0);

	if (fd < 0 || (connect(fd, (const struct sockaddr *)to, len) != 0
	    && errno != EINPROGRESS)) {
		const char *why = strerror(errno);

		if (fd >= 0)
			close(fd);
		give_up(p, ctx, why);
		return;
	}
	report_ip(p, ctx, ip_of_sockaddr(to));
	p->state = CONNECTING;
	stream_open(&p->stream, ctx, fd, true, app->raft_tls_only);
	if (!stream_expect_host(&p->stream, ctx, p->host) && !p->warned) {
		act_log(ctx, LOG_WARNING, "The host name in the certificate of "
		    "raft node %s is not verified, because SSLCertFile of this "
		    "node lacks the host of RaftAdvertise. Give each node a "
		    "certificate for its host", p->arg.address);
		p->warned = true;
	}
	set_timer(p, ctx, CONNECT_LIMIT);
}

static void
begin(struct peer *p, struct ctx *ctx)
{
	struct sockaddr_storage to;
	socklen_t len;

	if (make_address(&to, &len, p->host, p->port)) {
		connect_to(p, ctx, &to, len);
		return;
	}
	p->state = RESOLVING;
	act_request(ctx, app_of(ctx)->resolver[0], resolve_run, DUR_S(10),
	    .host = p->host);
}

static void
on_resolve_ran(struct peer *p, struct ctx *ctx,
    const struct msg_resolve_ran *r)
{
	struct sockaddr_storage to;
	socklen_t len;

	if (p->state != RESOLVING)
		return;
	if (make_address(&to, &len, r->ipv4, p->port)
	    || make_address(&to, &len, r->ipv6, p->port)) {
		connect_to(p, ctx, &to, len);
		return;
	}
	report_ip(p, ctx, (struct ip){ 0 });
	give_up(p, ctx, r->error != NULL ? r->error :
	    "the host name has no address");
}

/* ---- connected ---- */

/* Only caller.c of the other node sends frames on this connection. */
static void
on_frame(void *arg, struct ctx *ctx, struct bin frame)
{
	const struct peer *p = arg;
	struct pcur head;
	uint64_t kind;

	pcur_init(&head, frame.data, frame.len);
	pcur_array(&head);
	kind = pcur_uint(&head);
	if (pcur_ok(&head) && (kind == FRAME_MEMBERS || kind == FRAME_REJECTED))
		act_send(ctx, app_of(ctx)->consensus, raft_heard,
		    .id = p->stream.link.peer.id, .frame = frame);
}

static void
on_io(struct peer *p, struct ctx *ctx)
{
	struct err err = ERR_INIT;

	if (!stream_work(&p->stream, ctx, on_frame, p, &err)) {
		if (err.code == ERR_DENIED && p->state == CONNECTING &&
		    strncmp(err.text, p->error, sizeof p->error - 1) != 0)
			act_log(ctx, LOG_WARNING, "Raft connection to %s was "
			    "rejected: %s", p->arg.address, err.text);
		give_up(p, ctx, err.text);
		return;
	}
	if (p->state != CONNECTING || !link_is_open(&p->stream.link))
		return;
	p->state = UP;
	p->pause = PAUSE_FIRST;
	p->error[0] = '\0';
	act_cancel(ctx, &p->timer);
	tell(p, ctx, true);
}

static void
handle(void *self, struct ctx *ctx, struct msg *m)
{
	struct peer *p = self;

	switch (m->type) {
	case MSG_peer_send:
		if (p->state == UP)
			stream_send(&p->stream, as_peer_send(m)->frame);
		break;
	case SYS_IO: on_io(p, ctx); break;
	case MSG_peer_tick:
		if (p->state == IDLE)
			begin(p, ctx);
		else if (p->state == CONNECTING)
			give_up(p, ctx, "connection timed out");
		break;
	case MSG_peer_again: /* what this node says of itself has changed */
		if (p->state != IDLE && p->state != RESOLVING)
			give_up(p, ctx, p->error);
		break;
	case MSG_resolve_ran:
		on_resolve_ran(p, ctx, as_resolve_ran(m));
		break;
	case SYS_REFUSED: give_up(p, ctx, "the DNS resolver is busy"); break;
	case MSG_peer_end: act_exit(ctx); break;
	default: act_unexpected(ctx, m);
	}
}

static void
fini(void *self, struct ctx *ctx)
{
	struct peer *p = self;

	stream_close(&p->stream, ctx);
}

static const char *
key(const void *self)
{
	return ((const struct peer *)self)->arg.address;
}

const struct actor_class peer_class = {
	.name = "peer",
	.label = "raft",
	.size = sizeof(struct peer),
	.arg_size = sizeof(struct peer_arg),
	.init = init,
	.handle = handle,
	.fini = fini,
	.key = key,
};
