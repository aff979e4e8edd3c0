/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Repairs, with each fault at each statement: an old primary that came back, a
 * primary that lacks semi-sync replicas or has too many, and one that is
 * read-only.  Whatever fails, one server at most may be written to; tried again
 * when all is well, the repair is done or says what is against it.
 *
 *	mend.t [--verbose] [REPAIR]
 */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "model/writers.h"
#include "moves/check.h"
#include "moves/sample.h"
#include "tap.h"

enum { A, B, C, D, SERVERS };
enum { AT_MAX = 40, TRIES = 3 };

enum fault {
	NO_FAULT,
	LOSE_ANSWER,
	KILL_BEFORE,
	KILL_AFTER,
	SILENCE,
	DENY,
	KILL_US_BEFORE,
	KILL_US_AFTER,
	FAULTS
};

static const char *const fault_name[FAULTS] = { "no fault",
	"its answer is lost", "the server dies before",
	"the server dies behind", "the server is silent", "it denies us",
	"we die before", "we die behind" };

struct trial;
struct repair {
	const char *what;
	const char *op, *server, *target;
	void (*prepare)(struct trial *t);
	/* What must be so in the end; refused: it ended with that. */
	void (*check)(struct trial *t, const char *refused);
	/* At any time, if no server has a fault; may be NULL. */
	void (*always)(struct trial *t);
	/* It is not asked for again then; may be NULL. */
	bool (*is_done)(const struct trial *t);
};

struct trial {
	const struct repair *repair;
	const char *version;
	bool gtid;
	struct field *f;
	struct writers w;
	enum fault fault;
	unsigned at, reached;
	bool hit, begun;
	bool dead; /* a is, and stays so */
	struct buf what, story;
};

static bool verbose;

#define WRONG(t, ...) \
	(buf_printf(&(t)->what, __VA_ARGS__), buf_chr(&(t)->what, '\n'))

/* ---- the world ---- */

static void
build(struct trial *t)
{
	static const char *const host[] = { "a", "b", "c", "d" };
	struct field *f = t->f = field_new(1);

	f->policy.recover.promote = true;
	f->policy.credentials_query = "select user";

	f->arg = t;
	for (int i = 0; i < SERVERS; i++) {
		struct model_server *s =
		    model_add(f->m, host[i], 3306, t->version);

		strcpy(s->report_host, host[i]);
		s->gtid = s->gtid_strict = t->gtid;
		s->semi_sync_plugin = true;
		model_set_query(s, "select user", "repl", 0);
		if (i != A)
			model_replicate(s, f->m->server[A]);
	}
	writers_init(&t->w, f->m);
	/* To see that it is back, and to fence it. */
	t->w.grace = DUR_S(5);
}

/* Whoever is written to is marked, too. */
static void
mark(struct field *f)
{
	char text[96];

	for (uint32_t i = 0; i < f->m->n; i++) {
		struct model_server *s = f->m->server[i];

		if (s->read_only || s->fault != MODEL_UP || s->written % 4 != 0)
			continue;
		snprintf(text, sizeof text,
		    "drop view if exists "
		    "`_pseudo_gtid_`.`_asc:%08llx:%x:%016llx`",
		    (unsigned long long)f->now.us / 1000000, i,
		    (unsigned long long)f->now.us);
		model_write_marker(s, text);
	}
}

static void
write_some(struct field *f)
{
	struct trial *t = f->arg;

	writers_go(&t->w);
	if (!t->gtid)
		mark(f);
	writers_check(&t->w, &t->what);
	if (t->begun && !t->hit && t->repair->always != NULL)
		t->repair->always(t);
}

static void
pass(struct trial *t, int ms)
{
	for (int i = 0; i < ms / 50; i++)
		field_pass(t->f, DUR_MS(50));
}

/* ---- faults ---- */

static void
die(struct model_server *s, enum model_fault how)
{
	s->fault = how;
	s->connected = false;
}

