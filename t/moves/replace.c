/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A primary is replaced while clients write, with each fault at each statement:
 * one server at most acknowledges, nothing that enough replicas had is lost, and
 * whoever can follow the new one does.  A failover that fails is tried again when
 * all but the old primary is well; a takeover that fails leaves the old primary
 * writeable and everybody where they were.
 *
 *	replace.t [--verbose] [WORDS]
 */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "model/writers.h"
#include "moves/check.h"
#include "moves/sample.h"
#include "tap.h"

/* What waits, waits by many statements. */
enum { AT_MAX = 60, TRIES = 4 };

enum fault { NO_FAULT, LOSE_ANSWER, KILL_BEFORE, KILL_AFTER, SILENCE, DENY,
	KILL_US_BEFORE, KILL_US_AFTER, KILL_US_TWICE, RESTART,
	FAULTS };

static const char *const fault_name[FAULTS] = { "no fault",
	"its answer is lost", "the server dies before",
	"the server dies behind", "the server is silent", "it denies us",
	"we die before", "we die behind", "we die behind, and whoever goes on",
	"the server restarts behind, read-only" };

enum shape {
	PLAIN,	 /* b, c and d are below a, e below b */
	RELAYED, /* b and c are below the binlog server s, e below another one, t */
	LAGS,	 /* likewise, and t has less than s */
	PAIR,	 /* as PLAIN, and a replicates from b */
};

struct kind {
	const char *version;
	bool gtid, semi_sync;
	const char *what;
	enum shape shape;
};

struct trial {
	const struct kind *kind;
	const char *op;
	enum model_fault death; /* of the old primary; UP: a takeover */
	enum fault fault;
	unsigned at;
	unsigned reached; /* statements, at most */
	bool hit;	  /* the fault came */
	bool died;	  /* we did, once */
	bool replaced[FIELD_SERVERS_MAX];
	struct writers w;
	struct buf what, story;
};

static bool verbose;

static bool
is_relayed(const struct kind *k)
{
	return k->shape == RELAYED || k->shape == LAGS;
}

static struct field *
build(struct trial *t)
{
	static const char *const plain[][2] = { { "a", NULL }, { "b", "a" },
		{ "c", "a" }, { "d", "a" }, { "e", "b" }, { NULL, NULL } };
	static const char *const relayed[][2] = { { "a", NULL }, { "s", "a" },
		{ "t", "a" }, { "b", "s" }, { "c", "s" }, { "e", "t" },
		{ NULL, NULL } };
	const char *const (*tree)[2] = is_relayed(t->kind) ? relayed :
						      plain;
	struct field *f = field_new(1);

	for (size_t i = 0; tree[i][0] != NULL; i++) {
		bool relay = strchr("st", tree[i][0][0]) != NULL;
		struct model_server *s = model_add(f->m, tree[i][0], 3306,
		    relay ? "2.4.19-maxscale" : t->kind->version);

		strcpy(s->report_host, tree[i][0]);
		s->gtid = s->gtid_strict = t->kind->gtid;
		s->semi_sync_plugin = t->kind->semi_sync;
		s->semi_sync_source = t->kind->semi_sync && i == 0;
		s->semi_sync_replica = t->kind->semi_sync && i != 0;
		s->semi_sync_timeout_ms = 3600 * 1000;
		s->log_replica_updates = relay || !is_relayed(t->kind);
		if (tree[i][1] != NULL)
			model_replicate(s, model_find(f->m, tree[i][1], 3306));
	}
	if (t->kind->shape == PAIR) {
		model_replicate(f->m->server[0], f->m->server[1]);
		f->m->server[0]->read_only = false;
		f->m->server[0]->starts_read_only = false;
	}
	writers_init(&t->w, f->m);
	return f;
}

static void
write_some(struct field *f)
{
	struct trial *t = f->arg;
	struct model_server *a = f->m->server[0];
	char text[96];

	writers_go(&t->w);
	writers_check(&t->w, &t->what);
	if (a->written % 5 != 0 || a->fault != MODEL_UP || a->read_only)
		return;
	snprintf(text, sizeof text, "drop view if exists `_pseudo_gtid_`."
	    "`_asc:%08llx:1:%016llx`", (unsigned long long)f->now.us / 1000000,
	    (unsigned long long)f->now.us);
	model_write_marker(a, text);
}

