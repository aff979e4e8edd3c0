/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What one server has executed and another lacks, by their GTIDs: how an old
 * primary that comes back has diverged.  Pure.
 */
#ifndef ORC_PLAN_RULES_SURPLUS_H
#define ORC_PLAN_RULES_SURPLUS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/err.h"

struct surplus {
	uint64_t count;	  /* transactions */
	bool at_most;	  /* there may be fewer, but one at least */
	bool or_none;	  /* there may be fewer, or none */
	const char *text; /* which; "" when none */
};

/* Sets of MySQL's.  MALFORMED: one is not readable. */
enum err_code surplus_sets(struct surplus *out, const char *has,
    const char *other, struct arena *a, struct err *err);

/* What a server of MariaDB has executed. */
struct surplus_state {
	const char *log;	/* gtid_binlog_state */
	const char *replicated; /* gtid_slave_pos: what came before its log began, or
				 * is not logged there, up to the last one only */
};

/*
 * Positions alone do not show it: both count on from the same number.  Of numbers
 * that servers took in turn, or that are in no log, it does not show whose they were:
 * at most so many.
 */
enum err_code surplus_states(struct surplus *out,
    const struct surplus_state *has, const struct surplus_state *other,
    struct arena *a, struct err *err);

/*
 * The same two, without the transactions that originated on one server: uuid ""
 * and server id 0 exclude nothing.
 */
enum err_code surplus_sets_except(struct surplus *out, const char *has,
    const char *other, const char *uuid, struct arena *a, struct err *err);
enum err_code surplus_states_except(struct surplus *out,
    const struct surplus_state *has, const struct surplus_state *other,
    uint64_t server_id, struct arena *a, struct err *err);

/*
 * For people, in a: "it has diverged by 3 transactions that OTHER lacks: ...".  count is
 * not 0.
 */
const char *surplus_tell(const struct surplus *s, const char *other,
    struct arena *a);
/* The same without its subject, for the record and the tag: "diverged by ...". */
const char *surplus_detail(const struct surplus *s, const char *other,
    struct arena *a);
/*
 * Adds to out what was found when it was compared with an earlier primary (told:
 * surplus_detail(), or a text that has it), and not now: a log that began later, or another
 * server's numbers, hide it.  Left out is what the other one's log shows, or has has no
 * more.  false: there is nothing.
 */
bool surplus_recall(struct surplus *out, const char *told,
    const struct surplus_state *has, const struct surplus_state *other,
    struct arena *a);

#endif
