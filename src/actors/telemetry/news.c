/* SPDX-License-Identifier: Apache-2.0 */
/*
 * See news.h.  Asleep while nobody watches: what changed meanwhile is told by
 * the first look afterwards.
 *
 * Servers' positions and times move all the time and are no news.
 */
#include "config.h"

#include "actors/telemetry/news.h"

#include <stdio.h>
#include <string.h>
#include <uthash.h>

#include "actors/classes.h"
#include "actors/discovery/cluster_watch.h"
#include "actors/consensus/consensus.h"
#include "actors/state/control.h"
#include "base/digest.h"
#include "base/mem.h"

#define LOOK_EVERY DUR_MS(250)

/* A cluster as it was when it was looked at last. */
struct known {
	UT_hash_handle hh;
	const struct cluster_snap *snap; /* NULL: not kept while asleep */
	uint64_t version;
	bool there;
	char name[];
};

struct news {
	struct known *clusters;
	const struct control_shared *control; /* NULL: likewise */
	uint64_t cluster_version, control_version, move_version;
	uint64_t raft; /* a digest; 0: it is off */
	mono_t until; /* somebody watches */
	bool awake;
	bool changed; /* since it was published */
	uint64_t forgotten, latest;
	size_t n;
	struct news_row row[NEWS_MAX];
};

static void
init(void *self, struct ctx *ctx, const void *arg)
{
	struct news *ns = self;

	(void)arg;
	ns->latest = ns->forgotten = (uint64_t)act_wall(ctx).us;
}

/* ---- what is told ---- */

static void
drop_row(struct news *ns, size_t i)
{
	memmove(&ns->row[i], &ns->row[i + 1],
	    (ns->n - i - 1) * sizeof ns->row[0]);
	ns->n--;
}

static void
tell(struct news *ns, enum news_kind kind, const char *name)
{
	struct news_row *row;

	for (size_t i = 0; i < ns->n; i++)
		if (ns->row[i].kind == kind &&
		    strcmp(ns->row[i].name, name) == 0) {
			drop_row(ns, i);
			break;
		}
	if (ns->n == NEWS_MAX) {
		ns->forgotten = ns->row[0].number;
		drop_row(ns, 0);
	}
	row = &ns->row[ns->n++];
	row->number = ++ns->latest;
	row->kind = kind;
	snprintf(row->name, sizeof row->name, "%s", name);
	ns->changed = true;
}

static void
free_snap(struct shared *s)
{
	mem_free(s);
}

static void
publish(struct news *ns, struct ctx *ctx)
{
	const size_t size = ns->n * sizeof ns->row[0];
	struct news_snap *snap = mem_alloc(sizeof *snap + size);

	shared_init(&snap->shared, free_snap);
	snap->forgotten = ns->forgotten;
	snap->latest = ns->latest;
	snap->n = ns->n;
	memcpy(snap->row, ns->row, size);
	board_put(ctx, BOARD_NEWS, "news", snap);
	ns->changed = false;
}

/* ---- clusters ---- */

static bool
same_analysis(const struct cluster_analysis *a,
    const struct cluster_analysis *b)
{
	if (a == b)
		return true;
	if (a == NULL || b == NULL || a->all.n != b->all.n)
		return false;
	for (size_t i = 0; i < a->all.n; i++)
		if (a->all.at[i].code != b->all.at[i].code ||
		    a->all.at[i].structure != b->all.at[i].structure ||
		    a->verdict[i].confirmed != b->verdict[i].confirmed)
			return false;
	return true;
}

static struct known *
known_of(struct news *ns, const char *name)
{
	struct known *k;
	size_t len = strlen(name);

	HASH_FIND_STR(ns->clusters, name, k);
	if (k == NULL) {
		k = mem_zalloc(sizeof *k + len + 1);
		memcpy(k->name, name, len);
		HASH_ADD_STR(ns->clusters, name, k);
	}
	return k;
}

static void
look_at_cluster(void *arg, const char *name, void *s)
{
	struct news *ns = arg;
	const struct cluster_snap *snap = s, *was;
	struct known *k = known_of(ns, name);

	k->there = true;
	was = k->snap;
	if (was == snap)
		return;
	if (was == NULL ? k->version != snap->version :
			  was->digest != snap->digest)
		tell(ns, NEWS_CLUSTER, name);
	if (was == NULL ? k->version != snap->version :
			  !same_analysis(was->analysis, snap->analysis))
		tell(ns, NEWS_ANALYSIS, name);
	k->version = snap->version;
	k->snap = shared_ref(snap);
	shared_unref(was);
}

static void
forget(struct news *ns, struct known *k)
{
	HASH_DEL(ns->clusters, k);
	shared_unref(k->snap);
	mem_free(k);
}

