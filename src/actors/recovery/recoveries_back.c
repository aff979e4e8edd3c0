/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Servers that recoveries lost, and that come back.  Which ones these are is said
 * by their downtime (lost-in-recovery): who ends it by hand has them to himself.
 *
 * An old primary is fenced at once (operation "rejoin"), for clients may still
 * find it; then it is compared with the new one, and either follows it
 * (AutoRejoinOldPrimary) or is shown as what it is: tag "old-primary", value
 * "rejoinable" or "diverged: ...".  It is fenced again whenever it is writable
 * again.  A replica that could not follow is treated likewise, but for the fence:
 * tag "lost-replica".  Whoever replicates again is lost no more, if it has nothing that
 * the new primary lacks: one of two co-primaries replicates as soon as it starts,
 * whatever was written to it before.
 */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "actors/recovery/recoveries_state.h"
#include "base/mem.h"
#include "config/conf.h"
#include "plan/plan.h"
#include "plan/sql.h"
#include "control/replaced.h"

#define REJOINABLE "rejoinable"
#define REJOIN_LIMIT DUR_S(3600)
/* After an attempt that could not even fence it. */
#define BACK_AGAIN DUR_S(5)
#define REPAIR_AGAIN DUR_S(10)
#define STARTS_WITHIN DUR_S(2)
/*
 * So long after it was replaced it is looked for all the time, whatever its own
 * schedule is: until it is fenced, clients that find it may write there.
 */
#define BACK_EXPECTED DUR_S(3600)
#define BACK_LOOK DUR_MS(250)
#define BACK_LOOK_CALMLY DUR_S(1)
/* As v1: not for a moment between two failures. */
#define LOST_AT_LEAST DUR_S(60)

/* One that was dealt with since we started. */
struct back {
	UT_hash_handle hh;
	char text[KEY_TEXT_MAX];
	uint32_t serial; /* of the operation; 0: none runs */
	bool tried;	 /* to let it follow */
	bool waits;	 /* is only fenced: who replaced it is lost */
	mono_t again;	 /* not before; unset: it was not looked at yet */
	char *uid;	 /* of the recovery that it was lost in */
	char with[KEY_TEXT_MAX]; /* the primary that it was compared with */
	bool replica;	 /* not the primary that was replaced */
	mono_t repair;	 /* of who replaced it, not before */
	mono_t turn;	 /* replicas that listen to it are turned away, not before */
	/* Of one whose applier runs: where it stands, since when. */
	int64_t got, done;
	mono_t since;
	/* Of one that replicates from the new primary, or below it. */
	bool follows;	 /* it is compared as such */
	bool differs;	 /* it has what the new one lacks */
	wall_t compared; /* unset: not yet */
};

/* ---- its place ---- */

/* NULL: nobody did, or it has taken somebody's place since. */
static const struct control_recovery *
replaced_by(const struct control *c, struct key key)
{
	bool primary;
	const struct control_recovery *r = control_lost_in(c, key, &primary);

	return primary ? r : NULL;
}

/*
 * Who took its place last: its successor may have been replaced since, and stand alone.
 * Or the head of that cluster, which people put there.
 */
static struct key
primary_now(struct ctx *ctx, const struct control *c, struct key lost,
    struct arena *a)
{
	struct key key = control_replaced_by(c, lost, a);
	const struct member *m;
	struct failure f;

	if (!key_valid(key))
		return KEY_NONE;
	if (failure_open(&f, ctx, key)) {
		m = cluster_primary(f.snap->members, f.snap->n);
		if (m != NULL)
			key = key_dup(m->in->key, a);
	}
	failure_close(&f);
	return key;
}

/* ---- telling ---- */

/* What was told of an earlier loss, say. */
static void
take_tag(struct ctx *ctx, struct key key, const char *name)
{
	const struct control_shared *c = control_shared_ref(ctx);
	struct buf b = { 0 };

	if (control_tag(c->control, key, name) != NULL) {
		command_pack(&b, untag, .at = act_wall(ctx), .key = key,
		    .name = name);
		trouble_command(ctx, &b);
	}
	shared_unref(c);
}

static const char cannot[] = "cannot follow: ";

/* It was not compared this time: what was found before still holds. */
static bool
is_known_worse(struct ctx *ctx, struct key key, const char *state)
{
	const struct control_shared *c = control_shared_ref(ctx);
	const char *told = control_found_back(c->control, key);
	bool diverged = told != NULL && strncmp(told, "diverged", 8) == 0;

	shared_unref(c);
	return diverged && strncmp(state, cannot, sizeof cannot - 1) == 0;
}

