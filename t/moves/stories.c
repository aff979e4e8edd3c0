/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What people use moves for: a source is dead, a target is away, replicas differ
 * in how far they are.  The tree and its rows afterwards.
 */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "moves/check.h"
#include "tap.h"

enum { A, B, C, D, E, SERVERS };

struct story {
	const char *what;
	const char *version;
	bool gtid;
	void (*prepare)(struct field *f);
	const char *op, *server, *target;
	enum err_code code;
	/* whom b, c, d and e replicate from afterwards */
	const char *source[SERVERS];
	/* Before a statement, n from 1. */
	void (*meanwhile)(struct field *f, unsigned n, struct model_server *s);
	int seconds; /* that it may take; 0: it does not matter */
	bool relayed; /* b and c are binlog servers */
};

static void
write_some(struct field *f)
{
	model_client_write(f->m->server[A], 1);
}

static void
pass(struct field *f, int ms)
{
	for (int i = 0; i < ms / 50; i++)
		field_pass(f, DUR_MS(50));
}

/* ---- how things are ---- */

static void
all_is_well(struct field *f)
{
	pass(f, 500);
}

static void
die(struct model_server *s)
{
	s->fault = MODEL_REFUSES;
	s->connected = false;
}

/* d is behind, c has received what it did not apply, and the primary dies. */
static void
primary_dies(struct field *f)
{
	f->m->server[D]->io_wanted = f->m->server[D]->connected = false;
	f->m->server[C]->sql_wanted = false;
	pass(f, 500);
	f->m->server[C]->sql_wanted = true;
	f->m->server[D]->io_wanted = true;
	f->tick = NULL;
	die(f->m->server[A]);
	pass(f, 20000);
}

/* Likewise, and the disk of c stands still: it does not get to stopping. */
static void
one_is_stalled(struct field *f)
{
	f->policy.bulk_wait = DUR_S(3);
	f->tick = NULL;
	pass(f, 500);
	die(f->m->server[A]);
	pass(f, 2000);
	f->m->server[C]->stalled = true;
}

static void
target_dies(struct field *f)
{
	pass(f, 500);
	die(f->m->server[C]);
	pass(f, 500);
}

/* It was given nothing since its source was changed. */
static void
idle_since(struct field *f)
{
	f->tick = NULL;
	pass(f, 500);
	field_look_all(f);
	if (field_do(f, "relocate", "d", "b") != ERR_NONE)
		diag("relocate d b: %s", f->err.text);
	pass(f, 500);
}

static void
one_lags(struct field *f)
{
	f->m->server[B]->lag_s = 3;
	pass(f, 4000);
}

static void
one_is_stopped(struct field *f)
{
	f->m->server[B]->sql_wanted = false;
	pass(f, 1000);
}

/* e lacks what its source has, and does not know it yet. */
static void
one_is_cut(struct field *f)
{
	pass(f, 500);
	model_cut(f->m, f->m->server[E], f->m->server[B], true);
	pass(f, 500);
}

/* ---- what happens meanwhile ---- */

/* d dies when it is to take b's replicas. */
static void
place_dies(struct field *f, unsigned n, struct model_server *s)
{
	(void)s;
	if (n == 3)
		die(f->m->server[D]);
}

/* Likewise the binlog server c. */
static void
binlog_server_dies(struct field *f, unsigned n, struct model_server *s)
{
	(void)s;
	if (n == 3)
		die(f->m->server[C]);
}

static void
source_dies(struct field *f, unsigned n, struct model_server *s)
{
	if (n > 1 && s == f->m->server[E])
		die(f->m->server[B]);
}

static void
applier_fails(struct field *f, unsigned n, struct model_server *s)
{
	if (n < 2 || s != f->m->server[E])
		return;
	s->sql_errno = 1062;
	s->sql_wanted = false;
}

static void
intermediate_dies(struct field *f)
{
	pass(f, 500);
	field_look_all(f);
	die(f->m->server[B]);
	pass(f, 500);
}

/* ---- stories ---- */

