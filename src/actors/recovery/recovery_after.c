/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What follows from a promotion: who leads clients is told, the cluster keeps its
 * names, and who was lost is left alone for a while.
 */
#include "config.h"

#include <string.h>

#include "actors/operation/moves.h"
#include "actors/recovery/recoveries.h"
#include "actors/recovery/recovery_state.h"
#include "base/mem.h"
#include "config/conf.h"
#include "control/replaced.h"

/* ---- for whoever routes clients ---- */

static const char *
put(char **at, const char *text)
{
	const char *begin = *at;

	*at = stpcpy(*at, text) + 1;
	return begin;
}

void
recovery_publish(const struct recovery *r, struct ctx *ctx)
{
	struct primary_shown *p = mem_zalloc(sizeof *p + strlen(r->uid) +
	    strlen(r->alias) + strlen(r->chosen.host) + 3);
	char *at = p->text;

	shared_init(&p->shared, (void (*)(struct shared *))mem_free);
	p->since = act_wall(ctx);
	p->port = r->chosen.port;
	p->uid = put(&at, r->uid);
	p->alias = put(&at, r->alias);
	p->host = put(&at, r->chosen.host);
	board_put(ctx, BOARD_PRIMARY, r->cluster, p);
}

/* KV stores, and by them proxies; nobody waits for that. */
void
recovery_route(const struct recovery *r, struct ctx *ctx)
{
	act_send(ctx, app_of(ctx)->kv, kv_promoted, .alias = r->alias,
	    .host = r->chosen.host, .port = r->chosen.port,
	    .old_host = r->failed.host, .old_port = r->failed.port);
}

/* ---- names ---- */

/* Somebody tells the alias anew, under whatever name the cluster has. */
static bool
is_suggested(struct ctx *ctx, const struct recovery *r, const char *name)
{
	const struct config_shared *c = config_ref(ctx);
	const char *derived = config_cluster_alias(c->config, name);
	bool found = derived != NULL && strcmp(derived, r->alias) == 0;
	struct failure f;

	shared_unref(c);
	if (failure_open(&f, ctx, r->chosen))
		for (size_t i = 0; i < f.snap->n; i++)
			found |= f.snap->members[i].in->
			    suggested_cluster_alias[0] != '\0';
	failure_close(&f);
	return found;
}

static void
set_domain(const struct recovery *r, struct ctx *ctx, const char *name)
{
	const struct control_shared *c = control_shared_ref(ctx);
	const char *domain = control_domain(c->control, r->cluster);
	struct buf b = { 0 };

	if (domain != NULL && domain[0] != '\0') {
		command_pack(&b, set_attribute, .at = act_wall(ctx),
		    .host = "*", .name = domain, .value = name);
		recovery_command(ctx, &b);
	}
	shared_unref(c);
}

/*
 * A cluster is named after its primary: alias and domain go along.
 * From: go/logic/topology_recovery.go, 3.2.6, checkAndRecoverDeadMaster().
 */
void
recovery_rename(const struct recovery *r, struct ctx *ctx)
{
	const struct control_shared *c = control_shared_ref(ctx);
	bool overridden = control_alias_override(c->control, r->cluster) !=
	    NULL;
	char name[KEY_TEXT_MAX];
	struct buf b = { 0 };

	shared_unref(c);
	key_text(r->chosen, name);
	set_domain(r, ctx, name);
	if (strcmp(name, r->cluster) == 0)
		return; /* of a pair: it is named after the other one */
	/* They go on as a pair, whose name stays. */
	if (recovery_is_graceful(r) && r->kind == RECOVERY_CO_PRIMARY)
		return;
	command_pack(&b, rename_cluster, .at = act_wall(ctx),
	    .from = r->cluster, .to = name);
	recovery_command(ctx, &b);
	if (overridden || strcmp(r->alias, r->cluster) == 0 ||
	    is_suggested(ctx, r, name))
		return;
	command_pack(&b, set_alias_override, .at = act_wall(ctx),
	    .cluster = name, .alias = r->alias);
	recovery_command(ctx, &b);
}

/* ---- downtime ---- */