static void
before(struct field *f, unsigned n, struct model_server *s)
{
	struct trial *t = f->arg;

	if (n != t->at || t->hit)
		return;
	t->hit = true;
	switch (t->fault) {
	case KILL_BEFORE: die(s, MODEL_REFUSES); break;
	case SILENCE: die(s, MODEL_SILENT); break;
	case DENY: s->change_denied = 1227; break;
	case KILL_US_BEFORE: f->killed = true; break;
	default: t->hit = false; break;
	}
}

static enum field_meddling
after(struct field *f, unsigned n, struct model_server *s)
{
	struct trial *t = f->arg;

	if (n != t->at || t->hit || t->fault == NO_FAULT)
		return FIELD_GO_ON;
	t->hit = true;
	if (t->fault == KILL_AFTER)
		die(s, MODEL_REFUSES);
	if (t->fault == KILL_US_AFTER)
		f->killed = true;
	return t->fault == LOSE_ANSWER ? FIELD_LOSE_ANSWER : FIELD_GO_ON;
}

static void
heal(struct trial *t)
{
	struct field *f = t->f;

	model_mend(f->m);
	for (uint32_t i = 0; i < f->m->n; i++) {
		struct model_server *s = f->m->server[i];

		if (i == A && t->dead)
			continue;
		s->change_denied = 0;
		if (s->fault == MODEL_REFUSES)
			model_restart(s, f->now);
		s->fault = MODEL_UP;
	}
	pass(t, 500);
}

/* ---- an old primary is back ---- */

static void
promote(struct trial *t, enum model_fault death)
{
	struct field *f = t->f;

	die(f->m->server[A], death);
	pass(t, 500);
	field_look_all(f);
	if (field_do(f, "failover-primary", "a", "b") != ERR_NONE ||
	    f->m->server[B]->read_only)
		WRONG(
		    t, "no failover: %s\n%s", f->err.text, buf_text(&f->words));
	pass(t, 500);
	if (death == MODEL_REFUSES)
		model_restart(f->m->server[A], f->now);
	f->m->server[A]->fault = MODEL_UP;
	f->m->server[B]->starts_read_only = false; /* as it is now */
}

/* All that it wrote has arrived, and nobody writes there now. */
static void
comes_back(struct trial *t)
{
	t->f->tick = NULL;
	pass(t, 500);
	field_look_all(t->f);
	promote(t, MODEL_REFUSES);
}

static void
comes_back_read_only(struct trial *t)
{
	t->f->m->server[A]->starts_read_only = true;
	comes_back(t);
	t->f->tick = write_some;
}

/* There are no markers: the place of the promotion is known. */
static void
without_markers(struct trial *t)
{
	t->f->policy.pseudo_gtid = false;
	t->f->policy.markers = NULL;
	t->f->control = control_new();
}

static void
comes_back_to_its_place(struct trial *t)
{
	without_markers(t);
	comes_back(t);
}

/* Nobody was moved who could have shown that place. */
static void
comes_back_to_one_replica(struct trial *t)
{
	struct model_server *const *s = t->f->m->server;

	without_markers(t);
	model_replicate(s[C], s[B]);
	model_replicate(s[D], s[B]);
	comes_back(t);
}

static void
comes_back_with_more(struct trial *t)
{
	for (int i = B; i < SERVERS; i++)
		model_cut(
		    t->f->m, t->f->m->server[i], t->f->m->server[A], true);
	pass(t, 200);
	field_look_all(t->f);
	promote(t, MODEL_REFUSES);
	model_mend(t->f->m);
	pass(t, 200);
}

/* It hung while a client waited for an acknowledgement, which never comes. */
static void
comes_to(struct trial *t)
{
	struct model_server *const *s = t->f->m->server;

	for (int i = B; i < SERVERS; i++) {
		s[i]->semi_sync_replica = true;
		s[i]->connected = false;
	}
	s[A]->semi_sync_source = true;
	s[A]->semi_sync_timeout_ms = 3600 * 1000;
	pass(t, 500);
	for (int i = B; i < SERVERS; i++)
		model_cut(t->f->m, s[i], s[A], true);
	pass(t, 200);
	field_look_all(t->f);
	promote(t, MODEL_HANGS);
	model_mend(t->f->m);
	if (s[A]->waits_since.us == 0)
		WRONG(t, "nobody waits");
}