static void
die(struct model_server *s, enum model_fault how)
{
	s->fault = how;
	s->connected = false;
}

/*
 * As those do that wait for who leads.  What the old primary does after a restart
 * is seen to later, whenever that is.
 */
static void
restart(struct field *f, struct model_server *s)
{
	s->starts_read_only = true;
	if (s != f->m->server[0])
		model_restart(s, f->now);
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

	if (n != (t->died ? 1 + t->at % 5 : t->at) || t->hit)
		return FIELD_GO_ON;
	t->hit = t->fault != KILL_US_TWICE || t->died;
	if (t->fault == KILL_US_TWICE)
		t->died = f->killed = true;
	if (t->fault == KILL_AFTER)
		die(s, MODEL_REFUSES);
	if (t->fault == KILL_US_AFTER)
		f->killed = true;
	if (t->fault == RESTART)
		restart(f, s);
	return t->fault == LOSE_ANSWER ? FIELD_LOSE_ANSWER : FIELD_GO_ON;
}

/* Everybody but the old primary is well again; who was replaced is fenced. */
static void
heal(const struct trial *t, struct field *f)
{
	model_mend(f->m);
	for (uint32_t i = 0; i < f->m->n; i++) {
		struct model_server *s = f->m->server[i];

		s->change_denied = 0;
		if (i == 0 && t->death != MODEL_UP)
			continue;
		if (s->fault == MODEL_REFUSES)
			model_restart(s, f->now);
		s->fault = MODEL_UP;
		if (t->replaced[i])
			s->read_only = s->super_read_only = true;
	}
	field_pass(f, DUR_MS(500));
}

static struct model_server *
writable(const struct field *f)
{
	for (uint32_t i = 0; i < f->m->n; i++)
		if (f->m->server[i]->fault == MODEL_UP &&
		    !f->m->server[i]->read_only)
			return f->m->server[i];
	return NULL;
}

static void
tell(struct trial *t, const struct field *f, enum err_code code)
{
	buf_printf(&t->story, "%s: %s\n%s", t->op, code == ERR_NONE ? "done" :
	    f->err.text, buf_text(&f->words));
	for (size_t i = 0; i < f->plan.losts; i++)
		buf_printf(&t->story, "lost: %s: %s\n",
		    f->plan.lost[i].key.host, f->plan.lost[i].why);
}

/* Who is dead and has most replicas: the new primary may die as well. */
static struct model_server *
dead_primary(const struct field *f)
{
	struct model_server *dead = f->m->server[0];
	unsigned most = 0;

	for (uint32_t i = 0; i < f->m->n; i++) {
		unsigned n = 0;

		for (uint32_t k = 0; k < f->m->n; k++)
			n += model_source(f->m, f->m->server[k]) ==
			    f->m->server[i];
		if (f->m->server[i]->fault != MODEL_UP && n > most) {
			dead = f->m->server[i];
			most = n;
		}
	}
	return dead;
}

/* A process that dies is followed by another. */
static enum err_code
end_it(struct trial *t, struct field *f, enum err_code code)
{
	tell(t, f, code);
	while (f->killed && f->kept.len > 0) {
		field_pass(f, DUR_S(1));
		field_look_all(f);
		code = field_recover(f);
		tell(t, f, code);
	}
	return code;
}

/* Once: it is done, or all is as before. */
static enum err_code
take_over(struct trial *t, struct field *f)
{
	struct plan_request r = { .op = t->op, .server = { "a", 3306 },
		.target = { "b", 3306 }, .starts_former = true, .pattern = "",
		.text = "", .user = "", .password = "", .at = { .file = "" } };
	struct check c;
	enum err_code code;

	field_look_all(f);
	check_remember(&c, f);
	code = field_do_request(f, &r);
	if (f->statements > t->reached)
		t->reached = f->statements;
	code = end_it(t, f, code);
	t->replaced[0] = f->run != NULL && run_is_promoted(f->run);
	if (writable(f) == f->m->server[0]) {
		check_as_before(&c, f, t->op, &t->what);
		if (code == ERR_NONE)
			buf_str(&t->what, "done, and a is the primary\n");
	}
	heal(t, f);
	return code;
}

