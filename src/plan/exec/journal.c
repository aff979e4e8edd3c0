/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What is kept of a run while it changes servers, so that another process can
 * undo it: the title, the servers, and all that is remembered of them.  And what
 * there is still to do, when it has passed its point of no return, and which places
 * were shown to be the same.
 */
#include "config.h"

#include "plan/exec/journal.h"

#include <string.h>

#include "base/mem.h"

enum { BEFORE_FIELDS = 11, EQUAL_FIELDS = 8 };

static void
pack_source(struct buf *b, const struct sql_source *s)
{
	pack_array(b, 7);
	pack_cstr(b, s->key.host);
	pack_uint(b, s->key.port);
	pack_cstr(b, s->at.file);
	pack_int(b, s->at.pos);
	pack_uint(b, s->by);
	pack_cstr(b, s->heartbeat);
	pack_bool(b, s->gtid_only);
}

static const char *
take_text(struct pcur *c, struct arena *a)
{
	const char *text = pcur_cstr(c);

	return text == NULL ? "" : arena_strdup(a, text);
}

static void
take_source(struct pcur *c, struct sql_source *s, struct arena *a)
{
	uint64_t by;

	if (pcur_array(c) != 7)
		c->bad = true;
	s->key.host = take_text(c, a);
	s->key.port = (uint32_t)pcur_uint(c);
	s->at.file = take_text(c, a);
	s->at.pos = pcur_int(c);
	by = pcur_uint(c);
	if (by > BY_CURRENT_POS)
		c->bad = true;
	s->by = (enum sql_by)by;
	s->heartbeat = take_text(c, a);
	s->gtid_only = pcur_bool(c);
}

static void
pack_before(struct buf *b, const struct before *r)
{
	pack_array(b, BEFORE_FIELDS);
	pack_uint(b, r->kind);
	pack_uint(b, r->server);
	pack_uint(b, r->track);
	pack_uint(b, r->serial);
	pack_bool(b, r->io);
	pack_bool(b, r->sql);
	pack_int(b, r->number);
	pack_cstr(b, r->text);
	pack_source(b, &r->was);
	pack_source(b, &r->put);
	pack_cstr(b, r->executed);
}

static void
pack_place(struct buf *b, struct key key, const struct coord *at)
{
	pack_cstr(b, key.host);
	pack_uint(b, key.port);
	pack_cstr(b, at->file);
	pack_int(b, at->pos);
}

static void
pack_equals(struct buf *b, const struct run *r)
{
	const struct run_equal *e;
	size_t n = run_equals(r, &e);

	pack_array(b, n);
	for (size_t i = 0; i < n; i++) {
		pack_array(b, EQUAL_FIELDS);
		pack_place(b, e[i].was, &e[i].was_at);
		pack_place(b, e[i].is, &e[i].is_at);
	}
}

void
journal_pack(const struct run *r, struct buf *b)
{
	const struct plan *p = r->plan;
	size_t n = 0;

	/* What is being undone just now belongs to it, first of all. */
	for (unsigned i = 0; i < r->lanes; i++)
		n += r->lane[i].state == LANE_UNDO &&
		    r->lane[i].undoing != NULL;
	for (const struct before *x = r->before; x != NULL; x = x->older)
		n++;
	pack_array(b, JOURNAL_FIELDS);
	pack_uint(b, JOURNAL_VERSION);
	pack_cstr(b, p->op);
	pack_cstr(b, p->title);
	pack_array(b, p->servers * 2);
	for (size_t i = 0; i < p->servers; i++) {
		pack_cstr(b, p->server[i].key.host);
		pack_uint(b, p->server[i].key.port);
	}
	pack_array(b, n);
	for (unsigned i = 0; i < r->lanes; i++)
		if (r->lane[i].state == LANE_UNDO &&
		    r->lane[i].undoing != NULL)
			pack_before(b, r->lane[i].undoing);
	for (const struct before *x = r->before; x != NULL; x = x->older)
		pack_before(b, x);
	journal_pack_rest(r, b);
	pack_equals(b, r);
}

static void
take_before(struct pcur *c, struct run *r, struct before **last)
{
	struct before *b = arena_alloc(&r->arena, sizeof *b);
	struct arena *a = &r->arena;
	uint64_t kind, server;

	if (pcur_array(c) != BEFORE_FIELDS)
		c->bad = true;
	kind = pcur_uint(c);
	server = pcur_uint(c);
	if (kind >= BEFORES || server >= r->plan->servers)
		c->bad = true;
	b->kind = (enum before_kind)kind;
	b->server = (unsigned)server;
	b->track = (unsigned)pcur_uint(c);
	b->serial = pcur_uint(c);
	b->io = pcur_bool(c);
	b->sql = pcur_bool(c);
	b->number = pcur_int(c);
	b->text = take_text(c, a);
	take_source(c, &b->was, a);
	take_source(c, &b->put, a);
	b->executed = take_text(c, a);
	*last = b;
}