static void
tell(struct ctx *ctx, const struct back *b, struct key key, const char *state)
{
	const char *is = b->replica ? CONTROL_LOST_REPLICA :
				      CONTROL_OLD_PRIMARY;
	const char *is_not = b->replica ? CONTROL_OLD_PRIMARY :
					  CONTROL_LOST_REPLICA;
	struct buf tag = { 0 }, step = { 0 }, text = { 0 };

	buf_printf(&text, "%s is back%s; %s", b->text, b->replica ? "" :
	    ", and read-only", state);
	if (strcmp(state, REJOINABLE) == 0)
		buf_printf(&text, ": orchestrator-client -c rejoin -i %s",
		    b->text);
	act_log(ctx, LOG_NOTICE, "%s", buf_text(&text));
	if (!is_known_worse(ctx, key, state)) {
		command_pack(&tag, put_tag, .at = act_wall(ctx), .key = key,
		    .name = is, .value = state);
		trouble_command(ctx, &tag);
		take_tag(ctx, key, is_not);
	}
	command_pack(&step, recovery_step, .at = act_wall(ctx), .uid = b->uid,
	    .text = buf_text(&text));
	trouble_command(ctx, &step);
	buf_fini(&text);
}

/* For the tag: what the operation found out. */
static const char *
state_of(const struct back *b, const struct msg_move_ran *r, struct arena *a)
{
	const char *diverged, *end;

	if (r->code == ERR_NONE)
		return b->tried || b->follows ? "follows the new primary" :
						REJOINABLE;
	diverged = strstr(r->error, "may have diverged");
	if (diverged == NULL)
		diverged = strstr(r->error, "diverged");
	end = strstr(r->error, "; undone");
	if (end == NULL)
		end = strchr(r->error, '\0');
	return diverged != NULL ?
	    arena_printf(a, "%.*s", (int)(end - diverged), diverged) :
	    arena_printf(a, "%s%.*s", cannot, (int)(end - r->error), r->error);
}

static bool
is_read_only(struct ctx *ctx, struct key key)
{
	struct failure f;
	bool yes = failure_open(&f, ctx, key) && f.m->in->read_only;

	failure_close(&f);
	return yes;
}

/* ---- the operation ---- */

enum { FOLLOW, FENCE_ONLY, FENCE_AND_COMPARE = 3 }; /* plan/failover/make_rejoin.c */

static void
rejoin(struct recoveries *rs, struct ctx *ctx, struct back *b, struct key key,
    struct key now, int what)
{
	bool follow = what == FOLLOW;
	struct plan_request q = { .op = "rejoin", .server = key, .target = now,
		.number = what, .at = { .file = "" }, .pattern = "",
		.text = "", .user = "", .password = "" };
	struct buf bytes = { 0 };

	(void)rs;
	if (b->follows)
		act_log(ctx, LOG_NOTICE, "%s replicates again: has it anything "
		    "that the new primary lacks?", b->text);
	else if (b->replica)
		act_log(ctx, LOG_NOTICE, "%s is back, and was lost: it %s",
		    b->text, follow ? "follows, if it can" : "is compared");
	else
		act_log(ctx, LOG_NOTICE, "%s is back, and is not the primary "
		    "any more: it is made read-only%s", b->text, follow ?
		    ", and follows" : "");
	plan_request_pack(&bytes, &q);
	b->tried = follow;
	b->waits = what == FENCE_ONLY;
	b->serial = act_request(ctx, app_of(ctx)->moves, move_run,
	    REJOIN_LIMIT, .request = { (uint8_t *)bytes.data, bytes.len },
	    .user = "orchestrator", .client = "");
	buf_fini(&bytes);
}

/* true: that is all there is to say. */
static bool
is_as_good(struct ctx *ctx, struct back *b, const struct msg_move_ran *r)
{
	if (!b->follows) {
		if (r->code == ERR_NONE && b->tried)
			b->compared = act_wall(ctx);
		return false;
	}
	b->differs = r->code == ERR_INVALID &&
	    strstr(r->error, "diverged") != NULL;
	/* Nothing may tell; else it is asked once more. */
	if (r->code == ERR_NONE || r->code == ERR_UNSUPPORTED ||
	    r->code == ERR_NOT_FOUND || b->differs)
		b->compared = act_wall(ctx);
	return !b->differs;
}

