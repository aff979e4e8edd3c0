/* SPDX-License-Identifier: Apache-2.0 */
/* See level1_compat.h. */
#include "config.h"

#include "control/level1_compat.h"

#include <string.h>

#include "control/record.h"
#include "control/recovery_kind.h"

#define BLOCKS_OTHER_HALF DUR_S(3600)

static bool
is_about_primary(const struct control_recovery *r)
{
	enum recovery_kind kind = recovery_kind_named(r->kind);

	return kind != RECOVERY_INTERMEDIATE && kind != RECOVERY_GROUP_MEMBER;
}

uint64_t
level1_lineage(
    const struct control *c, const struct command_begin_recovery *want)
{
	const struct control_recovery *r;
	struct control_iter it;
	char failed[KEY_TEXT_MAX];
	uint64_t lineage = 0;

	if (want->apart || record_is_replicated(c))
		return 0;
	key_text(want->failed, failed);
	control_each(c, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL)
		if ((strcmp(r->successor, failed) == 0 ||
			key_eq(r->failed, want->failed)) &&
		    is_about_primary(r))
			lineage = r->lineage != 0 ? r->lineage : r->id;
	return lineage;
}

static const struct control_recovery *
last_promotion(const struct control *c, struct key key)
{
	const struct control_recovery *r, *last = NULL;
	struct control_iter it;
	char text[KEY_TEXT_MAX];

	key_text(key, text);
	control_each(c, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL)
		if (strcmp(r->successor, text) == 0 && is_about_primary(r))
			last = r;
	return last;
}

/* Whether r is an incomplete promotion that was to replace that server. */
static bool
failed_to_replace(const struct control_recovery *r, struct key failed)
{
	return r != NULL && r->successor[0] != '\0' && r->ended.us != 0 &&
	       !r->successful && key_eq(r->failed, failed);
}

static bool
is_blocking(const struct control_recovery *r, wall_t now)
{
	return (r->ended.us == 0 ||
		   (r->successful && !r->acknowledged &&
		       wall_sub(now, r->ended).us < BLOCKS_OTHER_HALF.us)) &&
	       recovery_kind_promotes(recovery_kind_named(r->kind));
}

const struct control_recovery *
level1_blocker(
    const struct control *c, const struct command_begin_recovery *want)
{
	const struct control_recovery *r, *own, *other;
	bool has_successor = false; /* from an incomplete promotion */
	struct control_iter it;
	char failed[KEY_TEXT_MAX];

	if (want->forced || record_is_replicated(c) ||
	    !recovery_kind_promotes(recovery_kind_named(want->kind)))
		return NULL;
	key_text(want->failed, failed);
	own = last_promotion(c, want->failed);
	control_each(c, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL) {
		has_successor |= failed_to_replace(r, want->failed);
		if (strcmp(r->successor, failed) == 0 ||
		    (own != NULL && own->id > r->id) ||
		    !is_blocking(r, want->at))
			continue;
		other = has_successor ? last_promotion(c, r->failed) : NULL;
		if (failed_to_replace(own, r->failed) ||
		    (failed_to_replace(other, want->failed) &&
			other->id < r->id))
			return r;
	}
	return NULL;
}