static void
comes_back_behind_its_place(struct trial *t)
{
	without_markers(t);
	comes_back_with_more(t);
}

static const struct model_server *
now_primary(const struct trial *t)
{
	for (uint32_t i = B; i < SERVERS; i++)
		if (!t->f->m->server[i]->read_only)
			return t->f->m->server[i];
	return NULL;
}

static void
check_fenced(struct trial *t)
{
	const struct model_server *a = t->f->m->server[A];

	if (!a->read_only)
		WRONG(t, "a is writeable");
	if (now_primary(t) == NULL)
		WRONG(t, "the new primary is not");
	else
		writers_check_primary(&t->w, now_primary(t), &t->what);
}

static void
check_rejoined(struct trial *t, const char *refused)
{
	const struct model_server *a = t->f->m->server[A];

	check_fenced(t);
	if (refused != NULL)
		WRONG(t, "refused: %s", refused);
	else if (model_source(t->f->m, a) != now_primary(t))
		WRONG(t, "a follows %s", a->source.host);
	else if (!model_io_running(t->f->m, a) || a->sql_errno != 0)
		WRONG(
		    t, "a does not replicate: %s%s", a->io_error, a->sql_error);
	else if (!model_set_holds(&a->rows, &now_primary(t)->rows))
		WRONG(t, "a lacks rows");
	if (strcmp(a->channel.user, "repl") != 0 ||
	    strcmp(a->channel.heartbeat,
		t->f->m->server[C]->channel.heartbeat) != 0)
		WRONG(t, "its channel is another one: user %s, heartbeat %s",
		    a->channel.user, a->channel.heartbeat);
}

static void
check_diverged(struct trial *t, const char *refused)
{
	const struct model_server *a = t->f->m->server[A];

	check_fenced(t);
	if (refused == NULL ||
	    (strstr(refused, "diverged by") == NULL &&
		strstr(refused, "the logs differ") == NULL &&
		strstr(refused, "was not found in its logs") == NULL))
		WRONG(t, "it has diverged, and that is not said: %s",
		    refused != NULL ? refused : "done");
	if (a->source.host[0] != '\0')
		WRONG(t, "a follows %s", a->source.host);
}

/* ---- one of two co-primaries dies ---- */

static void
co_primary_dies(struct trial *t)
{
	struct model_server *const *s = t->f->m->server;

	t->f->policy.recover.other_co_primary_only = true;
	pass(t, 500);
	model_replicate(s[A], s[B]);
	s[B]->starts_read_only = false;
	s[A]->read_only = false;
	pass(t, 500);
	field_look_all(t->f);
	die(s[A], MODEL_REFUSES);
	t->dead = true;
	pass(t, 500);
}

static void
both_are_written_to(struct trial *t)
{
	t->f->m->server[B]->read_only = false;
	t->f->tick = NULL; /* both acknowledge, as somebody wants it */
	co_primary_dies(t);
}

/* Over however many, and it runs. */
static bool
follows(const struct trial *t, const struct model_server *s)
{
	const struct model_server *up = s;

	for (int hops = 0; up != NULL && hops < SERVERS; hops++) {
		if (up == t->f->m->server[B])
			return s->io_wanted && s->sql_wanted;
		up = model_source(t->f->m, up);
	}
	return false;
}

/* A failure names it. */
static bool
is_told(const struct trial *t, const struct model_server *s)
{
	char left[80], failed[80];

	snprintf(left, sizeof left, "Not rolled back: %.40s", s->hostname);
	snprintf(failed, sizeof failed, "failed: %.40s:", s->hostname);
	return strstr(buf_text(&t->story), left) != NULL ||
	       strstr(buf_text(&t->story), failed) != NULL;
}

static bool
is_replaced(const struct trial *t)
{
	const struct model_server *b = t->f->m->server[B];

	return !b->read_only && b->source.host[0] == '\0';
}