#define MYSQL "8.4.3"
#define MARIADB "10.11.6-MariaDB"
static const struct story stories[] = {
	{ "a dead primary's replicas gather, GTID", MYSQL, true, primary_dies,
	    "regroup-replicas", "a", NULL, ERR_NONE,
	    .source = { NULL, "a", "b", "b", "b" } },
	{ "a dead primary's replicas gather, MariaDB", MARIADB, true,
	    primary_dies, "regroup-replicas", "a", NULL, ERR_NONE,
	    .source = { NULL, "a", "b", "b", "b" } },
	{ "nobody waits for one that does not stop", MYSQL, true,
	    one_is_stalled, "regroup-replicas", "a", NULL, ERR_NONE,
	    .source = { NULL, "a", "a", "b", "b" }, .seconds = 30 },
	{ "by file: who lacks something stays", MYSQL, false, primary_dies,
	    "regroup-replicas", "a", NULL, ERR_NONE,
	    .source = { NULL, "a", "b", "a", "b" } },
	{ "a replica waits for a source that is away", MYSQL, true, target_dies,
	    "repoint", "d", "c", ERR_NONE, .source = { NULL, "a", "a", "c", "b" } },
	{ "likewise on MariaDB", MARIADB, true, target_dies, "repoint", "d",
	    "c", ERR_NONE, .source = { NULL, "a", "a", "c", "b" } },
	{ "nobody is relocated below one that is away", MYSQL, true,
	    target_dies, "relocate", "d", "c", ERR_UNREACHABLE,
	    .source = { NULL, "a", "a", "a", "b" } },
	{ "an idle replica takes its source's place", MYSQL, true, idle_since,
	    "take-master", "d", NULL, ERR_NONE, .source = { NULL, "d", "a", "a", "b" } },
	{ "likewise on MariaDB", MARIADB, true, idle_since, "take-master", "d",
	    NULL, ERR_NONE, .source = { NULL, "d", "a", "a", "b" } },
	{ "by file", MYSQL, false, idle_since, "take-master", "d", NULL,
	    ERR_NONE, .source = { NULL, "d", "a", "a", "b" } },
	{ "who is ahead waits for its source to come up", MARIADB, true,
	    one_lags, "relocate", "c", "b", ERR_NONE,
	    .source = { NULL, "a", "b", "a", "b" } },
	{ "by file both come to the same place", MYSQL, false, one_lags,
	    "take-siblings", "b", NULL, ERR_NONE,
	    .source = { NULL, "a", "b", "b", "b" } },
	{ "one level up, all by file", MARIADB, false, all_is_well,
	    "relocate-replicas", "b", "a", ERR_NONE,
	    .source = { NULL, "a", "a", "a", "a" } },
	{ "MariaDB: nobody waits for one that stands", MARIADB, true,
	    one_is_stopped, "relocate", "c", "b", ERR_UNSUPPORTED,
	    .source = { NULL, "a", "a", "a", "b" } },
	{ "an intermediate's replica goes to a sibling", MYSQL, true,
	    intermediate_dies, "failover-intermediate", "b", NULL, ERR_NONE,
	    .source = { NULL, "a", "a", "a", "d" } },
	{ "and to the next when that one dies", MYSQL, true,
	    intermediate_dies, "failover-intermediate", "b", NULL, ERR_NONE,
	    .source = { NULL, "a", "a", "a", "c" }, .meanwhile = place_dies },
	{ "likewise on MariaDB", MARIADB, true, intermediate_dies,
	    "failover-intermediate", "b", NULL, ERR_NONE,
	    .source = { NULL, "a", "a", "a", "c" }, .meanwhile = place_dies },
	{ "by file nobody can tell where it would go on", MYSQL, false,
	    intermediate_dies, "failover-intermediate", "b", NULL, ERR_INVALID,
	    .source = { NULL, "a", "a", "a", "b" } },
	{ "MySQL: below one that stands", MYSQL, true, one_is_stopped,
	    "relocate", "c", "b", ERR_NONE, .source = { NULL, "a", "b", "a", "b" } },
	{ "a binlog server's replica goes on at the same place", "5.7.44",
	    false, intermediate_dies, "failover-intermediate", "b", NULL,
	    ERR_NONE, .source = { NULL, "a", "a", "a", "c" },
	    .relayed = true },
	{ "likewise when the other one dies, too", "10.6.5-MariaDB", false,
	    intermediate_dies, "failover-intermediate", "b", NULL, ERR_NONE,
	    .source = { NULL, "a", "a", "a", "a" }, .meanwhile = binlog_server_dies,
	    .relayed = true },
	{ "a binlog server goes below another one", "5.7.44", false,
	    all_is_well, "relocate", "c", "b", ERR_NONE,
	    .source = { NULL, "a", "b", "a", "b" }, .relayed = true },
	/* What is waited for cannot come any more. */
	{ "a source dies whose place is being taken, MySQL", MYSQL, true,
	    one_is_cut, "take-master", "e", NULL, ERR_UNREACHABLE,
	    .source = { NULL, "a", "a", "a", "b" }, .meanwhile = source_dies,
	    .seconds = 25 },
	{ "likewise on MariaDB", MARIADB, true, one_is_cut, "take-master", "e",
	    NULL, ERR_UNREACHABLE, .source = { NULL, "a", "a", "a", "b" },
	    .meanwhile = source_dies, .seconds = 25 },
	{ "an applier fails before it is there, MySQL", MYSQL, true,
	    one_is_cut, "take-master", "e", NULL, ERR_SERVER,
	    .source = { NULL, "a", "a", "a", "b" },
	    .meanwhile = applier_fails, .seconds = 10 },
	{ "likewise on MariaDB", MARIADB, true, one_is_cut, "take-master", "e",
	    NULL, ERR_SERVER, .source = { NULL, "a", "a", "a", "b" },
	    .meanwhile = applier_fails, .seconds = 10 },
};