static void
take_servers(struct pcur *c, struct plan *p, const struct world *w)
{
	size_t n = pcur_array(c);

	for (size_t i = 0; i + 1 < n && pcur_ok(c); i += 2) {
		const char *host = pcur_cstr(c);
		struct key key = { host != NULL ? host : "",
			(uint32_t)pcur_uint(c) };

		if (pcur_ok(c) && p->servers < PLAN_SERVERS_MAX) {
			/* It may move the array. */
			unsigned at = plan_server(p, w, key);

			p->server[at].locked = true;
		}
	}
}

static void
take_plan(struct pcur *c, struct plan *p, const struct world *w)
{
	if (pcur_array(c) != JOURNAL_FIELDS ||
	    pcur_uint(c) != JOURNAL_VERSION)
		c->bad = true;
	p->op = take_text(c, &p->arena);
	p->title = take_text(c, &p->arena);
	take_servers(c, p, w);
}

static void
take_records(struct pcur *c, struct run *r)
{
	struct before **last = &r->before;
	size_t n = pcur_array(c);

	for (size_t i = 0; i < n && pcur_ok(c); i++) {
		take_before(c, r, last);
		last = &(*last)->older;
	}
	*last = NULL;
}

static void
take_place(struct pcur *c, struct key *key, struct coord *at, struct arena *a)
{
	key->host = take_text(c, a);
	key->port = (uint32_t)pcur_uint(c);
	at->file = take_text(c, a);
	at->pos = pcur_int(c);
}

static void
take_equals(struct pcur *c, struct run *r)
{
	size_t n = pcur_array(c);

	for (size_t i = 0; i < n && pcur_ok(c); i++) {
		struct run_equal e = { .was = KEY_NONE };

		if (pcur_array(c) != EQUAL_FIELDS)
			c->bad = true;
		take_place(c, &e.was, &e.was_at, &r->arena);
		take_place(c, &e.is, &e.is_at, &r->arena);
		if (pcur_ok(c))
			run_keep_equal(r, &e);
	}
}

/* How the first process found their threads. */
static void
take_threads(struct run *r)
{
	for (const struct before *b = r->before; b != NULL; b = b->older) {
		struct run_server *s = &r->server[b->server];

		if (b->kind != BEFORE_THREADS)
			continue;
		s->found = true;
		s->found_io = b->io;
		s->found_sql = b->sql;
		s->found_connecting = b->number != 0;
	}
}

/*
 * All is undone by the trunk. The last STOP of the first process may still be
 * running, and until it returns, the threads look as if they were never stopped.
 */
static void
take_back(struct run *r)
{
	for (struct before *b = r->before; b != NULL; b = b->older)
		b->track = 0;
	for (size_t i = 0; i < r->servers; i++)
		r->server[i].unanswered = r->server[i].found;
	err_set(&r->first, ERR_CLOSED, "orchestrator stopped during the operation");
	r->result[0].end = TRACK_FAILED;
	r->result[0].why = arena_strdup(&r->arena, r->first.text);
	undo_begin(&r->lane[0]);
}

static void
go_forward(struct run *r, const struct plan_request *request, bool closed)
{
	r->request = *request;
	r->request.op = r->plan->op;
	/* What was kept need not live as long as we do. */
	r->request.server = key_dup(request->server, &r->arena);
	r->request.target = key_dup(request->target, &r->arena);
	r->request.user = r->request.password = "";
	r->back = closed ? RETURN_CLOSED : RETURN_UNSURE;
}

struct run *
run_recover(struct bin kept, const struct world *w, mono_t now,
    struct err *err)
{
	struct plan_request request = { .server = KEY_NONE,
		.target = KEY_NONE };
	struct plan *p = mem_alloc(sizeof *p);
	bool closed, rest = false;
	struct pcur c, records;
	struct run *r;

	pcur_init(&c, kept.data, kept.len);
	plan_init(p);
	take_plan(&c, p, w);
	records = c;
	pcur_skip(&c);
	if (pcur_ok(&c))
		rest = journal_take_rest(&c, p, &request, &closed);
	/* As the plan that was kept: who hangs keeps nobody else waiting. */
	p->side_by_side = w->policy->side_by_side;
	r = run_new(p, NULL, w, now);
	r->recovered = p;
	if (pcur_ok(&records))
		take_records(&records, r);
	if (pcur_ok(&c))
		take_equals(&c, r);
	if (!pcur_done(&c) || !pcur_ok(&records)) {
		run_free(r);
		err_set(err, ERR_MALFORMED, "invalid operation journal entry");
		return NULL;
	}
	take_threads(r);
	if (rest)
		go_forward(r, &request, closed);
	else
		take_back(r);
	return r;
}
