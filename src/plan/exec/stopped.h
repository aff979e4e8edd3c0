/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replicas that an operation stopped and could not reach any more, to let them go on.
 * A tag remembers each: since when, and whom it may follow.  Once it is back it is
 * started.  Who takes the tag away has the server to himself.
 */
#ifndef ORC_PLAN_EXEC_STOPPED_H
#define ORC_PLAN_EXEC_STOPPED_H

#include "plan/exec/run.h"

#define STOPPED_TAG "stopped-in-move"

enum stopped {
	STOPPED_AWAY,  /* it, or its source: it is looked at again */
	STOPPED_START, /* it stands as it was left */
	STOPPED_OVER,  /* it replicates, or that is for people: the tag goes */
};

/* true: of a run that has ended this one is left like that.  out: gets the command that
 * remembers it. */
bool stopped_left(const struct run *r, unsigned server, wall_t now,
    struct buf *out);

/* m: the server; source: whom it follows now; NULL: not shown. */
enum stopped stopped_state(const struct control *c, const struct control_tag *t,
    const struct member *m, const struct member *source, wall_t now);

#endif
