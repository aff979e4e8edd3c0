/* SPDX-License-Identifier: Apache-2.0 */
/* Which primaries a lonely node makes read-only; see alone.h. */
#include "config.h"

#include "analysis/alone.h"

/* A replica that was away for longer before is no candidate of anybody's. */
#define THERE_BEFORE DUR_S(60)

/* It was asked, and does not answer. */
static bool
is_away(const struct health *h)
{
	return h->failures > 0 || h->last_attempted.us > h->last_checked.us;
}

static bool
is_primary(const struct instance *in)
{
	return !instance_is_group_member(in) && !in->wsrep_on &&
	    (!instance_is_replica(in) || in->is_co_primary);
}

static const struct member *
find_lost(const struct member *m, size_t n, const struct member *primary,
    wall_t since)
{
	for (size_t i = 0; i < n; i++)
		if (&m[i] != primary && instance_is_replica(m[i].in) &&
		    is_away(&m[i].health) && wall_sub(since,
		    m[i].health.last_seen).us <= THERE_BEFORE.us)
			return &m[i];
	return NULL;
}

enum alone
alone_judge(const struct member *m, size_t n, size_t i, wall_t since,
    const struct member **lost)
{
	const struct member *p = &m[i];

	*lost = NULL;
	if (!is_primary(p->in))
		return ALONE_NO_PRIMARY;
	if (is_away(&p->health) || p->health.last_seen.us < since.us)
		return ALONE_UNREACHED;
	if (p->in->read_only)
		return ALONE_READ_ONLY;
	*lost = find_lost(m, n, p, since);
	return *lost != NULL ? ALONE_FENCE : ALONE_WHOLE;
}