/* It was compared with the primary of then, for it had to wait. */
static bool
is_outdated(struct ctx *ctx, const struct back *b)
{
	const struct control_shared *c = control_shared_ref(ctx);
	struct key lost, now = KEY_NONE;
	char text[KEY_TEXT_MAX];
	struct arena a;
	bool yes;

	arena_init(&a);
	if (key_parse(&lost, b->text, 3306, &a, NULL) == ERR_NONE)
		now = primary_now(ctx, c->control, lost, &a);
	/* Or it has its place again. */
	yes = !key_valid(now) || strcmp(key_text(now, text), b->with) != 0;
	arena_fini(&a);
	shared_unref(c);
	return yes;
}

void
back_rejoined(struct recoveries *rs, struct ctx *ctx, const struct msg *m)
{
	const struct msg_move_ran *r = as_move_ran(m);
	struct back *b, *next;
	struct arena a;
	struct key key;

	HASH_ITER (hh, rs->backs, b, next)
		if (b->serial == m->serial)
			break;
	if (b == NULL)
		return;
	b->serial = 0;
	b->again = mono_add(act_now(ctx), BACK_AGAIN);
	if ((b->waits && r->code == ERR_NONE) || is_outdated(ctx, b)) {
		b->again = (mono_t){ 0 }; /* it was not compared */
		return;
	}
	arena_init(&a);
	if (key_parse(&key, b->text, 3306, &a, NULL) == ERR_NONE &&
	    is_read_only(ctx, key)) {
		if (!is_as_good(ctx, b, r))
			tell(ctx, b, key, state_of(b, r, &a));
		else if (r->code == ERR_NONE) {
			take_tag(ctx, key, CONTROL_OLD_PRIMARY);
			take_tag(ctx, key, CONTROL_LOST_REPLICA);
		}
	} else
		act_log(ctx, LOG_ERROR, "%s is not the primary any more, and "
		    "takes writes: %s", b->text, r->code != ERR_NONE ?
		    r->error : "it was made writable again");
	arena_fini(&a);
}

/* ---- looking ---- */

static struct back *
find_or_add(struct recoveries *rs, struct key key,
    const struct control_recovery *r)
{
	char text[KEY_TEXT_MAX];
	struct back *b;

	key_text(key, text);
	HASH_FIND_STR(rs->backs, text, b);
	if (b == NULL) {
		b = mem_zalloc(sizeof *b);
		strcpy(b->text, text);
		HASH_ADD_STR(rs->backs, text, b);
	}
	if (b->uid == NULL || strcmp(b->uid, r->uid) != 0) {
		mem_free(b->uid);
		b->uid = mem_strdup(r->uid);
		b->tried = b->differs = false;
		b->again.us = b->compared.us = 0;
	}
	return b;
}

static void
is_found(struct recoveries *rs, struct ctx *ctx, struct key key)
{
	struct buf b = { 0 };
	char text[KEY_TEXT_MAX];
	struct back *back;

	key_text(key, text);
	HASH_FIND_STR(rs->backs, text, back);
	if (back != NULL && back->serial != 0)
		return; /* nobody would look after what is found out */
	act_log(ctx, LOG_NOTICE, "%s replicates again: it is lost no more",
	    text);
	command_pack(&b, end_downtime, .at = act_wall(ctx), .key = key);
	trouble_command(ctx, &b);
	trouble_untag(ctx, key, CONTROL_OLD_PRIMARY);
	trouble_untag(ctx, key, CONTROL_LOST_REPLICA);
	if (back != NULL) {
		HASH_DEL(rs->backs, back);
		mem_free(back->uid);
		mem_free(back);
	}
}

/* ---- who replaced it ---- */

/*
 * It still has a source: the one that it replaced, or a sibling that had received
 * more, and fed it before it was promoted.  It may have restarted since, and be
 * read-only, and even replicate from there.
 */
static bool
remembers(const struct control_recovery *r, const struct failure *successor)
{
	const struct instance *in = successor->m->in;
	uint32_t up = successor->an->source;
	bool sibling_stayed = !r->successful && up != ANALYSIS_NOBODY &&
	    key_eq(successor->snap->members[up].in->source_key, r->failed);
	char source[KEY_TEXT_MAX];

	return key_eq(in->source_key, r->failed) ||
	    ((sibling_stayed || !instance_is_running(in)) &&
		control_lists(r->replicas, key_text(in->source_key, source)));
}

/*
 * It died at once, and is read-only since: as a replica of the one that is still
 * dead it takes the place again, and alone nobody would think of it.
 */
