/* SPDX-License-Identifier: Apache-2.0 */
/* See budget.h. */
#include "config.h"

#include "http/budget.h"

#include <sys/socket.h>

#include "http/server.h"

enum {
	REQUEST_BYTES = 12 << 10, /* h2o's request and pool, and our call */
	PIECE_BYTES = 256 << 10,  /* the buffer of a response in pieces */
	GZIP_BYTES = 384 << 10,	  /* zlib's state, and one piece of output */
	CONN_REQUESTS_MAX = 12 << 20,
	MODEST_BYTES = 128 << 10, /* a browser's concurrent requests */
	TURN_MS = 250,
	LOG_MS = 60000,
};

enum phase { RECEIVING, RUNNING, STREAMING, SENDING };

/* Lives in the memory pool of its request. */
struct charge {
	struct charge *next;
	struct conn *conn;
	const h2o_req_t *req;
	enum phase phase;
	size_t request;	 /* bytes, including a small response */
	size_t response; /* bytes of a large response */
	size_t sent;	 /* of those, as last seen */
};

/* ---- accounting ---- */

static void
adjust(size_t *sum, size_t bytes, bool add)
{
	*sum = add ? *sum + bytes : *sum - bytes;
}

static void
account(const struct charge *charge, bool add)
{
	struct conn_budget *conn = &charge->conn->budget;
	struct thread_budget *thread = &charge->conn->thread->budget;

	adjust(&conn->requests, charge->request, add);
	adjust(&conn->responses, charge->response, add);
	adjust(&thread->responses, charge->response, add);
	if (charge->phase == RUNNING || charge->phase == STREAMING) {
		adjust(&thread->running, charge->request, add);
	} else {
		adjust(&conn->waiting, charge->request, add);
		adjust(&thread->waiting, charge->request, add);
	}
}

static void
update(struct charge *charge, enum phase phase, size_t request, size_t response)
{
	account(charge, false);
	charge->phase = phase;
	charge->request += request;
	charge->response += response;
	account(charge, true);
}

static void
note_progress(struct charge *charge)
{
	if (charge->response == 0)
		return;
	charge->conn->budget.sent += charge->req->bytes_sent - charge->sent;
	charge->sent = charge->req->bytes_sent;
}

static void
on_request_freed(void *memory)
{
	struct charge *charge = memory;
	struct charge **link = &charge->conn->budget.charges;

	while (*link != charge)
		link = &(*link)->next;
	*link = charge->next;
	note_progress(charge);
	account(charge, false);
	http_conn_unref(charge->conn);
}

static struct charge *
charge_of(struct conn *c, h2o_req_t *req)
{
	struct charge *charge = c->budget.charges;

	while (charge != NULL && charge->req != req)
		charge = charge->next;
	if (charge != NULL)
		return charge;
	charge =
	    h2o_mem_alloc_shared(&req->pool, sizeof(*charge), on_request_freed);
	*charge = (struct charge){ .next = c->budget.charges,
		.conn = c,
		.req = req,
		.request = REQUEST_BYTES };
	c->budget.charges = charge;
	account(charge, true);
	return charge;
}

size_t
budget_header_size(const h2o_req_t *req)
{
	size_t size = req->input.method.len + req->input.authority.len +
		      req->input.path.len;

	for (size_t i = 0; i < req->headers.size; i++)
		size += req->headers.entries[i].name->len +
			req->headers.entries[i].value.len;
	return size;
}

/* ---- closing connections ---- */

void
budget_close(struct conn *c)
{
	/* The kernel must not keep the unread response either. */
	static const struct linger reset = { .l_onoff = 1 };

	if (c->budget.closing || c->sock == NULL)
		return;
	c->budget.closing = true;
	c->thread->budget.closing += c->budget.waiting;
	setsockopt(h2o_socket_get_fd(c->sock), SOL_SOCKET, SO_LINGER, &reset,
	    sizeof(reset));
	shutdown(h2o_socket_get_fd(c->sock), SHUT_RDWR);
}

