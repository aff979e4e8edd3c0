/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replicas that an operation stopped, and could not reach any more to let them go on:
 * they are started once they are back.  Which ones these are is said by their tag; see
 * plan/exec/stopped.h.
 */
#include "config.h"

#include <string.h>

#include "actors/recovery/recoveries_state.h"
#include "plan/exec/stopped.h"

#define STOPPED_LOOK DUR_S(1)

static void
start(struct ctx *ctx, struct key key)
{
	char text[KEY_TEXT_MAX];

	act_log(ctx, LOG_NOTICE, "%s is back, and stands still since an operation "
	    "stopped it: it is started", key_text(key, text));
	trouble_move(ctx, "start-replica", key, KEY_NONE);
}

static dur_t
see_to(struct recoveries *rs, struct ctx *ctx, const struct control *c,
    const void *row)
{
	const struct control_tag *t = row;
	const struct member *source = NULL;
	enum stopped is;
	struct failure f;

	(void)rs;
	if (strcmp(t->name, STOPPED_TAG) != 0)
		return DUR_ZERO;
	if (failure_open(&f, ctx, t->key) && f.an->source != ANALYSIS_NOBODY)
		source = &f.snap->members[f.an->source];
	is = stopped_state(c, t, f.m, source, act_wall(ctx));
	failure_close(&f);
	if (is == STOPPED_START)
		start(ctx, t->key);
	else if (is == STOPPED_OVER)
		trouble_untag(ctx, t->key, STOPPED_TAG);
	return is == STOPPED_OVER ? DUR_ZERO : STOPPED_LOOK;
}

dur_t
stopped_look(struct recoveries *rs, struct ctx *ctx)
{
	return trouble_rows(rs, ctx, CONTROL_tag, see_to);
}
