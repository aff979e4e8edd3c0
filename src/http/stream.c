/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Server-sent events: GET /api/v2/events.
 *
 * A client has the number of what it has seen and one piece on its way, and no
 * queue: when it took the piece, it gets what changed since, each thing once.  So
 * a slow one costs no more than a quick one.  The browser asks again by itself
 * after a break, and says in Last-Event-ID where it stopped.
 */
#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "http/reply.h"

enum {
	STREAMS_MAX = 512, /* of a thread */
	CONN_STREAMS_MAX = 16,
	ALIVE_MS = 5000,   /* something is said at least so often */
	WATCH_MS = 20000,  /* the actors are told that somebody listens */
};

struct stream {
	h2o_generator_t generator; /* first: h2o gives it back */
	struct conn *conn;
	h2o_req_t *req;
	struct stream *prev, *next; /* of the thread */
	uint64_t seen;	/* as ops_news() counts */
	uint64_t told;	/* h2o_now() of the last piece */
	bool taken;	/* the client has it */
	struct buf piece;
};

/* The request's memory goes; p lies in it. */
static void
on_gone(void *p)
{
	struct stream *s = p;
	struct thread *t = s->conn->thread;

	if (s->prev != NULL)
		s->prev->next = s->next;
	else
		t->streams = s->next;
	if (s->next != NULL)
		s->next->prev = s->prev;
	t->stream_count--;
	s->conn->streams--;
	buf_fini(&s->piece);
	http_conn_unref(s->conn);
}

static void
send_piece(struct stream *s, h2o_send_state_t state)
{
	h2o_iovec_t body = h2o_iovec_init(buf_text(&s->piece), s->piece.len);

	s->taken = false;
	s->told = h2o_now(s->conn->thread->loop);
	h2o_send(s->req, &body, body.len > 0 ? 1 : 0, state);
}

static void
on_taken(h2o_generator_t *generator, h2o_req_t *req)
{
	struct stream *s = (struct stream *)generator;

	(void)req;
	s->taken = true;
	http_conn_used(s->conn);
}

/* What it has not seen; now and then a sign of life. */
static void
go_on(struct stream *s, uint64_t now)
{
	struct thread *t = s->conn->thread;

	if (!s->taken) {
		if (now - s->told > t->http->tuning.reply_ms &&
		    s->conn->sock != NULL)
			shutdown(h2o_socket_get_fd(s->conn->sock), SHUT_RDWR);
		return;
	}
	buf_reset(&s->piece);
	s->seen = ops_news(t->ops, s->seen, &s->piece);
	if (s->piece.len == 0 && now - s->told >= ALIVE_MS)
		ops_news_alive(t->ops, s->seen, &s->piece);
	if (s->piece.len > 0)
		send_piece(s, H2O_SEND_STATE_IN_PROGRESS);
}

static void
on_look(h2oc_timer *timer)
{
	struct thread *t = H2O_STRUCT_FROM_MEMBER(struct thread, stream_timer,
	    timer);
	uint64_t now = h2o_now(t->loop);
	struct stream *next;

	if (t->ops == NULL || t->streams == NULL)
		return;
	if (now - t->watched >= WATCH_MS) {
		t->watched = now;
		ops_watch(t->ops);
	}
	for (struct stream *s = t->streams; s != NULL; s = next) {
		next = s->next;
		go_on(s, now);
	}
	h2oc_timer_link(&t->stream_clock, &t->stream_timer, on_look);
}

static uint64_t
last_seen(h2o_req_t *req)
{
	struct strv id = http_header_value(req, "last-event-id");
	char text[24];

	if (id.len == 0 || id.len >= sizeof text)
		return 0;
	memcpy(text, id.data, id.len);
	text[id.len] = '\0';
	return strtoull(text, NULL, 10);
}

static struct stream *
stream_new(struct conn *c, h2o_req_t *req)
{
	struct thread *t = c->thread;
	struct stream *s = h2o_mem_alloc_shared(&req->pool, sizeof *s, on_gone);

	*s = (struct stream){ .generator = { .proceed = on_taken }, .conn = c,
		.req = req, .seen = last_seen(req), .next = t->streams };
	buf_init(&s->piece);
	if (t->streams != NULL)
		t->streams->prev = s;
	t->streams = s;
	t->stream_count++;
	c->streams++;
	return s;
}

void
http_stream_run(struct conn *c, h2o_req_t *req)
{
	struct thread *t = c->thread;
	struct stream *s;

	if (t->stream_count >= STREAMS_MAX || c->streams >= CONN_STREAMS_MAX) {
		http_send_busy(c, req, "too many event stream clients");
		return;
	}
	s = stream_new(c, req);
	http_headers_data(req, "text/event-stream");
	http_header_add(req, "x-accel-buffering", "no"); /* nginx would wait */
	http_set_status(req, 200, SIZE_MAX);
	req->compress_hint = H2O_COMPRESS_HINT_DISABLE;
	if (t->stream_count == 1) {
		t->watched = h2o_now(t->loop);
		ops_watch(t->ops);
	}
	if (!h2oc_timer_is_linked(&t->stream_timer))
		h2oc_timer_link(&t->stream_clock, &t->stream_timer, on_look);
	buf_str(&s->piece, "retry: 2000\n");
	s->seen = ops_news(t->ops, s->seen, &s->piece);
	ops_news_alive(t->ops, s->seen, &s->piece);
	h2o_start_response(req, &s->generator);
	send_piece(s, H2O_SEND_STATE_IN_PROGRESS);
}

void
http_streams_end(struct thread *t)
{
	struct stream *next;

	for (struct stream *s = t->streams; s != NULL; s = next) {
		next = s->next;
		buf_reset(&s->piece);
		if (s->taken)
			send_piece(s, H2O_SEND_STATE_FINAL);
		else if (s->conn->sock != NULL)
			shutdown(h2o_socket_get_fd(s->conn->sock), SHUT_RDWR);
	}
}
