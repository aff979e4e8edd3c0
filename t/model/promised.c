/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rules of writers.h see what is wrong: a failover by hand keeps them, and
 * breaks one for each thing that it does otherwise.
 */
#include "config.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "model/writers.h"
#include "tap.h"

/* What is done wrong. */
enum slip {
	NOTHING,
	NO_DRAIN,	/* what was received is thrown away */
	BY_EXECUTED,	/* who applied most is chosen, not who received most */
	NO_FENCE,	/* the old one is not made read-only */
	FENCE_LATE,	/* but after the promotion */
	ACKS_FOR_ALL,	/* semi-sync is switched off while clients wait */
	RECEIVERS_RUN,	/* a receiver that retries is not stopped */
};

struct hand {
	struct model *m;
	struct writers w;
	mono_t now;
	struct buf why;
	enum slip slip;
};

enum { A, B, C, D, SERVERS };

static void
pass(struct hand *h, dur_t d)
{
	h->now = mono_add(h->now, d);
	model_settle(h->m, h->now);
	writers_go(&h->w);
	writers_check(&h->w, &h->why);
}

/* Each statement takes a moment, and clients do not wait for us. */
static void
say(struct hand *h, int server, const char *text)
{
	struct model_session session;
	struct model_result res;
	struct buf out;

	if (h->m->server[server]->deaf)
		return;
	buf_init(&out);
	model_session_init(&session);
	model_query(h->m, h->m->server[server], &session, h->now, text, &out,
	    &res);
	if (res.errnum != 0)
		diag("%s: %s: %s", h->m->server[server]->address[0].host, text,
		    res.error);
	buf_fini(&out);
	pass(h, DUR_MS(1));
}

/* a, and below it b, c and d; b alone is up to date, and behind in applying. */
static void
begin(struct hand *h, enum slip slip, bool semi_sync)
{
	static const char *const host[] = { "a", "b", "c", "d" };
	struct model_server *const *s;

	*h = (struct hand){ .m = model_new(), .now = { 1000000 },
		.slip = slip };
	buf_init(&h->why);
	for (int i = 0; i < SERVERS; i++)
		model_add(h->m, host[i], 3306, "8.0.36");
	s = h->m->server;
	for (int i = A; i < SERVERS; i++) {
		s[i]->semi_sync_plugin = true;
		s[i]->semi_sync_replica = semi_sync && i != A;
		if (i != A)
			model_replicate(s[i], s[A]);
	}
	s[A]->semi_sync_source = semi_sync;
	s[A]->semi_sync_timeout_ms = INT64_MAX / 2000;
	writers_init(&h->w, h->m);
	for (int i = 0; i < 20; i++)
		pass(h, DUR_MS(10));
	model_cut(h->m, s[C], s[A], true);
	model_cut(h->m, s[D], s[A], true);
	s[B]->lag_s = 3600;
	for (int i = 0; i < 20; i++)
		pass(h, DUR_MS(10));
}

static void
fence(struct hand *h)
{
	if (h->slip == ACKS_FOR_ALL)
		say(h, A, "SET GLOBAL rpl_semi_sync_source_enabled = 0");
	/* While a commit waits this does, too, and keeps others out. */
	say(h, A, "SET GLOBAL super_read_only = 1");
	if (h->m->server[A]->waits_since.us != 0) {
		char text[64];

		snprintf(text, sizeof text, "KILL %llu",
		    (unsigned long long)h->m->server[A]->waiter);
		say(h, A, text);
		say(h, A, "SET GLOBAL rpl_semi_sync_source_enabled = 0");
		say(h, A, "SET GLOBAL super_read_only = 1");
	}
}

static void
promote(struct hand *h, int s)
{
	if (h->slip != NO_DRAIN)
		h->m->server[s]->lag_s = 0;
	pass(h, DUR_MS(100));
	say(h, s, "STOP REPLICA");
	say(h, s, "RESET REPLICA ALL");
	say(h, s, "SET GLOBAL read_only = 0");
}

static void
fail_over(struct hand *h)
{
	int chosen = h->slip == BY_EXECUTED ? C : B;

	if (h->slip != NO_FENCE && h->slip != FENCE_LATE)
		fence(h);
	for (int i = B; i < SERVERS; i++)
		if (i != D || h->slip != RECEIVERS_RUN)
			say(h, i, "STOP REPLICA IO_THREAD");
	promote(h, chosen);
	if (h->slip == FENCE_LATE)
		fence(h);
	model_mend(h->m);
	for (int i = 0; i < 10; i++)
		pass(h, DUR_MS(10));
	writers_check_primary(&h->w, h->m->server[chosen], &h->why);
}

static const struct {
	const char *what;
	enum slip slip;
	bool semi_sync;
	bool last_waits; /* a client waits when it begins */
	const char *rule; /* "": none is broken */
} row[] = {
	{ "a failover as it should be", NOTHING, true, false, "" },
	{ "the same without semi-sync", NOTHING, false, false, "" },
	{ "the same while a client waits", NOTHING, true, true, "" },
	{ "nothing is applied before the promotion", NO_DRAIN, true, false,
	    "S2" },
	{ "who applied most is chosen", BY_EXECUTED, true, false, "S2" },
	{ "the old one stays writable", NO_FENCE, false, false, "S1" },
	{ "it is fenced after the promotion", FENCE_LATE, false, false, "S1" },
	{ "clients who wait are told that all is well", ACKS_FOR_ALL, true,
	    true, "S2" },
	{ "a receiver goes on when the network heals", RECEIVERS_RUN, true,
	    true, "S2" },
};

static void
test(size_t i)
{
	struct hand h;

	begin(&h, row[i].slip, row[i].semi_sync);
	h.m->server[A]->deaf = row[i].slip == RECEIVERS_RUN;
	if (row[i].last_waits) {
		model_cut(h.m, h.m->server[B], h.m->server[A], true);
		pass(&h, DUR_MS(1));
		pass(&h, DUR_MS(1));
	}
	ok(h.why.len == 0, "%s: all is well before", row[i].what);
	fail_over(&h);
	if (row[i].rule[0] == '\0')
		is_str(buf_text(&h.why), "", "and behind it");
	else
		ok(strstr(buf_text(&h.why), row[i].rule) != NULL,
		    "that breaks %s: %.*s", row[i].rule,
		    (int)strcspn(buf_text(&h.why), "\n"), buf_text(&h.why));
	ok(model_set_count(&h.w.acked) > 20, "rows were written");
	buf_fini(&h.why);
	writers_fini(&h.w);
	model_free(h.m);
}

int
main(void)
{
	for (size_t i = 0; i < MEM_COUNT(row); i++)
		test(i);
	return tap_done();
}
