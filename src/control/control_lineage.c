/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Who took whose place, as the records of recoveries tell it.
 *
 * A cluster has one place for a primary, and its name changes with whoever is there.
 * Recoveries about the same place have the same lineage, however many successors were
 * lost on the way and whichever of them was taken for the failed one.  Who was promoted
 * last in a lineage has the place; all before it are old primaries.
 */
#include "config.h"

#include "control/control_recovery.h"

#include <string.h>

/* Whoever took the replicas of an intermediate source is what it was. */
static bool
is_about_primary(const struct control_recovery *r)
{
	enum recovery_kind kind = recovery_kind_named(r->kind);

	return kind != RECOVERY_INTERMEDIATE && kind != RECOVERY_GROUP_MEMBER;
}

/* It is the primary by that. */
static bool
is_seated(const struct control_recovery *r, const char *text)
{
	return strcmp(r->successor, text) == 0 && is_about_primary(r);
}

static bool
is_promotion(const struct control_recovery *r)
{
	return r->successor[0] != '\0' &&
	    recovery_kind_promotes(recovery_kind_named(r->kind));
}

static uint64_t
lineage_of(const struct control_recovery *r)
{
	return r->lineage != 0 ? r->lineage : r->id;
}

uint64_t
recovery_lineage(const struct control *c, struct key key)
{
	const struct control_recovery *r;
	struct control_iter it;
	char text[KEY_TEXT_MAX];
	uint64_t lineage = 0;

	key_text(key, text);
	control_each(c, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL)
		if (is_seated(r, text) ||
		    (key_eq(r->failed, key) && is_about_primary(r)))
			lineage = lineage_of(r);
	return lineage;
}

/*
 * By its name; or it has the place of that lineage, and died, or was not seen, before it
 * was known as the primary.
 */
static bool
replaces(const struct control_recovery *r, struct key key, uint64_t lineage)
{
	return (lineage_of(r) == lineage || key_eq(r->failed, key)) &&
	    is_promotion(r);
}

/*
 * Its successor was promoted in vain, and is replaced in turn, or the same place is taken
 * once more: that names it as well, and it is an old primary all the same.
 */
static bool
is_left_again(const struct control_recovery *r,
    const struct control_recovery *before)
{
	char failed[KEY_TEXT_MAX];

	return before != NULL && before->ended.us != 0 && !before->successful &&
	    (key_eq(r->failed, before->failed) ||
		strcmp(key_text(r->failed, failed), before->successor) == 0);
}

const struct control_recovery *
control_lost_in(const struct control *c, struct key key, bool *primary)
{
	const struct control_recovery *r, *last = NULL;
	uint64_t place = 0;
	struct control_iter it;
	char text[KEY_TEXT_MAX];

	*primary = false;
	key_text(key, text);
	control_each(c, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL) {
		bool replaced = replaces(r, key, place);

		if (is_seated(r, text)) {
			last = NULL;
			place = lineage_of(r);
		} else if (r->successor[0] != '\0' && (replaced ||
			(control_lists(r->lost, text) &&
			    !(*primary && is_left_again(r, last))))) {
			last = r;
			*primary = replaced;
			place = 0;
		}
	}
	return last;
}

const char *
control_unseated(const struct control *c, struct key failed, const char *uid)
{
	uint64_t lineage = recovery_lineage(c, failed);
	const struct control_recovery *r;
	struct control_iter it;
	const char *who = "";
	char text[KEY_TEXT_MAX];

	control_each(c, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL && strcmp(r->uid, uid) != 0) {
		if (!is_promotion(r))
			continue;
		if (lineage_of(r) == lineage)
			who = r->successor;
		else if (strcmp(who, r->successor) == 0)
			who = ""; /* people have put it elsewhere */
	}
	return strcmp(who, key_text(failed, text)) == 0 ? "" : who;
}

const struct control_recovery *
control_deposed_in(const struct control *c, struct key key)
{
	const struct control_recovery *r, *last = NULL;
	struct control_iter it;
	char text[KEY_TEXT_MAX];
	uint64_t place = 0;

	key_text(key, text);
	control_each(c, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL) {
		if (is_seated(r, text)) {
			last = NULL;
			place = lineage_of(r);
		} else if (replaces(r, key, place)) {
			last = r;
			place = 0;
		}
	}
	return last;
}

struct key
control_replaced_by(const struct control *c, struct key key, struct arena *a)
{
	const struct control_recovery *r;
	struct key now = key;
	uint64_t place = 0;
	struct control_iter it;
	char text[KEY_TEXT_MAX];

	control_each(c, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL) {
		key_text(now, text);
		if (is_seated(r, text)) {
			place = lineage_of(r);
		} else if (replaces(r, now, place) ||
		    (r->successor[0] != '\0' && control_lists(r->lost, text))) {
			now = key_of_text(r->successor, a);
			place = lineage_of(r);
		}
	}
	return key_eq(now, key) ? KEY_NONE : now;
}

const struct control_recovery *
control_promotion_of(const struct control *c, struct key key)
{
	const struct control_recovery *r, *last = NULL;
	struct control_iter it;
	char text[KEY_TEXT_MAX];

	key_text(key, text);
	control_each(c, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL)
		if (is_seated(r, text))
			last = r;
	return last;
}

const struct control_recovery *
control_promoted_in_vain(const struct control *c, struct key key)
{
	const struct control_recovery *r = control_promotion_of(c, key);

	return r != NULL && r->ended.us != 0 && !r->successful ? r : NULL;
}

bool
recovery_is_planned(const struct control_recovery *r)
{
	return strncmp(r->hint, "graceful-", strlen("graceful-")) == 0;
}

bool
control_handed_over(const struct control *c, const struct control_recovery *r)
{
	const struct control_recovery *later;
	struct control_iter it;
	char old[KEY_TEXT_MAX];

	if (r->ended.us == 0 || r->successor[0] == '\0' ||
	    !recovery_is_planned(r))
		return false;
	key_text(r->failed, old);
	control_each(c, CONTROL_recovery, &it);
	while ((later = control_next(&it)) != NULL)
		if (later->id > r->id && is_promotion(later) &&
		    (lineage_of(later) == lineage_of(r) ||
			key_eq(later->failed, r->failed) ||
			strcmp(later->successor, old) == 0 ||
			strcmp(later->successor, r->successor) == 0))
			return false;
	return true;
}
