/* SPDX-License-Identifier: Apache-2.0 */
/* See replaced.h. */
#include "config.h"

#include "control/replaced.h"

#include <string.h>

#include "control/recovery_kind.h"
#include "topology/version.h"

/* As long as one that is lost is expected; later it is whatever people want. */
#define WATCHED DUR_S(3600)
/* Who was to follow a new primary may not have been told to yet. */
#define JUST_OVER DUR_S(60)
/* Who is writable so soon after its start was not made so by anybody. */
enum { JUST_STARTED_S = 60 };

bool
replaced_is_candidate(const struct control *c, struct key key)
{
	const struct control_recovery *r;
	struct control_iter it;
	char text[KEY_TEXT_MAX];

	key_text(key, text);
	control_each(c, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL)
		if (r->ended.us == 0 && control_lists(r->replicas, text) &&
		    recovery_kind_promotes(recovery_kind_named(r->kind)))
			return true;
	return false;
}

const struct control_recovery *
replaced_in_vain(const struct control *c, struct key key)
{
	bool primary;
	const struct control_recovery *r = control_lost_in(c, key, &primary);
	struct key heir;
	struct arena a;

	if (r == NULL || !primary || r->ended.us == 0)
		return NULL;
	arena_init(&a);
	heir = key_of_text(r->successor, &a);
	if (control_lost_in(c, heir, &primary) != NULL)
		r = NULL;
	arena_fini(&a);
	return r;
}

const struct control_recovery *
replaced_by_heir(const struct control *c, struct key heir)
{
	const struct control_recovery *r, *last = NULL;
	struct control_iter it;
	char text[KEY_TEXT_MAX];

	key_text(heir, text);
	control_each(c, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL)
		if (strcmp(r->successor, text) == 0 &&
		    recovery_kind_promotes(recovery_kind_named(r->kind)))
			last = r;
	return last != NULL && replaced_in_vain(c, last->failed) == last ?
	    last : NULL;
}

/* Whoever took key's place was lost at once as well, and nobody has it since. */
static bool
is_vacant_again(const struct control *c, struct key key)
{
	const struct control_recovery *r, *last = NULL;
	struct control_iter it;
	struct arena a;
	bool yes;

	control_each(c, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL)
		if (key_eq(r->failed, key) && r->successor[0] != '\0' &&
		    recovery_kind_promotes(recovery_kind_named(r->kind)))
			last = r;
	if (last == NULL || last->ended.us == 0 || last->successful)
		return false;
	arena_init(&a);
	yes = replaced_by_heir(c, key_of_text(last->successor, &a)) == last;
	arena_fini(&a);
	return yes;
}

bool
replaced_unseen(const struct control *c, const struct member *heir)
{
	const struct control_recovery *r = heir->health.failures == 0 ? NULL :
	    replaced_by_heir(c, heir->in->key);

	if (r == NULL && heir->health.failures > 0 &&
	    is_vacant_again(c, heir->in->key))
		r = control_promotion_of(c, heir->in->key);
	return r != NULL && heir->health.last_seen.us < r->ended.us;
}

const struct member *
replaced_untried(const struct control *c, const struct member *heir,
    const struct member *members, const uint32_t *replica, size_t n,
    wall_t now)
{
	const struct control_recovery *r = control_promotion_of(c,
	    heir->in->key);
	const struct member *who = NULL;

	if (r == NULL || heir->health.error_code == ERR_UNREACHABLE ||
	    strncmp(r->hint, "graceful-", strlen("graceful-")) != 0 ||
	    (r->ended.us != 0 && wall_sub(now, r->ended).us >= JUST_OVER.us))
		return NULL;
	for (size_t i = 0; i < n; i++) {
		const struct member *m = &members[replica[i]];

		if (m->health.failures > 0)
			continue;
		if (m->in->io_state == THREAD_RUNNING ||
		    m->in->io_state == THREAD_OTHER)
			return NULL;
		who = m;
	}
	return who;
}

static const struct member *
find(const struct member *members, size_t n, struct key key)
{
	for (size_t i = 0; i < n; i++)
		if (key_eq(members[i].in->key, key))
			return &members[i];
	return NULL;
}

bool
replaced_feeds(const struct control *c, const struct member *members, size_t n,
    const struct member *m)
{
	const struct member *top = cluster_primary(members, n), *up = m;

	if (top != NULL && !key_eq(top->in->key, m->in->key) &&
	    control_is_lost(c, top->in->key))
		return true;
	for (size_t i = 0; i < n && up != NULL; i++) {
		up = find(members, n, cluster_parent(up->in));
		if (up != NULL && !key_eq(up->in->key, m->in->key) &&
		    control_is_lost(c, up->in->key) &&
		    !instance_is_running(up->in))
			return true;
	}
	return false;
}

static bool
is_watched(const struct control_recovery *r, wall_t at)
{
	return r->ended.us == 0 || wall_sub(at, r->ended).us <= WATCHED.us;
}

bool
replaced_lately(const struct control *c, struct key key, wall_t now)
{
	const struct control_recovery *r = control_deposed_in(c, key);

	return r != NULL && is_watched(r, now);
}

bool
replaced_is_apart(const struct control *c, const struct member *m)
{
	const struct control_recovery *r = control_deposed_in(c, m->in->key);

	return r != NULL && !is_watched(r, m->health.last_seen) &&
	    !m->in->read_only && !instance_is_replica(m->in) &&
	    m->health.uptime > JUST_STARTED_S && !control_is_lost(c, m->in->key);
}

bool
replaced_listens(const struct control *c, struct key key,
    const struct member *m)
{
	const struct instance *in = m->in;

	return key_eq(in->source_key, key) && m->health.failures == 0 &&
	    in->semi_sync_replica_enabled &&
	    (in->io_state == THREAD_RUNNING || in->io_state == THREAD_OTHER) &&
	    control_maintenance(c, in->key) == NULL &&
	    !replaced_is_candidate(c, in->key);
}

bool
replaced_is_dubious(const struct control_recovery *r, const struct member *m)
{
	const struct instance *in = m->in;
	wall_t started = { m->health.last_seen.us -
		(int64_t)m->health.uptime * 1000000 };

	return !in->supports_oracle_gtid &&
	    version_flavour(in->version, in->version_comment) !=
		FLAVOUR_MARIADB && started.us > r->began.us;
}

static bool
takes_writes(const struct control *c, const struct control_recovery *r,
    const struct member *m)
{
	/* While others still move it has no say. */
	if (r->ended.us == 0)
		return m->health.failures > 0 || !m->in->read_only;
	if (m->health.failures > 0 || m->in->read_only ||
	    !instance_is_replica(m->in))
		return false;
	/* Promoted in vain, it hung, and has been writable ever since. */
	return m->health.uptime <= JUST_STARTED_S ||
	    control_promoted_in_vain(c, r->failed) != NULL;
}

static bool
is_past(const struct control *c, const struct control_recovery *r)
{
	bool primary;

	return control_lost_in(c, r->failed, &primary) != r || !primary ||
	    replaced_is_candidate(c, r->failed);
}

/* After an outage there are many, so what asks all records comes last. */
enum replaced
replaced_state(const struct control *c, const struct control_recovery *r,
    const struct member *m, wall_t now)
{
	if (r->successor[0] == '\0' || !is_watched(r, now))
		return REPLACED_PAST;
	if (m == NULL || !takes_writes(c, r, m))
		return REPLACED_QUIET;
	return is_past(c, r) ? REPLACED_PAST : REPLACED_LOOSE;
}
