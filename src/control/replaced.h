/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Primaries that were replaced: clients may still find them.  Whoever restarts is as
 * writable as its configuration says, also in the middle of a planned takeover, and as
 * a replica.
 */
#ifndef ORC_CONTROL_REPLACED_H
#define ORC_CONTROL_REPLACED_H

#include "topology/cluster.h"
#include "control/control.h"

enum replaced {
	REPLACED_PAST,	/* nobody took its place; or it has that again, or may soon; or
			 * that is long ago */
	REPLACED_QUIET, /* nobody can write there now */
	REPLACED_LOOSE, /* clients write there, or may any moment */
};

/* How is it with the one that failed, or handed over, in r?  m: it; NULL: unknown. */
enum replaced replaced_state(const struct control *c,
    const struct control_recovery *r, const struct member *m, wall_t now);
/*
 * It followed somebody who is being replaced: it may be the new primary already, and
 * not be published as that.
 */
bool replaced_is_candidate(const struct control *c, struct key key);
/*
 * The recovery or takeover that put another one in key's place, which nobody has taken
 * since; NULL: none.  It has ended.
 */
const struct control_recovery *replaced_in_vain(const struct control *c,
    struct key key);
/* The reverse: the one that put heir there, if that is so; or NULL. */
const struct control_recovery *replaced_by_heir(const struct control *c,
    struct key heir);
/*
 * It took another one's place and is missed ever since: what is known of it, that it
 * follows that one, is from before.
 */
bool replaced_unseen(const struct control *c, const struct member *heir);
/*
 * A planned takeover made heir the primary, which runs or is just over; heir is missed,
 * and no replica has tried to follow it since.  One that could, or NULL: that is not so,
 * or its host says that nothing listens there.  replica: n indexes into members.
 */
const struct member *replaced_untried(const struct control *c,
    const struct member *heir, const struct member *members,
    const uint32_t *replica, size_t n, wall_t now);
/*
 * Does m replicate what a lost one has (CONTROL_LOST_IN_RECOVERY), directly or not, and
 * that gets nothing itself?  Then m is as lost as that.
 */
bool replaced_feeds(const struct control *c, const struct member *members,
    size_t n, const struct member *m);
/* It was a primary less than an hour ago: clients may still look for it. */
bool replaced_lately(const struct control *c, struct key key, wall_t now);
/*
 * It was replaced long before it was last seen, and people have made it a primary since:
 * of a cluster that has nothing to do with who took its place then.
 */
bool replaced_is_apart(const struct control *c, const struct member *m);
/* Would m acknowledge to the primary key, which was replaced?  Nobody sees to it. */
bool replaced_listens(const struct control *c, struct key key,
    const struct member *m);
/*
 * After r its log may hold what nobody else has, and nothing would tell: it has
 * restarted since r began, and has no GTID.  m: the one that was replaced.
 */
bool replaced_is_dubious(const struct control_recovery *r,
    const struct member *m);

#endif
