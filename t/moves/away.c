/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A server dies in the middle of a move, or cannot be reached or has a disk that
 * stalls for longer than anybody waits, and comes back.  Whatever became of the
 * move, in the end everybody replicates, and has every row.
 */
#include "config.h"

#include <string.h>

#include "base/mem.h"
#include "moves/check.h"
#include "plan/exec/stopped.h"
#include "tap.h"

enum fault { DIES_BEFORE, DIES_WITHIN, DIES_BEHIND, LOST_BEFORE, LOST_BEHIND,
	STALLS, MOVED_DIES, FAULTS };

static const char *const fault_name[FAULTS] = { "it dies before",
	"it dies within", "it dies behind", "it cannot be reached before",
	"it cannot be reached behind", "its disk stalls",
	"the one that was named dies" };

struct trial {
	const char *version;
	bool gtid;
	const char *op, *server, *target;
	enum fault fault;
	unsigned at;
	unsigned changes; /* of that server's source, before that statement */
	bool reached; /* that statement was sent */
	bool soon; /* it is back while the operation waits for it */
	mono_t back; /* when; 0: not */
};

/* Who restarts begins to replicate by itself. */
static void
mend(struct field *f)
{
	for (uint32_t i = 0; i < f->m->n; i++) {
		struct model_server *s = f->m->server[i];

		if (s->fault == MODEL_REFUSES)
			model_restart(s, f->now);
		s->deaf = s->stalled = false;
	}
}

static void
go_on(struct field *f)
{
	struct trial *t = f->arg;

	model_client_write(f->m->server[0], 1);
	if (t->back.us == 0 || f->now.us < t->back.us)
		return;
	t->back.us = 0;
	mend(f);
}

static void
lose(struct model_server *s, enum fault fault)
{
	if (fault == LOST_BEFORE || fault == LOST_BEHIND) {
		s->deaf = true;
		return;
	}
	s->fault = MODEL_REFUSES;
	s->connected = false;
}

static void
before(struct field *f, unsigned n, struct model_server *s)
{
	struct trial *t = f->arg;

	t->changes = s->changes;
	if (n == t->at && t->soon)
		t->back = mono_add(f->now, DUR_S(5));
	if (n == t->at && (t->fault == DIES_BEFORE || t->fault == LOST_BEFORE))
		lose(s, t->fault);
	if (n == t->at && t->fault == STALLS)
		s->stalled = true;
	if (n == t->at && t->fault == MOVED_DIES)
		lose(model_find(f->m, t->server, 3306), t->fault);
}

static enum field_meddling
after(struct field *f, unsigned n, struct model_server *s)
{
	const struct trial *t = f->arg;

	if (n != t->at || (t->fault != DIES_WITHIN && t->fault != DIES_BEHIND &&
		t->fault != LOST_BEHIND))
		return FIELD_GO_ON;
	if (t->fault == DIES_WITHIN && s->mariadb && s->changes > t->changes)
		s->relay_info = MODEL_TORN;
	lose(s, t->fault);
	return FIELD_LOSE_ANSWER;
}

static void
come_back(struct field *f)
{
	mend(f);
	for (int i = 0; i < 10; i++)
		field_pass(f, DUR_S(1));
}

/* What the operation has to remember of who was stopped. */
static void
note_stopped(struct field *f)
{
	struct arena a;
	struct buf b;

	arena_init(&a);
	buf_init(&b);
	for (unsigned i = 0; f->run != NULL && i < run_plan(f->run)->servers;
	     i++) {
		buf_reset(&b);
		if (stopped_left(f->run, i, field_world(f, &a)->now, &b))
			field_command(f, &b);
	}
	buf_fini(&b);
	arena_fini(&a);
}