static bool
is_tried_again(const struct control_recovery *r, const struct failure *old,
    const struct failure *successor)
{
	return !r->successful && successor->m->in->read_only &&
	    old->m->health.failures > 0;
}

/*
 * It restarted before anybody followed it, and is read-only as its configuration
 * says.  With replicas that is a failure of its own.
 */
static bool
is_unseated(struct ctx *ctx, const struct control_recovery *r,
    const struct failure *successor)
{
	const struct member *m = successor->m;

	return successor->config->config->recover_non_writeable_primary &&
	    m->in->read_only && !instance_is_replica(m->in) &&
	    successor->an->facts.replicating == 0 &&
	    control_downtime(successor->control->control, m->in->key) ==
		NULL &&
	    wall_sub(act_wall(ctx), r->ended).us < BACK_EXPECTED.us;
}

/* Nothing is undone after a promotion, so it may have kept its source: when that
 * was denied, say.  NULL: nothing is to be done. */
static const char *
choose_repair(struct ctx *ctx, const struct control_recovery *r,
    const struct failure *old, const struct failure *successor)
{
	if (successor->m->health.failures > 0)
		return NULL;
	if (remembers(r, successor))
		return is_tried_again(r, old, successor) ? NULL :
							   "reset-replica";
	return is_unseated(ctx, r, successor) ? "mend-read-only" : NULL;
}

/*
 * What the new primary still lacks.  true: it has a source, and until it forgets
 * that it looks as if it stood below the old one, and may follow it after a
 * restart.
 */
static bool
settle_successor(struct recoveries *rs, struct ctx *ctx, struct failure *f)
{
	const struct control_recovery *r = replaced_by(f->control->control,
	    f->key);
	const char *repair = NULL;
	struct failure now;
	struct back *b;
	struct key key;

	if (r == NULL || r->ended.us == 0 ||
	    !f->config->config->apply_mysql_promotion_after_primary_failover ||
	    key_parse(&key, r->successor, 3306, &f->arena, NULL) != ERR_NONE ||
	    /* It may have handed over, and follow that one, or be lost. */
	    key_valid(control_replaced_by(f->control->control, key,
		&f->arena)))
		return false;
	if (failure_open(&now, ctx, key))
		repair = choose_repair(ctx, r, f, &now);
	failure_close(&now);
	if (repair == NULL || found_apart(rs, ctx, key))
		return false;
	b = find_or_add(rs, f->key, r);
	if (act_now(ctx).us >= b->repair.us) {
		act_log(ctx, LOG_NOTICE, "%s took the place of %s, and %s",
		    r->successor, b->text, strcmp(repair, "reset-replica") ==
		    0 ? "still has a source: it is to forget that" :
		    "is read-only since it restarted: it is to be written to");
		trouble_move(ctx, repair, key, r->failed);
		b->repair = mono_add(act_now(ctx), REPAIR_AGAIN);
	}
	return strcmp(repair, "reset-replica") == 0;
}

/*
 * Clients may write to it, and nobody else seems to be the primary: who replaced it was
 * lost before it was seen as anything but its replica.
 */
static void
fence_alone(struct recoveries *rs, struct ctx *ctx, struct failure *f,
    const struct control_recovery *r)
{
	struct back *b = find_or_add(rs, f->key, r);
	struct key heir = key_of_text(r->successor, &f->arena);
	struct failure gone;

	if (b->serial != 0 || act_now(ctx).us < b->again.us)
		return;
	b->replica = b->follows = false;
	if (failure_open(&gone, ctx, heir) && gone.m->health.failures > 0)
		rejoin(rs, ctx, b, f->key, heir, FENCE_ONLY);
	failure_close(&gone);
}

/* Who was built anew since has restarted; when is known to the second. */
static bool
is_compared(const struct back *b, const struct member *m)
{
	wall_t started = { m->health.last_seen.us -
		(int64_t)m->health.uptime * 1000000 };

	return b->compared.us != 0 && (m->health.uptime == 0 ||
	    wall_sub(started, b->compared).us < STARTS_WITHIN.us);
}

/* What it was told to be is about another primary when that was replaced as well. */
static void
compare_with(struct back *b, struct key now)
{
	char text[KEY_TEXT_MAX];

	if (strcmp(b->with, key_text(now, text)) == 0)
		return;
	strcpy(b->with, text);
	b->tried = b->differs = false;
	b->again.us = b->compared.us = 0;
}

/*
 * Who replicates from one that is lost has what that has, and who applies what it has
 * received has that, once it stands still from one probe to the next.  When it goes on
 * it is to be compared anew.
 */