/*
 * When the new primary died before anybody followed it, the old one's replicas
 * are what is left to do: as the old one followed it, by another repair.
 */
static void
fetch_the_rest(struct trial *t)
{
	struct field *f = t->f;

	if (model_source(f->m, f->m->server[C]) != f->m->server[A] &&
	    model_source(f->m, f->m->server[D]) != f->m->server[A])
		return;
	field_look_all(f);
	field_do(f, "failover-intermediate", "a", NULL);
	buf_printf(
	    &t->story, "the rest: %s\n%s", f->err.text, buf_text(&f->words));
	pass(t, 1000);
}

static void
check_other(struct trial *t, const char *refused)
{
	struct model_server *const *s = t->f->m->server;

	if (t->hit)
		fetch_the_rest(t);
	if (refused != NULL)
		WRONG(t, "refused: %s", refused);
	if (s[B]->read_only || s[B]->source.host[0] != '\0')
		WRONG(t, "b is no primary");
	for (int i = C; i < SERVERS; i++)
		if (!follows(t, s[i]) && !is_told(t, s[i]))
			WRONG(t, "%s follows %s, threads %d %d", s[i]->hostname,
			    s[i]->source.host, s[i]->io_wanted,
			    s[i]->sql_wanted);
	writers_check_primary(&t->w, s[B], &t->what);
}

/* ---- semi-sync ---- */

static void
set_priorities(struct trial *t)
{
	static const char *const priority[] = { "0", "1", "3", "2" };

	for (int i = 0; i < SERVERS; i++)
		model_set_query(
		    t->f->m->server[i], "select priority", priority[i], 0);
}

/* b, c and d acknowledge, or not. */
static void
begin_semi(struct trial *t, unsigned wanted, bool b, bool c, bool d)
{
	struct model_server *const *s = t->f->m->server;
	const bool on[] = { false, b, c, d };

	set_priorities(t);
	for (int i = 0; i < SERVERS; i++) {
		s[i]->semi_sync_replica = on[i];
		if (i != A) /* a receiver says it when it connects */
			s[i]->connected = false;
	}
	s[A]->semi_sync_source = true;
	s[A]->semi_sync_timeout_ms = 3600 * 1000;
	s[A]->semi_sync_wait = wanted;
	pass(t, 1000);
	field_look_all(t->f);
}

static void
is_locked(struct trial *t)
{
	t->f->policy.semi_sync_enough = true;
	begin_semi(t, 1, false, false, false);
}

static void
has_too_many(struct trial *t)
{
	t->f->policy.semi_sync_exact = true;
	begin_semi(t, 1, true, false, true);
}

static void
check_served(struct trial *t)
{
	if (!writers_served(t->f->m, t->f->m->server[A]))
		WRONG(t, "a waits for acknowledgements");
}

static void
check_enough(struct trial *t, const char *refused)
{
	if (refused != NULL)
		WRONG(t, "refused: %s", refused);
	check_served(t);
}

/*
 * The best of those that replicate: c, then d, then b.  Who was lost in the
 * middle of it may stand still when that was told.
 */
static void
check_exact(struct trial *t, const char *refused)
{
	static const int order[] = { C, D, B };
	const struct model *m = t->f->m;
	bool first = true;

	check_enough(t, refused);
	for (size_t i = 0; i < MEM_COUNT(order); i++) {
		const struct model_server *s = m->server[order[i]];

		if (!model_io_running(m, s) &&
		    strstr(buf_text(&t->story), "Not rolled back: ") == NULL)
			WRONG(t, "%s stands still", s->hostname);
		if (!model_io_running(m, s))
			continue;
		if (model_acknowledges(m, s, m->server[A]) != first)
			WRONG(t, "%s %s", s->hostname,
			    first ? "does not acknowledge" : "acknowledges");
		first = false;
	}
}

/* ---- a read-only primary ---- */

static void
is_read_only(struct trial *t)
{
	t->f->m->server[A]->read_only = true;
	pass(t, 500);
	field_look_all(t->f);
}

