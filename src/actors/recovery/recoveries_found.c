/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Promotions that no record tells of; what proves one is analysis/succession.h.
 *
 * When this process begins to act, it notes whose primary each replica had that it has
 * not looked at itself yet.  Who has the place of that primary now gets the record that
 * is missing, and that is completed as one of a process that died: the old primary is
 * fenced when it returns, and names, hooks and KV stores follow.  Where nothing proves
 * who is newer, people are told.
 */
#include "config.h"

#include <string.h>

#include "actors/consensus/consensus.h"
#include "actors/recovery/recoveries_state.h"
#include "base/mem.h"
#include "analysis/succession.h"

#define FOUND_LOOK DUR_S(1)
#define FOUND_FOR DUR_S(3600) /* as long as one that was replaced is expected */
#define PROBE_LIMIT DUR_S(5)
#define APART_FOR DUR_S(60) /* who is not reached by then may be dead for good */
/* Both are probed anew, for one may have been seen before the other was written to:
 * so many looks in a row must say the same. */
enum { LOOKS = 3 };

struct found {
	UT_hash_handle hh;
	char text[KEY_TEXT_MAX]; /* a replica */
	char top[KEY_TEXT_MAX];	 /* its primary, as the store had it */
	char above[KEY_TEXT_MAX]; /* whom it replicated from then */
	bool ran, was_read_only; /* likewise */
	bool apart; /* from that one, as far as is known now */
	char *uid; /* of the record that is being written; NULL: none */
	enum succession is;
	unsigned looks; /* that said so */
	bool told;
	bool over;
};

/* ---- as the store had it ---- */

struct taking {
	struct recoveries *rs;
	wall_t started;
};

static void
take_cluster(void *arg, const char *name, void *published)
{
	const struct cluster_snap *snap = published;
	const struct member *top = cluster_primary(snap->members, snap->n);
	struct taking *t = arg;
	struct found *e;

	(void)name;
	for (size_t i = 0; top != NULL && i < snap->n; i++) {
		const struct member *m = &snap->members[i];
		char text[KEY_TEXT_MAX];

		if (m == top || !instance_is_replica(m->in) ||
		    m->in->is_co_primary ||
		    m->health.last_checked.us > t->started.us)
			continue;
		key_text(m->in->key, text);
		HASH_FIND_STR(t->rs->founds, text, e);
		if (e != NULL)
			continue;
		e = mem_zalloc(sizeof *e);
		strcpy(e->text, text);
		key_text(top->in->key, e->top);
		key_text(m->in->source_key, e->above);
		e->ran = m->in->io_state != THREAD_STOPPED;
		e->was_read_only = m->in->read_only;
		e->apart = true;
		HASH_ADD_STR(t->rs->founds, text, e);
	}
}

void
found_begin(struct recoveries *rs, struct ctx *ctx)
{
	struct taking t = { rs, app_of(ctx)->started };

	if (!app_of(ctx)->daemon || !app_of(ctx)->probe)
		return;
	rs->found_until = mono_add(act_now(ctx), FOUND_FOR);
	board_each(ctx, BOARD_CLUSTER, take_cluster, &t);
}

static void
drop(struct recoveries *rs, struct found *e)
{
	HASH_DEL(rs->founds, e);
	mem_free(e->uid);
	mem_free(e);
}

void
found_free(struct recoveries *rs)
{
	struct found *e, *next;

	HASH_ITER (hh, rs->founds, e, next)
		drop(rs, e);
}

/* ---- as it is ---- */

static bool
is_fresh(const struct member *m, wall_t started)
{
	return m->health.failures == 0 && m->health.last_seen.us > started.us;
}

static const struct found *
find_member(const struct recoveries *rs, const struct member *m)
{
	char text[KEY_TEXT_MAX];
	const struct found *e;

	key_text(m->in->key, text);
	HASH_FIND_STR(rs->founds, text, e);
	return e;
}