/* What was said of it when it had been replaced, or lost, is past. */
static void
untag(const struct recovery *r, struct ctx *ctx, const struct control *c)
{
	static const char *const tags[] = { CONTROL_OLD_PRIMARY,
		CONTROL_LOST_REPLICA };
	struct buf b = { 0 };

	for (size_t i = 0; i < MEM_COUNT(tags); i++) {
		if (control_tag(c, r->chosen, tags[i]) == NULL)
			continue;
		command_pack(&b, untag, .at = act_wall(ctx), .key = r->chosen,
		    .name = tags[i]);
		recovery_command(ctx, &b);
	}
}

/* Who handed over to the failed one, in vain, has waited for that until now. */
static void
lose_predecessor(const struct recovery *r, struct ctx *ctx,
    const struct control *c)
{
	const struct control_recovery *before = control_promoted_in_vain(c,
	    r->failed);
	struct failure f;

	if (before == NULL || key_eq(before->failed, r->chosen) ||
	    control_is_lost(c, before->failed))
		return;
	if (failure_open(&f, ctx, before->failed) &&
	    !instance_is_replica(f.m->in) && !replaced_is_apart(c, f.m))
		failure_lose(ctx, f.key);
	failure_close(&f);
}

/*
 * Only after a promotion, for a failed attempt is to be tried again; but then at
 * once: should the old primary come back, it is fenced because of it.
 */
void
recovery_replaced(const struct recovery *r, struct ctx *ctx)
{
	const struct control_shared *c = control_shared_ref(ctx);
	const char *unseated = control_unseated(c->control, r->failed, r->uid);
	struct buf b = { 0 };
	struct arena a;
	struct key key;

	arena_init(&a);
	if (unseated[0] != '\0' &&
	    key_parse(&key, unseated, 3306, &a, NULL) == ERR_NONE &&
	    !key_eq(key, r->chosen))
		failure_lose(ctx, key);
	arena_fini(&a);
	lose_predecessor(r, ctx, c->control);
	untag(r, ctx, c->control);
	shared_unref(c);

	if (!recovery_is_graceful(r))
		failure_lose(ctx, r->failed);
	command_pack(&b, end_downtime, .at = act_wall(ctx), .key = r->chosen);
	recovery_command(ctx, &b);
}

/* Who handed over may follow, and feed others on. */
static bool
is_fed_on(const struct recovery *r, const struct cluster_snap *snap)
{
	for (size_t i = 0; recovery_is_graceful(r) && i < snap->n; i++)
		if (key_eq(snap->members[i].in->key, r->failed))
			return instance_is_running(snap->members[i].in) &&
			    key_eq(snap->members[i].in->source_key, r->chosen);
	return false;
}

/* Does it, or whoever it replicates from, still replicate from the failed one? */
static bool
is_behind(const struct recovery *r, const struct cluster_snap *snap,
    const struct instance *in)
{
	for (size_t hops = 0; hops < snap->n; hops++) {
		const struct instance *above = NULL;

		if (key_eq(in->key, r->chosen))
			return false;
		if (key_eq(in->source_key, r->failed))
			return !is_fed_on(r, snap);
		for (size_t i = 0; above == NULL && i < snap->n; i++)
			if (key_eq(snap->members[i].in->key, in->source_key))
				above = snap->members[i].in;
		if (above == NULL)
			return false;
		in = above;
	}
	return false;
}

static void
add_lost(const struct recovery *r, struct buf *b, struct key key)
{
	char text[KEY_TEXT_MAX];

	key_text(key, text);
	if (!key_eq(key, r->chosen) && !control_lists(buf_text(b), text))
		buf_printf(b, "%s%s", b->len > 0 ? "," : "", text);
}

/*
 * It had taken somebody's place in vain, whose replicas are below that still.  And
 * that one stands alone, or waits for who is gone.
 */
static void
add_other_half(const struct recovery *r, struct ctx *ctx, struct buf *b)
{
	const struct control_shared *c = control_shared_ref(ctx);
	const struct control_recovery *before =
	    control_promoted_in_vain(c->control, r->failed);
	struct failure f;

	if (before != NULL) {
		if (failure_open(&f, ctx, before->failed) &&
		    !key_eq(f.key, r->chosen) &&
		    !replaced_is_apart(c->control, f.m)) {
			for (size_t i = 0; i < f.snap->n; i++) {
				const struct instance *in = f.snap->members[i].in;

				if (key_eq(in->source_key, before->failed))
					add_lost(r, b, in->key);
			}
			if (!key_eq(f.m->in->source_key, r->chosen))
				add_lost(r, b, f.key);
		}
		failure_close(&f);
	}
	shared_unref(c);
}

