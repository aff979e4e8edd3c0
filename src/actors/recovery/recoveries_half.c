/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Planned takeovers of which half was done.  The successor was lost right behind the
 * first write to it: the old primary stays read-only, and others below it.  Or it
 * could not be made to forget its source.  When both are reached again the rest is
 * done.
 *
 * Unless a person gave the old one its place back meanwhile: then it is the successor
 * that must not be written to when it returns.
 */
#include "config.h"

#include <string.h>

#include "actors/recovery/recoveries_state.h"
#include "control/replaced.h"

#define HALF_AGAIN DUR_S(10)
#define HALF_LOOK DUR_S(1)
/* Who stands alone so long after it is as somebody wants it. */
#define HALF_SOON DUR_S(3600)

static bool
is_missed(struct ctx *ctx, const struct control_recovery *r,
    const struct failure *old, const struct failure *heir)
{
	return old->an->facts.replicas > 0 || heir->m->in->read_only ||
	    wall_sub(act_wall(ctx), r->ended).us < HALF_SOON.us;
}

/* It was written to since, or nothing tells: those below it are to be built anew. */
static bool
is_left_to_people(const struct control_recovery *r, const struct failure *old)
{
	const char *tag = control_tag(old->control->control, old->key,
	    CONTROL_OLD_PRIMARY);

	return replaced_is_dubious(r, old->m) ||
	    (tag != NULL && strncmp(tag, "diverged", strlen("diverged")) == 0);
}

/*
 * Nothing tells whether the old one was written to: it and those below it are lost, and
 * the other one, which is back, is the primary alone (recoveries_back.c).
 */
static void
leave(struct ctx *ctx, const struct control_recovery *r,
    const struct failure *old, const struct failure *heir)
{
	if (!r->successful && old->m->in->read_only &&
	    !instance_is_replica(old->m->in) && is_left_to_people(r, old) &&
	    old->m->health.failures == 0 && heir->m->health.failures == 0 &&
	    control_downtime(old->control->control, old->key) == NULL)
		failure_lose(ctx, old->key);
}

/* It is writable, and not because it has restarted. */
static bool
was_handed_back(const struct control_recovery *r, const struct member *old)
{
	wall_t started = { old->health.last_seen.us -
		(int64_t)old->health.uptime * 1000000 };

	return !r->successful && !old->in->read_only &&
	    !instance_is_replica(old->in) && started.us < r->began.us;
}

/* The operation that is to be run; NULL: all is done. */
static const char *
choose_rest(struct ctx *ctx, const struct control_recovery *r,
    const struct failure *old, const struct failure *heir)
{
	const struct instance *o = old->m->in, *h = heir->m->in;
	bool below = key_eq(h->source_key, o->key);

	if (!o->read_only)
		return was_handed_back(r, old->m) && below &&
			(!h->read_only || heir->m->health.failures > 0) ?
		    "set-read-only" : NULL;
	/* Each is below the other: nobody takes that for a failure. */
	if (below && key_eq(o->source_key, h->key) &&
	    recovery_kind_named(r->kind) == RECOVERY_PRIMARY)
		return h->read_only ? "finish-takeover" : "reset-replica";
	/* A replica that is still below it gets nothing new. */
	return (!r->successful || old->an->facts.replicas > 0) &&
	    !instance_is_replica(o) && !is_left_to_people(r, old) &&
	    (below || !instance_is_replica(h)) &&
	    is_missed(ctx, r, old, heir) ? "finish-takeover" : NULL;
}

static void
do_rest(struct recoveries *rs, struct ctx *ctx,
    const struct control_recovery *r, const char *op, struct key heir)
{
	char old[KEY_TEXT_MAX];

	if (act_now(ctx).us < rs->half_again.us)
		return;
	rs->half_again = mono_add(act_now(ctx), HALF_AGAIN);
	key_text(r->failed, old);
	if (strcmp(op, "set-read-only") == 0)
		act_log(ctx, LOG_NOTICE, "%s took over from %s, and was lost, and "
		    "that is written to again: it is made read-only",
		    r->successor, old);
	else
		act_log(ctx, LOG_NOTICE, "%s took over from %s, and not all of "
		    "that was done: the rest is done now", r->successor, old);
	if (strcmp(op, "finish-takeover") != 0) {
		trouble_move(ctx, op, heir, KEY_NONE);
		return;
	}
	rs->half = trouble_move(ctx, op, r->failed, heir);
	strcpy(rs->half_old, old);
}

/*
 * The old one has what the other lacks, who may write there all the same: it does not
 * take part any more, and people are told.
 */
void
half_done(struct recoveries *rs, struct ctx *ctx, const struct msg *m)
{
	const struct msg_move_ran *r = as_move_ran(m);
	struct arena a;

	if (rs->half == 0 || m->serial != rs->half)
		return;
	rs->half = 0;
	if (r->code == ERR_NONE || strstr(r->error, "has diverged") == NULL)
		return;
	arena_init(&a);
	failure_lose(ctx, key_of_text(rs->half_old, &a));
	arena_fini(&a);
}

/* Should it fail it is to be replaced, as any primary. */
static void
is_primary_again(struct ctx *ctx, const struct failure *old)
{
	struct buf b = { 0 };

	if (!control_is_lost(old->control->control, old->key))
		return;
	command_pack(&b, end_downtime, .at = act_wall(ctx), .key = old->key);
	trouble_command(ctx, &b);
}

/* When to look again, for something is left to do, now or when both are reached. */
static dur_t
see_to(struct recoveries *rs, struct ctx *ctx, const struct control *c,
    const void *row)
{
	const struct control_recovery *r = row;
	struct failure old, heir;
	const char *op = NULL;
	struct key key;

	if (!control_handed_over(c, r))
		return DUR_ZERO;
	if (failure_open(&old, ctx, r->failed) &&
	    key_parse(&key, r->successor, 3306, &old.arena, NULL) ==
		ERR_NONE) {
		if (was_handed_back(r, old.m))
			is_primary_again(ctx, &old);
		if (failure_open(&heir, ctx, key)) {
			op = choose_rest(ctx, r, &old, &heir);
			leave(ctx, r, &old, &heir);
		}
		if (op != NULL && old.m->health.failures == 0 &&
		    heir.m->health.failures == 0)
			do_rest(rs, ctx, r, op, key);
		failure_close(&heir);
	}
	failure_close(&old);
	return op != NULL ? HALF_LOOK : DUR_ZERO;
}

dur_t
half_look(struct recoveries *rs, struct ctx *ctx)
{
	return trouble_rows(rs, ctx, CONTROL_recovery, see_to);
}