/* As the daemon does: another process ends it, and a failure is not final. */
static enum err_code
carry_out(struct trial *t, struct field *f)
{
	enum err_code code = ERR_INVALID;
	bool force = false;

	for (int i = 0; i < 2 * TRIES && code != ERR_NONE; i++) {
		struct model_server *now = writable(f);

		if (now != NULL && now != f->m->server[0])
			return ERR_NONE;
		field_look_all(f);
		now = dead_primary(f);
		/* Only an operator can accept that; the rows are still checked. */
		force |= strstr(f->err.text, "its relay log, so") != NULL;
		code = field_do_request(f, &(struct plan_request){ .op = t->op,
		    .server = { now->address[0].host, 3306 }, .target = KEY_NONE,
		    .pattern = "", .text = "", .user = "", .password = "",
		    .at = { .file = "" }, 
		    .waivers = force ? promotion_waivers(PROMOTION_FAILOVER, 0) : 0 });
		t->replaced[now->origin] = t->death != MODEL_UP &&
		    f->run != NULL && run_is_promoted(f->run);
		if (i == 0 && f->statements > t->reached)
			t->reached = f->statements;
		code = end_it(t, f, code);
		/* Who may know more must come back first. */
		if (i + 1 == TRIES)
			heal(t, f);
		if (writable(f) == NULL && code == ERR_NONE)
			code = ERR_UNREACHABLE; /* dead behind the last step */
	}
	heal(t, f);
	return code;
}

static void
check_followers(struct trial *t, const struct field *f,
    const struct model_server *primary)
{
	for (uint32_t i = 1; i < f->m->n; i++) {
		const struct model_server *s = f->m->server[i], *up = s;
		bool told = false;

		for (size_t k = 0; k < f->plan.losts; k++)
			told |= strcmp(f->plan.lost[k].key.host,
			    s->address[0].host) == 0;
		for (int hops = 0; up != NULL && up != primary && hops < 5;
		     hops++)
			up = model_source(f->m, up);
		if (up != primary && !told && !t->hit)
			buf_printf(&t->what, "%s follows %s, and nobody says "
			    "why\n", s->address[0].host, s->source.host);
	}
}

static void
check_data(struct trial *t, struct field *f,
    const struct model_server *primary)
{
	model_settle(f->m, f->now);
	for (uint32_t i = 1; i < f->m->n; i++) {
		const struct model_server *s = f->m->server[i];

		if (!s->binlog_server && !model_set_holds(&s->rows,
			&primary->rows))
			buf_printf(&t->what, "%s lacks rows\n",
			    s->address[0].host);
	}
}

static void
check_end(struct trial *t, struct field *f, enum err_code code)
{
	struct model_server *primary = writable(f);

	/* The new one died at once, or the old one before it could be made
	 * writeable again: it is for people to say who may write. */
	if (primary == NULL && t->death == MODEL_UP && (strstr(f->err.text,
		"is now unreachable") != NULL ||
		strstr(buf_text(&t->story), "it may be writable") != NULL ||
		strstr(buf_text(&t->story), "Not rolled back: a:3306") != NULL))
		return;
	if (primary == NULL || (t->death != MODEL_UP &&
		primary == f->m->server[0])) {
		buf_printf(&t->what, "nobody is writeable: %s\n", code !=
		    ERR_NONE ? f->err.text : "and it says it is done");
		return;
	}
	field_pass(f, DUR_S(3));
	check_followers(t, f, primary);
	if (t->kind->shape == PAIR && code == ERR_NONE &&
	    (model_source(f->m, primary) != f->m->server[0] ||
		model_source(f->m, f->m->server[0]) != primary))
		buf_str(&t->what, "they are no pair any more\n");
	if (!t->hit)
		check_data(t, f, primary);
	writers_check_primary(&t->w, primary, &t->what);
	if (f->m->wrongs > 0)
		buf_printf(&t->what, "%u times: %s\n", f->m->wrongs,
		    f->m->wrong);
}

