/* SPDX-License-Identifier: Apache-2.0 */
/* The mass-outage brake; see brake.h. */
#include "config.h"

#include "recovery/brake.h"

#include <string.h>

#include "analysis/stall.h"
#include "control/recovery_kind.h"

bool
brake_is_engaged(const struct control *c)
{
	const struct control_attribute *state =
	    control_attribute(c, BRAKE_HOST, BRAKE_NAME);

	return state != NULL && strcmp(state->value, BRAKE_ENGAGED) == 0;
}

static bool
is_automatic_failover(const struct control_recovery *r)
{
	return !r->forced &&
	       recovery_kind_promotes(recovery_kind_named(r->kind));
}

/* A failover that has passed the brake is retried without passing it again. */
static bool
is_retry(const struct brake *b, const struct control *c, struct key failed,
    wall_t now)
{
	const struct control_recovery *r, *last = NULL;
	struct control_iter it;

	control_each(c, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL)
		if (key_eq(r->failed, failed) && is_automatic_failover(r))
			last = r;
	return last != NULL && !last->successful &&
	       (last->ended.us == 0 ||
		   wall_sub(now, last->ended).us <
		       DUR_S(CONTROL_RETRY_MAX_S).us + b->window.us);
}

static void
add_distinct(struct key *keys, size_t *n, struct key key)
{
	for (size_t i = 0; i < *n; i++)
		if (key_eq(keys[i], key))
			return;
	keys[(*n)++] = key;
}

/* Counts failed primaries, not attempts, and none from before a release. */
static bool
is_limit_reached(
    const struct brake *b, const struct control *c, wall_t now, struct arena *a)
{
	const struct control_attribute *release =
	    control_attribute(c, BRAKE_HOST, BRAKE_NAME);
	int64_t since_us = now.us - b->window.us;
	const struct control_recovery *r;
	struct control_iter it;
	const struct control_attribute *row;
	struct key *keys;
	size_t n = 0;

	if (control_count(c, CONTROL_recovery) +
		control_count(c, CONTROL_attribute) <
	    b->limit)
		return false;
	if (release != NULL && release->submitted.us > since_us)
		since_us = release->submitted.us;
	keys = arena_alloc(a, b->limit * sizeof *keys);
	control_each(c, CONTROL_recovery, &it);
	while (n < b->limit && (r = control_next(&it)) != NULL)
		if (r->began.us >= since_us && is_automatic_failover(r))
			add_distinct(keys, &n, r->failed);
	control_each(c, CONTROL_attribute, &it);
	while (n < b->limit && (row = control_next(&it)) != NULL)
		if (row->submitted.us >= since_us &&
		    strcmp(row->host, BRAKE_ADMITTED_HOST) == 0 &&
		    stall_state(c, key_of_text(row->name, a)) != STALL_NONE)
			add_distinct(keys, &n, key_of_text(row->name, a));
	return n == b->limit;
}

const char *
brake_check(const struct brake *b, const struct control *c, struct key failed,
    wall_t now, struct arena *a)
{
	if (b->limit == 0 || is_retry(b, c, failed, now) ||
	    stall_state(c, failed) != STALL_NONE)
		return NULL;
	if (!brake_is_engaged(c) && !is_limit_reached(b, c, now, a))
		return NULL;
	return arena_printf(a,
	    "automatic primary failovers are blocked: FailoverBrakeLimit (%u in %lld s) was reached. "
	    "To unblock: orchestrator-client -c release-failover-brake",
	    b->limit, (long long)(b->window.us / DUR_S(1).us));
}