/* Its siblings, as far as they are in that cluster. */
static void
count_siblings(const struct recoveries *rs, struct succession_case *c,
    const struct found *heir, const struct cluster_snap *snap)
{
	for (size_t i = 0; i < snap->n; i++) {
		const struct member *m = &snap->members[i];
		const struct found *e = find_member(rs, m);
		bool runs = m->in->io_state != THREAD_STOPPED;

		if (m == c->old || m == c->heir)
			continue;
		if (key_eq(m->in->source_key, c->old->in->key)) {
			c->unsure += !is_fresh(m, c->started);
			c->stayed += is_fresh(m, c->started) && runs;
			c->halted += is_fresh(m, c->started) && !runs &&
			    e != NULL && e->ran;
		} else if (key_eq(m->in->source_key, c->heir->in->key))
			c->followed += is_fresh(m, c->started) && e != NULL &&
			    (runs || e->ran) &&
			    strcmp(e->top, heir->top) == 0 &&
			    strcmp(e->above, heir->text) != 0;
	}
}

/* A recovery of that primary is known, or under way. */
static bool
is_recorded(const struct control *c, struct key top)
{
	const struct control_recovery *r;
	struct control_iter it;
	bool primary;

	control_each(c, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL)
		if (r->ended.us == 0 && key_eq(r->failed, top))
			return true;
	return control_lost_in(c, top, &primary) != NULL && primary;
}

/* ---- what follows ---- */

static void
write_record(struct ctx *ctx, struct found *e, struct failure *old)
{
	struct buf b = { 0 };
	char owner[OWNER_MAX];

	acting_owner(ctx, raft_acting(ctx), owner);
	e->uid = mem_strdup(failure_uid(ctx, &old->arena));
	act_log(ctx, LOG_WARNING, "%s has the place of %s, and nobody had written "
	    "that down: it counts as a failover that was not completed",
	    e->text, e->top);
	command_pack(&b, begin_recovery, .at = act_wall(ctx), .uid = e->uid,
	    .kind = recovery_kind_name(RECOVERY_PRIMARY), .failed = old->key,
	    .code = analysis_name(ANALYSIS_DEAD_PRIMARY),
	    .cluster = old->cluster, .alias = old->alias, .hint = "found",
	    .forced = true, .node = app_of(ctx)->hostname, .token = owner);
	trouble_command(ctx, &b);
	command_pack(&b, amend_recovery, .at = act_wall(ctx), .uid = e->uid,
	    .token = owner, .successor = e->text);
	trouble_command(ctx, &b);
}

static void
tell(struct ctx *ctx, struct found *e, const char *why)
{
	if (e->told)
		return;
	e->told = true;
	act_log(ctx, LOG_ERROR, "%s and %s both take writes, and %s replicated "
	    "from the other when this was last written down; %s: make one of "
	    "them read-only", e->top, e->text, e->text, why);
}

static void
probe(struct ctx *ctx, struct key key)
{
	act_request(ctx, app_of(ctx)->directory, server_probe, PROBE_LIMIT,
	    .host = key.host, .port = key.port);
}

static bool
is_sure(struct ctx *ctx, struct found *e, enum succession is,
    const struct failure *heir, const struct failure *old)
{
	if (e->is != is)
		e->looks = 0;
	e->is = is;
	if (is != SUCCESSION_NONE && e->looks == 0) {
		probe(ctx, heir->key);
		probe(ctx, old->key);
	}
	return ++e->looks >= LOOKS;
}

static void
conclude(struct recoveries *rs, struct ctx *ctx, struct found *e,
    const struct failure *heir, struct failure *old)
{
	struct succession_case c = { .heir = heir->m, .old = old->m,
		.was_read_only = e->was_read_only,
		.started = app_of(ctx)->started };

	count_siblings(rs, &c, e, old->snap);
	if (heir->snap != old->snap)
		count_siblings(rs, &c, e, heir->snap);
	e->apart = succession_is_apart(&c);
	if (!is_sure(ctx, e, succession_judge(&c), heir, old))
		return;
	switch (e->is) {
	case SUCCESSION_NONE: break;
	case SUCCESSION_TOOK:
		if (failure_is_ours(old, ctx))
			write_record(ctx, e, old);
		else if (!old->m->in->read_only && old->m->health.failures == 0)
			tell(ctx, e, "recoveries are off there");
		break;
	case SUCCESSION_OPEN:
		tell(ctx, e, "nothing tells which is newer");
		break;
	}
}