/* Its plan detached it, and its process died before that was told. */
static bool
is_detached_from(struct ctx *ctx, struct key key, struct key failed)
{
	struct failure f;
	bool yes = false;

	if (failure_open(&f, ctx, key)) {
		struct key source = f.m->in->source_key;

		yes = key_is_detached(source);
		source.host += strspn(source.host, "/");
		yes = yes && key_eq(source, failed);
	}
	failure_close(&f);
	return yes;
}

static void
add_detached(struct recovery *r, struct ctx *ctx, struct buf *b)
{
	const struct control_shared *c = control_shared_ref(ctx);
	const struct control_recovery *row = control_recovery_uid(c->control,
	    r->uid);
	const char *at = row != NULL ? row->replicas : "";
	struct key key;

	while (*at != '\0') {
		size_t n = strcspn(at, ",");
		const char *text = arena_strndup(&r->arena, at, n);

		if (key_parse(&key, text, 3306, &r->arena, NULL) == ERR_NONE &&
		    !key_eq(key, r->chosen) &&
		    !control_lists(buf_text(b), text) &&
		    is_detached_from(ctx, key, r->failed))
			buf_printf(b, "%s%s", b->len > 0 ? "," : "", text);
		at += n + (at[n] != '\0');
	}
	shared_unref(c);
}

/* Those, as they are published now. */
static const char *
left_behind(struct recovery *r, struct ctx *ctx)
{
	char key[KEY_TEXT_MAX];
	const char *list;
	struct failure f;
	struct buf b = { 0 };

	buf_str(&b, r->lost);
	if (failure_open(&f, ctx, r->failed))
		for (size_t i = 0; i < f.snap->n; i++) {
			const struct instance *in = f.snap->members[i].in;

			key_text(in->key, key);
			if (!key_eq(in->key, r->failed) &&
			    is_behind(r, f.snap, in) &&
			    !control_lists(r->lost, key))
				buf_printf(&b, "%s%s", b.len > 0 ? "," : "",
				    key);
		}
	failure_close(&f);
	add_other_half(r, ctx, &b);
	add_detached(r, ctx, &b);
	list = arena_strdup(&r->arena, buf_text(&b));
	buf_fini(&b);
	return list;
}

static bool
has_source(struct ctx *ctx, struct key key, struct key source, bool *seen)
{
	struct failure f;
	bool yes = failure_open(&f, ctx, key) &&
	    key_eq(f.m->in->source_key, source);

	*seen = yes && f.m->health.failures == 0;
	failure_close(&f);
	return yes;
}

/* What kept it from that may take its source from it yet: a statement that hangs. */
void
recovery_take_tracks(struct recovery *r, struct bin tracks)
{
	struct pcur cur = move_tracks(tracks);
	struct move_track t;

	while (move_track_next(&cur, &t))
		r->not_turned |= t.end == TRACK_FAILED &&
		    key_eq(t.key, r->failed);
}

/*
 * Who handed over was to follow: unless it does it is like one that failed.  Should
 * it have died, it may start writable, and clients may find it: whoever is lost is
 * fenced when it comes back.  And while the new primary has not forgotten it, that is
 * seen to likewise (recoveries_back.c).
 */
static bool
old_is_left(const struct recovery *r, struct ctx *ctx)
{
	bool seen;

	if (!recovery_is_graceful(r))
		return false;
	has_source(ctx, r->failed, r->chosen, &seen);
	return !seen || r->not_turned ||
	    (r->kind != RECOVERY_CO_PRIMARY &&
		has_source(ctx, r->chosen, r->failed, &seen));
}

/* Known when all others have moved. */
void
recovery_lost(struct recovery *r, struct ctx *ctx)
{
	const char *at = r->lost = left_behind(r, ctx);
	struct key key;

	if (old_is_left(r, ctx))
		failure_lose(ctx, r->failed);

	while (*at != '\0') {
		size_t n = strcspn(at, ",");

		if (key_parse(&key, arena_strndup(&r->arena, at, n), 3306,
		    &r->arena, NULL) == ERR_NONE)
			failure_lose(ctx, key);
		at += n + (at[n] != '\0');
	}
}
