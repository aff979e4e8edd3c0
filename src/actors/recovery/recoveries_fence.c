/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replaced primaries that take writes, or may any moment: they are made read-only at
 * once, over a connection of their own.  What is to become of them is seen to
 * elsewhere: by the takeover that runs, or by recoveries_back.c.
 */
#include "config.h"

#include <string.h>

#include "actors/session/guard.h"
#include "actors/recovery/recoveries_state.h"
#include "base/mem.h"
#include "control/replaced.h"

#define FENCE_LOOK DUR_MS(250)
#define FENCE_LOOK_CALMLY DUR_S(1)
/* So long our own probe may take to see that it is read-only. */
#define FENCE_AGAIN DUR_S(5)
#define FENCE_PROBE DUR_S(20)

struct fence {
	UT_hash_handle hh;
	char text[KEY_TEXT_MAX];
	struct guard guard;
	mono_t done;   /* it was made read-only; 0: not yet */
	bool expected; /* as of the latest look */
};

static struct fence *
find_or_add(struct recoveries *rs, struct key key)
{
	char text[KEY_TEXT_MAX];
	struct fence *e;

	key_text(key, text);
	HASH_FIND_STR(rs->fences, text, e);
	if (e == NULL) {
		e = mem_zalloc(sizeof *e);
		strcpy(e->text, text);
		HASH_ADD_STR(rs->fences, text, e);
	}
	return e;
}

void
fence_expect(struct recoveries *rs, struct ctx *ctx, const struct failure *f)
{
	struct fence *e = find_or_add(rs, f->key);

	e->expected = true;
	if (e->done.us != 0 &&
	    mono_sub(act_now(ctx), e->done).us < FENCE_AGAIN.us)
		return;
	/*
	 * A probe that was under way when it hung, or was cut off, may hang on
	 * long after it is back: this asks over new connections.
	 */
	if (addr_is_none(e->guard.session))
		guard_open(&e->guard, ctx, f->m->in, true);
	if (e->guard.said == 0)
		guard_say(&e->guard, ctx);
}

static void
is_fenced(struct ctx *ctx, struct fence *e)
{
	struct arena a;
	struct key key;

	act_log(ctx, LOG_NOTICE, "%s is back: it was made read-only at once",
	    e->text);
	guard_close(&e->guard, ctx);
	e->done = act_now(ctx);
	arena_init(&a);
	if (key_parse(&key, e->text, 3306, &a, NULL) == ERR_NONE)
		act_request(ctx, app_of(ctx)->directory, server_probe,
		    FENCE_PROBE, .host = key.host, .port = key.port);
	arena_fini(&a);
}

void
fence_said(struct recoveries *rs, struct ctx *ctx, const struct msg *m)
{
	struct fence *e, *next;

	HASH_ITER (hh, rs->fences, e, next)
		if (e->guard.said == m->serial && m->serial != 0)
			break;
	if (e != NULL && guard_take(&e->guard, ctx, m))
		is_fenced(ctx, e);
}

/* Nobody has expected them since the last look. */
static void
drop_idle(struct recoveries *rs, struct ctx *ctx)
{
	struct fence *e, *next;

	HASH_ITER (hh, rs->fences, e, next) {
		if (!e->expected && e->guard.said == 0) {
			guard_close(&e->guard, ctx);
			HASH_DEL(rs->fences, e);
			mem_free(e);
			continue;
		}
		e->expected = false;
	}
}

/* When to look again; 0: it is past. */
static dur_t
see_to(struct recoveries *rs, struct ctx *ctx, const struct control *c,
    const void *row)
{
	const struct control_recovery *r = row;
	struct failure f;
	bool known = failure_open(&f, ctx, r->failed);
	enum replaced is = replaced_state(c, r, known ? f.m : NULL,
	    act_wall(ctx));

	if (is == REPLACED_LOOSE && !found_is_open(rs, ctx, r->failed))
		fence_expect(rs, ctx, &f);
	failure_close(&f);
	if (is == REPLACED_PAST)
		return DUR_ZERO;
	return is == REPLACED_LOOSE || r->ended.us == 0 ? FENCE_LOOK :
							  FENCE_LOOK_CALMLY;
}

dur_t
fence_look(struct recoveries *rs, struct ctx *ctx)
{
	dur_t again = trouble_rows(rs, ctx, CONTROL_recovery, see_to);

	drop_idle(rs, ctx);
	return again;
}

void
fence_free(struct recoveries *rs)
{
	struct fence *e, *next;

	HASH_ITER (hh, rs->fences, e, next) {
		HASH_DEL(rs->fences, e);
		mem_free(e);
	}
}