/* The record is there, or was refused: then once more. */
static void
go_on(struct recoveries *rs, struct ctx *ctx, struct found *e,
    const struct control *c)
{
	const struct control_recovery *r = control_recovery_uid(c, e->uid);

	if (r != NULL && r->successor[0] == '\0')
		return;
	e->over = r != NULL;
	if (r != NULL && r->ended.us == 0)
		resume_complete(rs, ctx, r);
	mem_free(e->uid);
	e->uid = NULL;
}

static void
see_to(struct recoveries *rs, struct ctx *ctx, struct found *e)
{
	struct failure heir, old;
	struct arena a;
	struct key key, top;

	arena_init(&a);
	if (key_parse(&key, e->text, 3306, &a, NULL) != ERR_NONE ||
	    key_parse(&top, e->top, 3306, &a, NULL) != ERR_NONE)
		key = top = KEY_NONE;
	e->over = !failure_open(&heir, ctx, key);
	if (!failure_open(&old, ctx, top))
		e->over = true;
	else if (!e->over && e->uid != NULL)
		go_on(rs, ctx, e, old.control->control);
	else if (!e->over && is_recorded(old.control->control, top))
		e->over = true;
	else if (!e->over && is_fresh(heir.m, app_of(ctx)->started)) {
		conclude(rs, ctx, e, &heir, &old);
		/* Who was stopped is a witness for a while. */
		e->over = heir.snap == old.snap && !e->apart &&
		    (heir.m->in->io_state != THREAD_STOPPED || !e->ran);
	}
	failure_close(&old);
	failure_close(&heir);
	arena_fini(&a);
}

bool
found_apart(const struct recoveries *rs, struct ctx *ctx, struct key key)
{
	bool soon = wall_sub(act_wall(ctx), app_of(ctx)->started).us <
	    APART_FOR.us;
	const struct found *e, *next;
	char text[KEY_TEXT_MAX];
	struct failure f;
	bool yes = false;

	key_text(key, text);
	HASH_ITER (hh, rs->founds, e, next) {
		struct key heir;
		struct arena a;

		if (yes || e->over || !e->apart || strcmp(e->top, text) != 0)
			continue;
		arena_init(&a);
		if (key_parse(&heir, e->text, 3306, &a, NULL) == ERR_NONE) {
			yes = failure_open(&f, ctx, heir) && (soon ||
			    is_fresh(f.m, app_of(ctx)->started));
			failure_close(&f);
		}
		arena_fini(&a);
	}
	return yes;
}

bool
found_is_open(const struct recoveries *rs, struct ctx *ctx, struct key key)
{
	const struct found *e;
	char text[KEY_TEXT_MAX];
	struct failure top;
	struct arena a;
	bool gone;

	key_text(key, text);
	HASH_FIND_STR(rs->founds, text, e);
	if (e == NULL || e->over || !e->apart ||
	    (e->uid == NULL && e->looks > LOOKS))
		return false;
	arena_init(&a);
	gone = failure_open(&top, ctx, key_of_text(e->top, &a)) &&
	    !is_fresh(top.m, app_of(ctx)->started);
	failure_close(&top);
	arena_fini(&a);
	return gone;
}

dur_t
found_look(struct recoveries *rs, struct ctx *ctx)
{
	struct found *e, *next;
	bool open = false;

	if (rs->founds == NULL)
		return DUR_ZERO;
	HASH_ITER (hh, rs->founds, e, next) {
		if (!e->over)
			see_to(rs, ctx, e);
		open |= !e->over;
	}
	/* Not before the last: they are witnesses of each other. */
	HASH_ITER (hh, rs->founds, e, next)
		if (!open || act_now(ctx).us >= rs->found_until.us)
			drop(rs, e);
	return rs->founds != NULL ? FOUND_LOOK : DUR_ZERO;
}
