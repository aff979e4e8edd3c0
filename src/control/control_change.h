/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A version of the control state in the making; inside src/topology only.  What
 * is read is what was changed so far.
 */
#ifndef ORC_CONTROL_CONTROL_CHANGE_H
#define ORC_CONTROL_CONTROL_CHANGE_H

#include "control/control_table.h"

struct change {
	struct control *c;
	struct buf *result; /* may be NULL */
	struct err *err;
	struct arena *arena; /* freed when the command ends */
};

const void *change_find(const struct change *ch, enum control_table t,
    const void *probe);
/* Takes next over. */
void change_replace(struct change *ch, enum control_table t,
    struct table *next);
enum err_code change_put(struct change *ch, enum control_table t,
    const void *row);
/* true: it was there. */
bool change_take(struct change *ch, enum control_table t, const void *probe);
/* BUSY: the table has all the rows that it may have. */
enum err_code change_full(struct change *ch, enum control_table t);
/*
 * Change rows in place: fn gets a copy of each and says whether it changed it
 * (never its key).  Strings that it puts there must last until the return.
 * changed	how many
 */
enum err_code change_each(struct change *ch, enum control_table t,
    bool (*fn)(void *arg, void *row), void *arg, size_t *changed);
/* Without the rows for which fn says true. */
void change_drop(struct change *ch, enum control_table t,
    bool (*fn)(void *arg, const void *row), void *arg);
/*
 * Ids begin at 1 and are not used twice: the setting remembers the last one,
 * which was at least that.
 */
enum err_code change_next_id(struct change *ch, const char *setting, wall_t at,
    uint64_t least, uint64_t *id);
/* DENIED: another one leads the group since owner did; see control_is_over(). */
enum err_code change_check_owner(struct change *ch, const char *owner);
/* INVALID: no duration that can be used. */
enum err_code change_check_span(struct change *ch, dur_t d);
enum err_code change_result_uint(struct change *ch, uint64_t v);
void change_result_keys(struct change *ch, const struct key *at, size_t n);

#define CHANGE_FIND(ch, name, ...) \
	((const struct control_##name *)change_find((ch), CONTROL_##name, \
	    &(struct control_##name){ __VA_ARGS__ }))
#define CHANGE_PUT(ch, name, ...) \
	change_put((ch), CONTROL_##name, &(struct control_##name){ __VA_ARGS__ })
#define CHANGE_TAKE(ch, name, ...) \
	change_take((ch), CONTROL_##name, \
	    &(struct control_##name){ __VA_ARGS__ })

/* What each command does. */
#define COMMAND(name, level, fields) \
	enum err_code control_do_##name(struct change *ch, \
	    const struct command_##name *c);
#include "control/control.def"
#undef COMMAND

#endif