static void
evict(struct conn *c, const char *held)
{
	struct thread_budget *budget = &c->thread->budget;
	const uint64_t now = h2o_now(c->thread->loop);

	if (budget->logged_ms == 0 || now - budget->logged_ms >= LOG_MS) {
		budget->logged_ms = now;
		log_line(LOG_WARNING,
		    "http: a memory limit is reached; closing connections with %s",
		    held);
	}
	budget_close(c);
}

/* Once an HTTP/1 request is complete, its charge includes the input buffer. */
static void
measure_buffers(struct thread *t)
{
	t->budget.waiting = t->budget.closing = 0;
	for (struct conn *c = t->conns; c != NULL; c = c->next) {
		c->budget.waiting -= c->budget.buffers;
		c->budget.buffers = 0;
		if (c->http2)
			c->budget.buffers = h2oc_buffer_size(c->sock->input);
		else if (c->budget.charges ==
			 NULL) /* h2o copies headers twice */
			c->budget.buffers =
			    3 * h2oc_buffer_size(c->sock->input);
	}
	http2_measure_buffers(t);
	for (struct conn *c = t->conns; c != NULL; c = c->next) {
		c->budget.waiting += c->budget.buffers;
		t->budget.waiting += c->budget.waiting;
		if (c->budget.closing)
			t->budget.closing += c->budget.waiting;
	}
}

static void
enforce(struct thread *t)
{
	const size_t limit = t->http->tuning.waiting_max;

	measure_buffers(t);
	if (t->budget.waiting <= t->budget.closing + limit)
		return;
	/* An eighth more, so that the next frame does not start this again. */
	while (t->budget.waiting > t->budget.closing + limit - limit / 8) {
		struct conn *largest = NULL;

		for (struct conn *c = t->conns_last; c != NULL; c = c->prev)
			if (!c->budget.closing &&
			    (largest == NULL ||
				c->budget.waiting > largest->budget.waiting))
				largest = c;
		evict(largest, "incomplete requests or unread responses");
	}
}

static void
watch_progress(struct conn_budget *conn, uint64_t elapsed_ms)
{
	for (struct charge *r = conn->charges; r != NULL; r = r->next)
		note_progress(r);
	conn->stalled_ms += elapsed_ms;
	if (conn->sent >= BUDGET_SMALL)
		conn->stalled_ms = conn->sent = 0;
}

int32_t
budget_turn(struct thread *t)
{
	/* A longer turn means that the daemon was slow, not its clients. */
	const uint64_t elapsed = h2o_now(t->loop) - t->budget.turn_ms;

	t->budget.turn_ms += elapsed;
	enforce(t);
	if (t->budget.responses == 0)
		return INT32_MAX;
	for (struct conn *c = t->conns; c != NULL; c = c->next)
		if (c->budget.responses > 0)
			watch_progress(
			    &c->budget, elapsed < TURN_MS ? elapsed : TURN_MS);
	return TURN_MS;
}

bool
budget_allows(struct conn *c)
{
	struct thread *t = c->thread;
	const size_t limit = t->http->tuning.waiting_max;

	if (t->budget.waiting > t->budget.closing + limit)
		enforce(t);
	/* Closed connections are not freed yet, so their memory is no room. */
	if (c->budget.requests > CONN_REQUESTS_MAX ||
	    (t->budget.waiting > limit + limit / 4 &&
		c->budget.waiting > MODEST_BYTES))
		evict(c, "too many large requests");
	return !c->budget.closing;
}

/* ---- requests ---- */

void
budget_receive(struct conn *c, h2o_req_t *req, size_t bytes)
{
	struct charge *charge = charge_of(c, req);

	update(charge, charge->phase, bytes, 0);
}

void
budget_run(struct conn *c, h2o_req_t *req)
{
	/* Arguments are decoded into copies, and so is a forwarded request. */
	size_t bytes = 2 * (budget_header_size(req) + req->entity.len);

	if (!c->http2)
		bytes += h2oc_buffer_size(c->sock->input);
	update(charge_of(c, req), RUNNING, bytes, 0);
}