/* b, c and d are below a, and e below b. */
static struct field *
build(const struct story *s)
{
	static const char *const host[] = { "a", "b", "c", "d", "e" };
	struct field *f = field_new(1);

	for (int i = 0; i < SERVERS; i++) {
		struct model_server *m = model_add(f->m, host[i], 3306,
		    s->relayed && (i == B || i == C) ? "2.4.19-maxscale" :
						       s->version);

		strcpy(m->report_host, host[i]);
		m->gtid = m->gtid_strict = s->gtid;
		if (i > 0)
			model_replicate(m, f->m->server[i == E ? B : A]);
	}
	/* What goes by file goes by places only. */
	f->policy.pseudo_gtid = false;
	f->policy.markers = NULL;
	f->tick = write_some;
	pass(f, 1000);
	field_look_all(f);
	return f;
}

static void
heal(struct field *f)
{
	for (uint32_t i = 0; i < f->m->n; i++) {
		struct model_server *s = f->m->server[i];

		if (s->fault == MODEL_REFUSES)
			model_restart(s, f->now);
		s->fault = MODEL_UP;
		s->stalled = false;
		s->lag_s = 0;
		s->sql_errno = 0;
		if (i > 0)
			s->io_wanted = s->sql_wanted = true;
	}
	f->tick = NULL;
	model_mend(f->m);
	pass(f, 20000);
}

static void
tell(const struct story *s)
{
	bool told[FIELD_SERVERS_MAX] = { false };
	struct field *f = build(s);
	struct check c;
	struct buf why;
	enum err_code code;
	mono_t began;

	buf_init(&why);
	s->prepare(f);
	field_look_all(f);
	check_remember(&c, f);
	f->before = s->meanwhile;
	began = f->now;
	code = field_do(f, s->op, s->server, s->target);
	f->before = NULL;
	if (!is_int(code, s->code, "%s", s->what))
		diag("%s\n%s", f->err.text, buf_text(&f->words));
	if (s->seconds > 0)
		ok(mono_sub(f->now, began).us < DUR_S(s->seconds).us,
		    "in %lld s", (long long)mono_sub(f->now, began).us /
		    1000000);
	for (int i = B; i < SERVERS; i++)
		if (strcmp(f->m->server[i]->source.host, s->source[i]) != 0)
			buf_printf(&why, "%s is below %s\n",
			    f->m->server[i]->hostname,
			    f->m->server[i]->source.host);
	check_always(&c, f, &why);
	check_threads(&c, f, s->op, &why);
	heal(f);
	check_rows(f, f->m->server[A], told, &why);
	if (!is_str(buf_text(&why), "", "and all have every row"))
		diag("%s", buf_text(&f->words));
	buf_fini(&why);
	field_free(f);
}

int
main(void)
{
	for (size_t i = 0; i < MEM_COUNT(stories); i++)
		tell(&stories[i]);
	return tap_done();
}
