/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What KV stores are to be told: who was promoted, at once, and what the
 * servers show otherwise, each minute.  A wish has its address looked up, and
 * becomes a command to the control actor; what comes of that is kv.c's.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "actors/classes.h"
#include "actors/consensus/consensus.h"
#include "actors/failure.h"
#include "actors/kv/kv_state.h"
#include "base/mem.h"
#include "config/conf.h"

enum {
	WISHES_MAX = 200,    /* under way */
	ADDRESS_LOOKS = 60, /* looks after which an address is looked up anew */
};

/* Clients do not wait for a name server that is down. */
#define LOOKUP_LIMIT DUR_S(1)
#define ORDER_LIMIT DUR_S(20)

/* ---- one wish ---- */

static void
wait_for(struct kv *kv, struct kv_wish *w, uint32_t serial)
{
	w->serial = serial;
	HASH_ADD(hh, kv->wishes, serial, sizeof w->serial, w);
}

static void
begin(struct kv *kv, struct ctx *ctx, const char *alias, struct key primary,
    struct key instead, bool again)
{
	const struct app *app = app_of(ctx);
	struct kv_wish *w = mem_zalloc(sizeof *w);

	snprintf(w->alias, sizeof w->alias, "%s", alias);
	snprintf(w->host, sizeof w->host, "%s", primary.host);
	snprintf(w->old_host, sizeof w->old_host, "%s", instead.host);
	w->port = primary.port;
	w->old_port = instead.port;
	w->again = again;
	w->until = mono_add(act_now(ctx), LOOKUP_LIMIT);
	wait_for(kv, w, act_request(ctx, app->resolver[0], resolve_run,
	    LOOKUP_LIMIT, .host = w->host));
	act_after(ctx, LOOKUP_LIMIT, kv_tick);
}

/* An address that is not found is what it was, if it is the same server's. */
static void
order(struct kv *kv, struct ctx *ctx, struct kv_wish *w, const char *ipv4,
    const char *ipv6)
{
	const struct control_shared *c = control_shared_ref(ctx);
	const struct control_writer *was = control_writer(c->control, w->alias);
	struct key primary = { w->host, w->port };
	char owner[OWNER_MAX];
	struct buf b = { 0 };

	HASH_DEL(kv->wishes, w);
	w->ordered = true;
	if (ipv4[0] == '\0' && ipv6[0] == '\0' && was != NULL &&
	    key_eq(was->primary, primary)) {
		ipv4 = was->ipv4;
		ipv6 = was->ipv6;
	}
	command_pack(&b, set_writer, .at = act_wall(ctx), .alias = w->alias,
	    .primary = primary, .ipv4 = ipv4, .ipv6 = ipv6,
	    .instead = { w->old_host, w->old_port }, .again = w->again,
	    .owner = acting_owner(ctx, raft_acting(ctx), owner));
	wait_for(kv, w, act_request(ctx, app_of(ctx)->control, control_run,
	    ORDER_LIMIT, .command = { (uint8_t *)b.data, b.len }));
	buf_fini(&b);
	shared_unref(c);
}

static struct kv_wish *
wish_of(const struct kv *kv, const struct msg *m)
{
	struct kv_wish *w;

	HASH_FIND(hh, kv->wishes, &m->serial, sizeof m->serial, w);
	return w;
}

static void
end(struct kv *kv, struct ctx *ctx, struct kv_wish *w, const char *error)
{
	if (error != NULL) {
		snprintf(kv->refused, sizeof kv->refused, "%s: %s", w->alias,
		    error);
		act_log(ctx, LOG_WARNING, "%s:%u is not yet published as the "
		    "primary of %s: %s", w->host, w->port, w->alias, error);
	}
	HASH_DEL(kv->wishes, w);
	mem_free(w);
}

void
kv_on_resolved(struct kv *kv, struct ctx *ctx, const struct msg *m)
{
	const struct msg_resolve_ran *r = as_resolve_ran(m);
	struct kv_wish *w = wish_of(kv, m);
	bool good = r->code == ERR_NONE;

	if (w != NULL)
		order(kv, ctx, w, good ? r->ipv4 : "", good ? r->ipv6 : "");
}

void
kv_on_ordered(struct kv *kv, struct ctx *ctx, const struct msg *m)
{
	const struct msg_control_ran *c = as_control_ran(m);
	struct kv_wish *w = wish_of(kv, m);
	uint64_t number = 0;

	if (w != NULL && c->code == ERR_NONE &&
	    control_result_id(c->result, &number) && number > 0)
		act_send(ctx, app_of(ctx)->audit, audit_add, .type = "kv-writer",
		    .host = w->host, .port = w->port, .cluster = w->alias,
		    .message = "published as the primary in the KV stores");
	if (w != NULL)
		end(kv, ctx, w, c->code != ERR_NONE ? c->error : NULL);
}

void
kv_on_refused(struct kv *kv, struct ctx *ctx, const struct msg *m)
{
	struct kv_wish *w = wish_of(kv, m);

	if (w != NULL && w->ordered)
		end(kv, ctx, w, "too many requests are pending");
	else if (w != NULL)
		order(kv, ctx, w, "", "");
}

void
kv_hurry(struct kv *kv, struct ctx *ctx)
{
	struct kv_wish *w, *next;

	HASH_ITER (hh, kv->wishes, w, next)
		if (!w->ordered && act_now(ctx).us >= w->until.us)
			order(kv, ctx, w, "", "");
}