static bool
gets_more(struct ctx *ctx, struct back *b, const struct failure *f)
{
	int64_t got = f->m->in->read_coord.pos, done = f->m->in->exec_coord.pos;

	if (got != b->got || done != b->done) {
		b->got = got;
		b->done = done;
		b->since = act_now(ctx);
		b->again.us = 0;
		b->tried = false;
	}
	return mono_sub(act_now(ctx), b->since).us <=
	    2 * DUR_S(f->config->config->instance_poll_seconds).us;
}

/* It replicates again: from the new primary, or below it. */
static void
look_at_replica(struct recoveries *rs, struct ctx *ctx, const struct failure *f,
    struct back *b, struct key now)
{
	if (is_compared(b, f->m) || b->serial != 0 ||
	    act_now(ctx).us < b->again.us)
		return;
	rejoin(rs, ctx, b, f->key, now, FENCE_AND_COMPARE);
}

/*
 * Commits on the new primary wait for replicas that it does not have.  Whoever was put in
 * its place since, in vain or not, is to be written to: nobody acknowledges anything to it.
 */
static bool
is_short_of_replicas(struct ctx *ctx, struct key primary)
{
	const struct instance *in;
	struct failure f;
	bool yes = false;

	if (failure_open(&f, ctx, primary)) {
		in = f.m->in;
		yes = f.m->health.failures == 0 && !in->read_only &&
		    control_unseated(f.control->control, primary, "")[0] ==
			'\0' &&
		    in->semi_sync_source_enabled && in->semi_sync_source_status
		    && in->semi_sync_source_clients < in->semi_sync_wait_count;
	}
	failure_close(&f);
	return yes;
}

/* It was put below the new primary since it was lost, in r, and somebody stopped it. */
static bool
is_stopped(const struct control_recovery *r, const struct back *b,
    const struct instance *in, struct key now)
{
	char source[KEY_TEXT_MAX];

	return b->compared.us != 0 || key_eq(in->source_key, now) ||
	    strcmp(key_text(in->source_key, source), r->successor) == 0;
}

static void
bring_back(struct recoveries *rs, struct ctx *ctx, const struct failure *f,
    struct back *b, const struct control_recovery *r, struct key now)
{
	const struct instance *in = f->m->in;
	bool stopped = is_stopped(r, b, in, now);
	bool follow = !stopped && (f->config->config->auto_rejoin_old_primary ||
	    is_short_of_replicas(ctx, now));

	if (b->serial != 0 ||
	    (in->sql_state == THREAD_RUNNING && !b->follows &&
		gets_more(ctx, b, f)) ||
	    act_now(ctx).us < b->again.us ||
	    (in->read_only && (b->tried || (!follow && b->again.us != 0))))
		return;
	rejoin(rs, ctx, b, f->key, now, follow && !b->follows ? FOLLOW :
	    FENCE_AND_COMPARE);
}

static void
look_at(struct recoveries *rs, struct ctx *ctx, struct failure *f,
    const struct control_downtime *d)
{
	const struct instance *in = f->m->in;
	bool primary, complete = true;
	const struct control_recovery *r = control_lost_in(f->control->control,
	    f->key, &primary);
	bool follows = instance_is_running(in) && !replaced_feeds(
	    f->control->control, f->snap->members, f->snap->n, f->m);
	bool over = r != NULL && r->ended.us != 0;
	struct key now = over ? primary_now(ctx, f->control->control, f->key,
	    &f->arena) : KEY_NONE;
	struct back *b;

	/* A replica that people write to is theirs, unless we made it writeable. */
	if (key_valid(now) && !key_eq(now, f->key) &&
	    (primary || in->read_only ||
		replaced_lately(f->control->control, f->key, act_wall(ctx)))) {
		b = find_or_add(rs, f->key, r);
		if (b->serial == 0)
			compare_with(b, now);
		b->replica = !primary;
		b->follows = follows;
		if (follows && in->read_only)
			look_at_replica(rs, ctx, f, b, now);
		else
			bring_back(rs, ctx, f, b, r, now);
		complete = in->read_only && is_compared(b, f->m) && !b->differs;
	} else if (over && primary && !in->read_only)
		fence_alone(rs, ctx, f, r);
	if (follows && complete &&
	    wall_sub(act_wall(ctx), d->begin).us >= LOST_AT_LEAST.us)
		is_found(rs, ctx, f->key);
}