static void
start_stopped(struct field *f)
{
	struct control *c = control_ref(f->control);
	const struct control_tag *t;
	const struct world *w;
	const struct member *m;
	struct control_iter it;
	struct arena a;

	field_look_all(f);
	arena_init(&a);
	w = field_world(f, &a);
	control_each(c, CONTROL_tag, &it);
	while ((t = control_next(&it)) != NULL) {
		m = world_find(w, t->key);
		if (stopped_state(c, t, m, world_find(w, m->in->source_key),
			w->now) == STOPPED_START)
			field_do(f, "start-replica", t->key.host, NULL);
	}
	arena_fini(&a);
	control_unref(c);
}

static void
try(struct trial *t, struct buf *why)
{
	/* a is the primary; b, c and d are below it, e and g below b. */
	static const char *const tree[][2] = { { "a", NULL }, { "b", "a" },
		{ "c", "a" }, { "d", "a" }, { "e", "b" }, { "g", "b" } };
	static const bool told[FIELD_SERVERS_MAX];
	struct field *f = field_new(1);
	struct check c;

	t->back.us = 0;
	field_plant(f, t->version, t->gtid, tree, MEM_COUNT(tree));
	f->policy.pseudo_gtid = false;
	f->policy.markers = NULL;
	f->control = control_new();
	f->arg = t;
	f->tick = go_on;
	for (int i = 0; i < 40; i++)
		field_pass(f, DUR_MS(50));
	field_look_all(f);
	check_remember(&c, f);
	f->before = before;
	f->after = after;
	/* MariaDB does not go back below who has less. */
	if (field_do(f, t->op, t->server, t->target) != ERR_NONE && t->soon &&
	    t->gtid && t->fault != MOVED_DIES && !f->track[0].undone)
		buf_printf(why, "not all is as before: %s\n", f->track[0].left);
	if (f->code != ERR_NONE)
		check_as_before(&c, f, t->op, why);
	t->reached = f->statements >= t->at;
	f->before = NULL;
	f->after = NULL;
	note_stopped(f);
	come_back(f);
	start_stopped(f);
	f->tick = NULL;
	field_pass(f, DUR_S(5));
	if (check_rows(f, f->m->server[0], told, why) < f->m->n)
		buf_str(why, "not all replicate\n");
	if (why->len > 0)
		buf_printf(why, "%s\n%s", f->err.text, buf_text(&f->words));
	field_free(f);
}

static void
every_statement(struct trial *t)
{
	unsigned wrong = 0;
	struct buf why;

	buf_init(&why);
	for (int i = 0; i < 2 * FAULTS; i++)
		for (t->at = 1; t->at == 1 || t->reached; t->at++) {
			t->fault = i / 2;
			t->soon = i % 2 != 0;
			buf_reset(&why);
			try(t, &why);
			if (why.len > 0 && ++wrong < 4)
				diag("statement %u, %s%s:\n%s", t->at,
				    fault_name[t->fault], t->soon ?
				    " for 5 s" : "", buf_text(&why));
		}
	is_int(wrong, 0, "%s%s: %s %s %s", t->version, t->gtid ? ", GTID" : "",
	    t->op, t->server, t->target != NULL ? t->target : "");
	buf_fini(&why);
}

int
main(void)
{
	static const struct trial kinds[] = {
		{ .version = "8.4.3", .gtid = true },
		{ .version = "5.7.44", .gtid = false },
		{ .version = "10.11.6-MariaDB", .gtid = true },
	};
	static const char *const moves[][3] = {
		{ "take-master", "e", NULL },
		{ "relocate", "e", "c" },
		{ "move-up", "e", NULL },
		{ "relocate-replicas", "b", "c" },
		{ "take-siblings", "b", NULL },
	};

	for (size_t k = 0; k < MEM_COUNT(kinds); k++)
		for (size_t i = 0; i < MEM_COUNT(moves); i++) {
			struct trial t = kinds[k];

			t.op = moves[i][0];
			t.server = moves[i][1];
			t.target = moves[i][2];
			every_statement(&t);
		}
	return tap_done();
}