void
kv_drop_wishes(struct kv *kv)
{
	struct kv_wish *w, *next;

	HASH_ITER (hh, kv->wishes, w, next) {
		HASH_DEL(kv->wishes, w);
		mem_free(w);
	}
}

void
kv_on_promoted(struct kv *kv, struct ctx *ctx, const struct msg_kv_promoted *p)
{
	begin(kv, ctx, p->alias, (struct key){ p->host, p->port },
	    (struct key){ p->old_host, p->old_port }, false);
}

/* ---- what the servers show ---- */

/* A server that clients may write to, or the cluster alone. */
struct head {
	const char *alias;
	const struct cluster_snap *snap;
	const struct member *m; /* NULL: the cluster has none */
};

struct view {
	struct arena arena;
	const struct control_shared *control;
	const struct cluster_snap **snap;
	struct head *head;
	size_t snaps, heads, cap;
};

static void
take_snap(void *arg, const char *name, void *snap)
{
	struct view *v = arg;

	(void)name;
	if (v->snaps == v->cap) {
		v->cap = v->cap * 2 + 64;
		v->snap = mem_resize(v->snap, v->cap, sizeof *v->snap);
	}
	v->snap[v->snaps++] = shared_ref(snap);
}

static void
add_heads(struct view *v, const struct cluster_snap *snap)
{
	const struct control *c = v->control->control;
	const char *alias = failure_alias(c, snap);
	const struct control_writer *was = control_writer(c, alias);
	wall_t since = was != NULL ? was->since : (wall_t){ 0 };

	v->head[v->heads++] = (struct head){ alias, snap, NULL };
	for (size_t i = 0; i < snap->n; i++)
		if (writer_fits(&snap->members[i], c, since))
			v->head[v->heads++] = (struct head){ alias, snap,
				&snap->members[i] };
}

static int
by_alias(const void *a, const void *b)
{
	return strcmp(((const struct head *)a)->alias,
	    ((const struct head *)b)->alias);
}

static void
view_open(struct view *v, struct ctx *ctx)
{
	size_t most = 1;

	*v = (struct view){ .control = control_shared_ref(ctx) };
	arena_init(&v->arena);
	board_each(ctx, BOARD_CLUSTER, take_snap, v);
	for (size_t i = 0; i < v->snaps; i++)
		most += v->snap[i]->n + 1;
	v->head = arena_alloc(&v->arena, most * sizeof *v->head);
	for (size_t i = 0; i < v->snaps; i++)
		add_heads(v, v->snap[i]);
	if (v->heads > 0)
		qsort(v->head, v->heads, sizeof *v->head, by_alias);
}

static void
view_close(struct view *v)
{
	for (size_t i = 0; i < v->snaps; i++)
		shared_unref(v->snap[i]);
	mem_free(v->snap);
	arena_fini(&v->arena);
	shared_unref(v->control);
}

/* All clusters of one name, from at on. */
struct group {
	size_t at, end;
	const char *alias;
	const struct control_writer *was; /* NULL: nothing is published */
	const struct member *now;	  /* NULL: it cannot be told */
};

static bool
next_group(struct view *v, struct group *g)
{
	const struct member **m;
	size_t n = 0;

	g->at = g->end;
	if (g->at == v->heads)
		return false;
	g->alias = v->head[g->at].alias;
	while (g->end < v->heads &&
	    strcmp(v->head[g->end].alias, g->alias) == 0)
		g->end++;
	m = arena_alloc(&v->arena, (g->end - g->at) * sizeof *m);
	for (size_t i = g->at; i < g->end; i++)
		if (v->head[i].m != NULL)
			m[n++] = v->head[i].m;
	g->was = control_writer(v->control->control, g->alias);
	if (writer_is_frozen(g->was, v->control->control))
		n = 0;
	g->now = writer_choose(m, n, g->was != NULL ? g->was->primary :
	    KEY_NONE);
	return true;
}

bool
kv_compare(struct kv *kv, struct ctx *ctx)
{
	struct group g = { 0 };
	struct view v;
	bool full = false;

	view_open(&v, ctx);
	for (unsigned i = kv->looks++; !full && next_group(&v, &g); i++) {
		bool same = g.was != NULL && g.now != NULL &&
		    key_eq(g.was->primary, g.now->in->key);

		if (g.now != NULL && (!same || i % ADDRESS_LOOKS == 0))
			begin(kv, ctx, g.alias, g.now->in->key, KEY_NONE,
			    false);
		full = HASH_COUNT(kv->wishes) >= WISHES_MAX;
	}
	view_close(&v);
	return full;
}

static bool
has_cluster(const struct view *v, const struct group *g, const char *cluster)
{
	bool found = cluster[0] == '\0';

	for (size_t i = g->at; i < g->end; i++)
		found |= strcmp(v->head[i].snap->name, cluster) == 0;
	return found;
}

/* Who was not seen since a promotion is as it is published. */
size_t
kv_write_anew(struct kv *kv, struct ctx *ctx, const char *cluster)
{
	struct group g = { 0 };
	struct view v;
	size_t n = 0;

	view_open(&v, ctx);
	while (next_group(&v, &g)) {
		struct key key = g.now != NULL ? g.now->in->key :
		    g.was != NULL ? g.was->primary : KEY_NONE;

		if (!has_cluster(&v, &g, cluster) || !key_valid(key))
			continue;
		begin(kv, ctx, g.alias, key, KEY_NONE, true);
		n++;
	}
	view_close(&v);
	return n;
}