void
budget_stream(h2o_req_t *req)
{
	update(charge_of(http_conn_of(req), req), STREAMING, 0, 0);
}

bool
budget_is_running(const struct conn *c)
{
	for (const struct charge *r = c->budget.charges; r != NULL; r = r->next)
		if (r->phase == RUNNING)
			return true;
	return false;
}

bool
budget_admits_request(h2o_req_t *req, bool forwarded)
{
	struct conn *c = http_conn_of(req);
	const size_t used = c->thread->budget.running;
	const size_t limit = c->thread->http->tuning.running_max;

	if (charge_of(c, req)->request > REQUEST_BYTES + 3 * BUDGET_SMALL)
		return used <= limit;
	/* HTTPMaxRequests bounds the other small requests. */
	return !forwarded || used <= 2 * limit;
}

/* ---- responses ---- */

/* The body, and what h2o keeps of it after compression and encryption. */
static size_t
response_size(const struct conn *c, const h2o_req_t *req, size_t len)
{
	const bool gzip = h2o_get_compressible_types(&req->headers) != 0;
	/* HTTP/2 encrypts only what it is about to write. */
	const bool tls = c->thread->http->tls != NULL && !c->http2;

	if (len == SIZE_MAX)
		return PIECE_BYTES * (size_t)(1 + tls) +
		       (gzip ? GZIP_BYTES : 0);
	return len * (size_t)(1 + tls) + (gzip ? len / 2 : 0);
}

/* Returns the bytes of responses that the closed connections will free. */
static size_t
evict_stalled(struct thread *t)
{
	size_t freed = 0;

	for (struct conn *c = t->conns; c != NULL; c = c->next) {
		if (c->budget.responses > 0 &&
		    c->budget.stalled_ms >= t->http->tuning.stall_ms)
			evict(c, "unread responses");
		if (c->budget.closing)
			freed += c->budget.responses;
	}
	return freed;
}

bool
budget_admits_response(h2o_req_t *req, size_t len)
{
	struct conn *c = http_conn_of(req);
	struct thread *t = c->thread;
	const struct http_tuning *most = &t->http->tuning;
	size_t limit = most->responses_max;
	size_t held_limit = most->held_max;
	size_t freed, held = t->held;

	if (len <= BUDGET_SMALL)
		return true;
	if (c->budget.responses >= most->conn_held_max)
		return false;
	/* A quarter is reserved for clients that have read their responses. */
	if (c->budget.responses > 0) {
		limit -= limit / 4;
		held_limit -= held_limit / 4;
	}
	if (t->budget.responses < limit && held < held_limit)
		return true;
	freed = evict_stalled(t);
	for (const struct conn *k = t->conns; k != NULL; k = k->next)
		if (k->budget.closing)
			held -= k->held;
	return t->budget.responses - freed < limit && held < held_limit;
}

/*
 * The result of a change, and the response of the leader, cannot be refused
 * afterwards. They may exceed the limit by half, and by one per connection.
 */
static void
on_response(h2o_filter_t *self, h2o_req_t *req, h2o_ostream_t **slot)
{
	struct conn *c = http_conn_of(req);
	struct thread *t = c->thread;
	const size_t limit = t->http->tuning.responses_max;
	const size_t len = req->res.content_length;
	struct charge *charge = charge_of(c, req);

	(void)self;
	if (c->budget.responses == 0)
		c->budget.stalled_ms = 0;
	if (len <= BUDGET_SMALL) {
		update(charge, SENDING, response_size(c, req, len), 0);
	} else if (charge->phase != STREAMING) {
		if (t->budget.responses >= limit &&
		    t->budget.responses - evict_stalled(t) >
			limit + limit / 2 &&
		    c->budget.responses > 0)
			evict(c, "unread responses");
		update(charge, SENDING, 0, response_size(c, req, len));
	}
	h2o_setup_next_ostream(req, slot);
}

void
budget_register(h2o_pathconf_t *path)
{
	h2o_create_filter(path, sizeof(h2o_filter_t))->on_setup_ostream =
	    on_response;
}