/* Its replicas are moved right now. */
static bool
is_being_recovered(const struct failure *f)
{
	const struct control_recovery *r;
	struct control_iter it;

	control_each(f->control->control, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL)
		if (r->ended.us == 0 && strcmp(r->cluster, f->cluster) == 0)
			return true;
	return false;
}

/*
 * It may live on where only clients see it, with commits that wait for a replica.  One that
 * was away when its place was taken would acknowledge them, once the two see each other.
 */
static void
turn_away(struct ctx *ctx, const struct failure *f, struct back *b)
{
	char text[KEY_TEXT_MAX];

	if (is_being_recovered(f))
		return;
	for (size_t i = 0; i < f->snap->n &&
	     f->m->in->semi_sync_source_enabled; i++) {
		const struct member *m = &f->snap->members[i];

		if (sql_is_locked(m->in) ||
		    !replaced_listens(f->control->control, f->key, m))
			continue;
		act_log(ctx, LOG_NOTICE, "%s is to acknowledge nothing to %s any "
		    "more, which was replaced", key_text(m->in->key, text),
		    b->text);
		trouble_move(ctx, "lock-replica", m->in->key, KEY_NONE);
		b->turn = mono_add(act_now(ctx), REPAIR_AGAIN);
	}
}

/* true: it is expected to come back any moment. */
static bool
look_for(struct recoveries *rs, struct ctx *ctx, const struct failure *f,
    const struct control_downtime *d)
{
	const struct control_recovery *r = replaced_by(f->control->control,
	    f->key);
	struct back *b;

	if (r == NULL || wall_sub(act_wall(ctx), d->begin).us >
	    BACK_EXPECTED.us)
		return false;
	fence_expect(rs, ctx, f);
	b = find_or_add(rs, f->key, r);
	/* No commit waits where one handed over; others follow (recoveries_half.c). */
	if (r->ended.us != 0 && !control_handed_over(f->control->control, r) &&
	    act_now(ctx).us >= b->turn.us)
		turn_away(ctx, f, b);
	return true;
}

/* Others still move; but there is a new primary, and this one takes writes. */
static bool
is_second(const struct failure *f)
{
	const struct control_recovery *r = replaced_by(f->control->control,
	    f->key);

	return r != NULL && r->ended.us == 0 && !f->m->in->read_only;
}

void
back_unlock(struct ctx *ctx, const struct failure *f)
{
	const struct control *c = f->control->control;
	const struct member *source = f->an->source == ANALYSIS_NOBODY ? NULL :
	    &f->snap->members[f->an->source];
	char text[KEY_TEXT_MAX];
	bool primary;

	if (!sql_is_locked(f->m->in) || !f->m->in->read_only ||
	    source == NULL || source->health.failures > 0 ||
	    (source->in->read_only && is_being_recovered(f)) ||
	    replaced_is_candidate(c, f->key) ||
	    control_lost_in(c, source->in->key, &primary) != NULL)
		return;
	act_log(ctx, LOG_NOTICE, "%s was away when a failover was taken back: it "
	    "gets its replication user back", key_text(f->key, text));
	trouble_move(ctx, "unlock-replica", f->key, KEY_NONE);
}

static dur_t
look_at_lost(struct recoveries *rs, struct ctx *ctx, const struct control *c,
    const void *row)
{
	const struct control_downtime *d = row;
	dur_t again = BACK_LOOK_CALMLY;
	bool seen, remembered;
	struct failure f;

	if (strcmp(d->reason, CONTROL_LOST_IN_RECOVERY) != 0)
		return DUR_ZERO;
	if (!failure_open(&f, ctx, d->key) ||
	    (replaced_is_candidate(c, d->key) && !is_second(&f))) {
		failure_close(&f);
		return again;
	}
	seen = f.m->health.failures == 0 &&
	    f.m->health.last_seen.us > d->begin.us;
	remembered = settle_successor(rs, ctx, &f);
	if (seen && !remembered && !is_second(&f))
		look_at(rs, ctx, &f, d);
	else if ((!seen || !f.m->in->read_only) && look_for(rs, ctx, &f, d))
		again = BACK_LOOK;
	failure_close(&f);
	return again;
}

dur_t
back_look(struct recoveries *rs, struct ctx *ctx)
{
	return trouble_rows(rs, ctx, CONTROL_downtime, look_at_lost);
}

void
back_free(struct recoveries *rs)
{
	struct back *b, *next;

	HASH_ITER (hh, rs->backs, b, next) {
		HASH_DEL(rs->backs, b);
		mem_free(b->uid);
		mem_free(b);
	}
}