static void
try(struct trial *t)
{
	struct field *f = build(t);
	enum err_code code;

	t->hit = t->died = false;
	memset(t->replaced, 0, sizeof t->replaced);
	buf_reset(&t->story);
	f->arg = t;
	f->tick = write_some;
	for (int i = 0; i < 40; i++)
		field_pass(f, DUR_MS(50));
	field_look_all(f);
	if (t->kind->shape == LAGS) {
		model_cut(f->m, f->m->server[2], f->m->server[0], false);
		for (int i = 0; i < 10; i++)
			field_pass(f, DUR_MS(50));
	}
	if (t->death != MODEL_UP)
		die(f->m->server[0], t->death);
	f->policy.credentials_query = "select replication user";
	for (uint32_t i = 0; i < f->m->n; i++)
		model_set_query(f->m->server[i], f->policy.credentials_query,
		    "repl", 0);
	field_pass(f, DUR_MS(100));
	f->before = before;
	f->after = after;
	code = t->death != MODEL_UP ? carry_out(t, f) : take_over(t, f);
	check_end(t, f, code);
	writers_fini(&t->w);
	field_free(f);
}

/* All statements of one operation, with one fault: how many trials. */
static unsigned
every_statement(struct trial *t, unsigned *wrong)
{
	unsigned n = 0;

	t->at = 0;
	do {
		t->at++;
		buf_reset(&t->what);
		try(t);
		n++;
		if (t->what.len > 0 && ++*wrong < 3)
			diag("statement %u, %s:\n%s%s", t->at,
			    fault_name[t->fault], buf_text(&t->story),
			    buf_text(&t->what));
		else if (verbose)
			diag("statement %u, %s:\n%s", t->at,
			    fault_name[t->fault], buf_text(&t->story));
	} while (t->fault != NO_FAULT && t->at < t->reached &&
	    t->at < AT_MAX);
	return n;
}

static const struct kind kinds[] = {
	{ "8.4.3", true, false, "MySQL by GTID", PLAIN },
	{ "8.4.3", true, true, "MySQL by GTID, semi-sync", PLAIN },
	{ "10.11.6-MariaDB", true, false, "MariaDB by GTID", PLAIN },
	{ "10.11.6-MariaDB", true, true, "MariaDB by GTID, semi-sync", PLAIN },
	{ "5.7.44", false, false, "MySQL by file", PLAIN },
	{ "10.6.5-MariaDB", false, false, "MariaDB by file", PLAIN },
	{ "5.7.44", false, false, "MySQL below binlog servers", RELAYED },
	{ "5.7.44", false, false, "MySQL below binlog servers, one lags", LAGS },
	{ "10.6.5-MariaDB", false, false, "MariaDB below binlog servers",
	    RELAYED },
	{ "8.4.3", true, true, "MySQL, co-primaries, semi-sync", PAIR },
	{ "10.11.6-MariaDB", true, false, "MariaDB, co-primaries", PAIR },
	{ "5.7.44", false, false, "MySQL by file, co-primaries", PAIR },
};

static const struct {
	const char *op;
	enum model_fault death;
	const char *what;
} deaths[] = {
	{ "failover-primary", MODEL_REFUSES, "its process is gone" },
	{ "failover-primary", MODEL_SILENT, "its host is gone" },
	{ "graceful-takeover", MODEL_UP, "it is well" },
};

int
main(int argc, char **argv)
{
	const char *only = "";

	verbose = argc > 1 && strcmp(argv[1], "--verbose") == 0;
	if (argc > 1 + verbose)
		only = argv[1 + verbose];
	for (size_t k = 0; k < MEM_COUNT(kinds); k++)
		for (size_t d = 0; d < MEM_COUNT(deaths); d++) {
			struct trial t = { .kind = &kinds[k],
				.op = deaths[d].op, .death = deaths[d].death };
			unsigned n = 0, wrong = 0;

			/* Who is to take over must be below the primary; the
			 * death of a co-primary is another operation. */
			if (strstr(kinds[k].what, only) == NULL ||
			    (t.death == MODEL_UP ? is_relayed(&kinds[k]) :
						   kinds[k].shape == PAIR))
				continue;
			buf_init(&t.what);
			buf_init(&t.story);
			for (t.fault = 0; t.fault < FAULTS; t.fault++)
				if (fault_is_sampled(t.fault))
					n += every_statement(&t, &wrong);
			is_int(wrong, 0, "%s, %s: %u trials", t.kind->what,
			    deaths[d].what, n);
			buf_fini(&t.what);
			buf_fini(&t.story);
		}
	return tap_done();
}