static void
look_at_clusters(struct news *ns, struct ctx *ctx)
{
	uint64_t version = board_version(ctx, BOARD_CLUSTER);
	struct known *k, *next;

	if (version == ns->cluster_version)
		return;
	ns->cluster_version = version;
	HASH_ITER(hh, ns->clusters, k, next)
		k->there = false;
	board_each(ctx, BOARD_CLUSTER, look_at_cluster, ns);
	HASH_ITER(hh, ns->clusters, k, next)
		if (!k->there) {
			tell(ns, NEWS_CLUSTER, k->name);
			forget(ns, k);
		}
}

/* ---- the rest ---- */

struct diff {
	struct news *ns;
	const struct control *is;
	bool others;
};

static void
on_row(void *arg, enum control_table table, const void *was, const void *is)
{
	struct diff *d = arg;
	const void *row = is != NULL ? is : was;
	const struct control_recovery *r = NULL;

	if (table == CONTROL_recovery)
		r = row;
	else if (table == CONTROL_recovery_step)
		r = control_recovery(d->is,
		    ((const struct control_recovery_step *)row)->recovery);
	else
		d->others = true;
	if (r != NULL)
		tell(d->ns, NEWS_RECOVERY, r->uid);
}

static void
look_at_control(struct news *ns, struct ctx *ctx)
{
	uint64_t version = board_version(ctx, BOARD_CONTROL);
	const struct control_shared *was = ns->control, *is;
	struct diff d = { .ns = ns };

	if (version == ns->control_version)
		return;
	ns->control_version = version;
	is = control_shared_ref(ctx);
	if (is == NULL)
		return;
	d.is = is->control;
	if (was != NULL)
		control_diff(was->control, is->control, on_row, &d);
	else
		tell(ns, NEWS_RECOVERY, "");
	if (was == NULL || d.others)
		tell(ns, NEWS_CONTROL, "");
	ns->control = is;
	shared_unref(was);
}

static void
look_at_moves(struct news *ns, struct ctx *ctx)
{
	uint64_t version = board_version(ctx, BOARD_MOVE);

	if (version != ns->move_version)
		tell(ns, NEWS_OPERATION, "");
	ns->move_version = version;
}

/* Terms and places in the log go on all the time. */
static uint64_t
raft_digest(const struct raft_shared *r)
{
	uint64_t d = digest_bytes(DIGEST_START, r->state, strlen(r->state));

	d = digest_bytes(d, r->leader, strlen(r->leader));
	d = digest_bytes(d, &r->healthy, sizeof r->healthy);
	d = digest_str(d, r->problem);
	for (unsigned i = 0; i < r->n; i++) {
		const struct raft_shown *m = &r->member[i];

		d = digest_bytes(d, m->address, strlen(m->address));
		d = digest_bytes(d, &m->answers, sizeof m->answers);
	}
	return d;
}

static void
look_at_raft(struct news *ns, struct ctx *ctx)
{
	const struct raft_shared *r = raft_shared_ref(ctx);
	uint64_t digest = r != NULL ? raft_digest(r) : 0;

	if (digest != ns->raft)
		tell(ns, NEWS_RAFT, "");
	ns->raft = digest;
	shared_unref(r);
}

static void
sleep_now(struct news *ns)
{
	struct known *k, *next;

	HASH_ITER(hh, ns->clusters, k, next) {
		shared_unref(k->snap);
		k->snap = NULL;
	}
	shared_unref(ns->control);
	ns->control = NULL;
	ns->awake = false;
}

static void
look(struct news *ns, struct ctx *ctx)
{
	look_at_clusters(ns, ctx);
	look_at_control(ns, ctx);
	look_at_moves(ns, ctx);
	look_at_raft(ns, ctx);
	if (ns->changed)
		publish(ns, ctx);
}

static void
on_news_look(struct news *ns, struct ctx *ctx)
{
	look(ns, ctx);
	if (act_now(ctx).us < ns->until.us)
		act_after(ctx, LOOK_EVERY, news_look);
	else
		sleep_now(ns);
}

static void
on_news_watch(struct news *ns, struct ctx *ctx)
{
	ns->until = mono_add(act_now(ctx), DUR_S(NEWS_WATCH_S));
	if (ns->awake)
		return;
	ns->awake = true;
	ns->changed = true; /* those who wait want to know from where on */
	on_news_look(ns, ctx);
}

static void
handle(void *self, struct ctx *ctx, struct msg *m)
{
	switch (m->type) {
	case MSG_news_watch: on_news_watch(self, ctx); break;
	case MSG_news_look: on_news_look(self, ctx); break;
	default: act_unexpected(ctx, m);
	}
}

static void
fini(void *self, struct ctx *ctx)
{
	struct news *ns = self;
	struct known *k, *next;

	(void)ctx;
	HASH_ITER(hh, ns->clusters, k, next)
		forget(ns, k);
	shared_unref(ns->control);
}

const struct actor_class news_class = {
	.name = "news",
	.size = sizeof(struct news),
	.init = init,
	.handle = handle,
	.fini = fini,
};