static void
check_writable(struct trial *t, const char *refused)
{
	if (refused != NULL)
		WRONG(t, "refused: %s", refused);
	if (t->f->m->server[A]->read_only)
		WRONG(t, "a is read-only");
}

static void
command(struct field *f, struct buf *b)
{
	struct control *was = f->control;

	if (control_apply(was, (struct bin){ (const uint8_t *)b->data, b->len },
		&f->control, NULL, NULL) == ERR_NONE)
		control_unref(was);
	else
		f->control = was;
	buf_fini(b);
}

/* There was a recovery of a, which stopped who replicated from it, and ended.
 */
static void
note_recovery(struct field *f, const char *kind, bool promoted)
{
	wall_t now = f->server[A].health.last_checked;
	struct buf b;

	if (f->control == NULL)
		f->control = control_new();
	buf_init(&b);
	command_pack(&b, begin_recovery, .at = now, .uid = "1:a", .kind = kind,
	    .failed = { "a", 3306 }, .code = "DeadCoMaster",
	    .cluster = "a:3306", .replicas = "b:3306", .node = "n",
	    .token = "t");
	command(f, &b);
	if (promoted) {
		buf_init(&b);
		command_pack(&b, promote, .at = now, .primary = { "b", 3306 },
		    .epoch = 1, .cause = CAUSE_FAILOVER, .fence = true);
		command(f, &b);
	}
	buf_init(&b);
	command_pack(&b, end_recovery, .at = { now.us + 1 }, .uid = "1:a",
	    .token = "t", .error = "it failed");
	command(f, &b);
}

/* b was to take over from a, and does not hear us since it was made writable.
 */
static void
is_in_doubt(struct trial *t)
{
	struct field *f = t->f;

	field_look_all(f);
	f->m->server[A]->read_only = true;
	f->m->server[B]->read_only = false;
	f->m->server[B]->deaf = true;
	note_recovery(f, "MasterRecovery", true);
	pass(t, 500);
	field_look_all(f);
}

static void
check_one_writable(struct trial *t, const char *refused)
{
	(void)refused;
	if (!t->f->m->server[A]->read_only && !t->f->m->server[B]->read_only)
		WRONG(t, "a and b are writeable");
}

/* ---- trials ---- */

static const struct repair repairs[] = {
	{ "an old primary comes back, and follows", "rejoin", "a", "b",
	    comes_back, check_rejoined, NULL, NULL },
	{ "likewise when it is read-only already", "rejoin", "a", "b",
	    comes_back_read_only, check_rejoined, NULL, NULL },
	{ "it has what nobody else has", "rejoin", "a", "b",
	    comes_back_with_more, check_diverged, NULL, NULL },
	{ "it stands where it was left", "rejoin", "a", "b",
	    comes_back_to_its_place, check_rejoined, NULL, NULL },
	{ "it had one replica", "rejoin", "a", "b", comes_back_to_one_replica,
	    check_rejoined, NULL, NULL },
	{ "it stands behind that", "rejoin", "a", "b",
	    comes_back_behind_its_place, check_diverged, NULL, NULL },
	{ "it hung while a client waited", "rejoin", "a", "b", comes_to,
	    check_diverged, NULL, NULL },
	{ "one of two co-primaries dies", "failover-co-primary", "a", NULL,
	    co_primary_dies, check_other, NULL, is_replaced },
	{ "and the other one is written to", "failover-co-primary", "a", NULL,
	    both_are_written_to, check_other, NULL, is_replaced },
	{ "a primary waits for replicas that it lacks", "mend-semi-sync", "a",
	    NULL, is_locked, check_enough, NULL, NULL },
	{ "it has too many, and never too few", "mend-semi-sync", "a", NULL,
	    has_too_many, check_exact, check_served, NULL },
	{ "a primary is read-only", "mend-read-only", "a", NULL, is_read_only,
	    check_writable, NULL, NULL },
	{ "it is, and who was to replace it is not reached", "mend-read-only",
	    "a", NULL, is_in_doubt, check_one_writable, NULL, NULL },
};

static void
tell(struct trial *t, enum err_code code)
{
	for (size_t i = 0; i < t->f->plan.losts; i++)
		buf_printf(&t->story, "Not rolled back: %s: %s\n",
		    t->f->plan.lost[i].key.host, t->f->plan.lost[i].why);
	buf_printf(&t->story, "%s: %s\n%s", t->repair->op,
	    code == ERR_NONE ? "done" : t->f->err.text, buf_text(&t->f->words));
}

/* Until it is done, or refused when all is well. */
static const char *
carry_out(struct trial *t)
{
	const struct repair *r = t->repair;
	struct field *f = t->f;
	enum err_code code = ERR_NONE;

	for (int i = 0; i < TRIES; i++) {
		bool well = i > 0;

		if (r->is_done != NULL && r->is_done(t))
			return NULL;
		field_look_all(f);
		code = field_do(f, r->op, r->server, r->target);
		if (i == 0 && f->statements > t->reached)
			t->reached = f->statements;
		tell(t, code);
		while (f->killed && f->kept.len > 0) {
			pass(t, 1000);
			field_look_all(f);
			field_recover(f);
			tell(t, f->code);
		}
		if (!t->hit || (well && code != ERR_NONE))
			break;
		if (r->is_done != NULL)
			note_recovery(f, "CoMasterRecovery", false);
		heal(t);
	}
	return code == ERR_NONE ? NULL : f->err.text;
}

static void
try(struct trial *t)
{
	const char *refused;

	build(t);
	t->hit = t->begun = t->dead = false;
	buf_reset(&t->story);
	t->f->tick = write_some;
	pass(t, 1000);
	t->repair->prepare(t);
	t->begun = true;
	t->f->before = before;
	t->f->after = after;
	refused = carry_out(t);
	if (refused != NULL)
		buf_printf(&t->story, "refused: %s\n", refused);
	pass(t, 500);
	t->f->tick = NULL;
	pass(t, 1000);
	t->repair->check(t, refused);
	if (t->f->m->wrongs > 0)
		WRONG(t, "%u times: %s", t->f->m->wrongs, t->f->m->wrong);
	writers_fini(&t->w);
	field_free(t->f);
}

static void
every_statement(struct trial *t, unsigned *n, unsigned *wrong)
{
	t->at = 0;
	do {
		t->at++;
		buf_reset(&t->what);
		try(t);
		++*n;
		if ((t->what.len > 0 && ++*wrong < 3) || verbose)
			diag("statement %u, %s:\n%s%s", t->at,
			    fault_name[t->fault], buf_text(&t->story),
			    buf_text(&t->what));
	} while (t->fault != NO_FAULT && t->at < t->reached && t->at < AT_MAX);
}

int
main(int argc, char **argv)
{
	static const struct {
		const char *version;
		bool gtid;
	} kinds[] = { { "8.4.3", true }, { "10.11.6-MariaDB", true },
		{ "5.7.44", false } };

	const char *only;

	verbose = argc > 1 && strcmp(argv[1], "--verbose") == 0;
	only = argc > 1 + verbose ? argv[1 + verbose] : "";
	for (size_t i = 0; i < MEM_COUNT(repairs); i++)
		for (size_t k = 0; k < MEM_COUNT(kinds); k++) {
			struct trial t = { .repair = &repairs[i],
				.version = kinds[k].version,
				.gtid = kinds[k].gtid };
			unsigned n = 0, wrong = 0;

			if (strstr(repairs[i].what, only) == NULL)
				continue;
			buf_init(&t.what);
			buf_init(&t.story);
			for (t.fault = 0; t.fault < FAULTS; t.fault++)
				if (fault_is_sampled(t.fault))
					every_statement(&t, &n, &wrong);
			is_int(wrong, 0, "%s: %s: %u trials", t.version,
			    repairs[i].what, n);
			buf_fini(&t.what);
			buf_fini(&t.story);
		}
	return tap_done();
}
