/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An intermediate source is dead: its replicas go elsewhere.
 *
 * They go to the same server as in orchestrator 3. If the preferred sibling of the
 * dead server is in the same data center, they all go there. Otherwise one replica
 * takes the others, so that one link still feeds them, and goes to that sibling or
 * else to the source of the dead server. Other siblings are the last resort.
 *
 * From: logic/topology_recovery.go, 3.2.6, RecoverDeadIntermediateMaster; here each
 * replica goes to the first of these servers that it can replicate from.
 */
#include "config.h"

#include <string.h>

#include "plan/rules/candidate.h"
#include "plan/rules/durability.h"
#include "plan/make.h"
#include "topology/position/coord.h"
#include "analysis/note.h"

enum { WAY_PLACES, WAY_ONE_RISES };

struct failover {
	struct making *m;
	const struct member *dead;
	const struct member *above; /* NULL: it cannot be reached */
	const struct member **place; /* best first */
	size_t places;
	const struct member *sibling; /* the preferred one; NULL: none */
	struct making_list replicas;  /* of the dead server, that can be moved */
};

/* ---- siblings ---- */

static bool
is_near(const struct failover *f, const struct member *s)
{
	return strcmp(s->in->data_center, f->dead->in->data_center) == 0;
}

static bool
can_replace(const struct failover *f, const struct member *s)
{
	const struct world *w = f->m->w;

	return make_siblings(f->dead, s) && world_is_fresh(w, s) &&
	    instance_is_running(s->in) && candidate_unfit(w, s) == NULL &&
	    candidate_unwanted(w, s, &f->m->p->arena) == NULL &&
	    s->in->has_filters == f->dead->in->has_filters &&
	    make_is_bls(s) == make_is_bls(f->dead);
}

/* It lags, or it was probed after the dead server and had executed less. */
static bool
is_behind(const struct failover *f, const struct member *s)
{
	const struct coord *own = &s->in->exec_coord;
	const struct coord *dead = &f->dead->in->exec_coord;

	return note_lags(s->in->lag_seconds, 0, f->m->w->policy->lag) ||
	    (s->health.last_seen.us > f->dead->health.last_seen.us &&
		coord_comparable(own, dead) && coord_cmp(own, dead) < 0);
}

static bool
is_preferred(const struct failover *f, const struct member *s)
{
	const struct control *control = f->m->w->control;

	return note_rule(control, s->in) <= RULE_PREFER;
}

static bool
has_same_location(const struct failover *f, const struct member *s)
{
	return is_near(f, s) && strcmp(s->in->physical_environment,
	    f->dead->in->physical_environment) == 0;
}

/* Negative if a is the better source. */
static int
cmp_siblings(const struct failover *f, const struct member *a,
    const struct member *b)
{
	int d = is_behind(f, a) - is_behind(f, b);

	if (d == 0)
		d = is_preferred(f, b) - is_preferred(f, a);
	if (d == 0)
		d = has_same_location(f, b) - has_same_location(f, a);
	if (d == 0)
		d = (b->in->replicas.n > a->in->replicas.n) -
		    (b->in->replicas.n < a->in->replicas.n);
	return d != 0 ? d : key_cmp(b->in->key, a->in->key);
}

static void
insert_place(struct failover *f, size_t at, const struct member *place)
{
	memmove(f->place + at + 1, f->place + at,
	    (f->places++ - at) * sizeof *f->place);
	f->place[at] = place;
}

static void
find_places(struct failover *f)
{
	const struct world *w = f->m->w;

	f->place = arena_alloc(&f->m->p->arena, (w->n + 2) * sizeof *f->place);
	for (size_t i = 0; i < w->n; i++) {
		size_t k = f->places;

		if (!can_replace(f, w->at[i]))
			continue;
		while (k > 0 && cmp_siblings(f, w->at[i], f->place[k - 1]) < 0)
			k--;
		insert_place(f, k, w->at[i]);
	}
	/* Below a sibling, no replica could acknowledge commits. */
	if (f->places > 0 && !is_behind(f, f->place[0]) &&
	    (f->above == NULL || !durability_depends_on(w, f->above->in, f->dead)))
		f->sibling = f->place[0];
	if (f->above != NULL)
		insert_place(f, f->sibling != NULL, f->above);
}

/* ---- one of the replicas takes its place ---- */

static void
find_replicas(struct failover *f)
{
	struct making quiet = *f->m;
	const struct member *found;
	struct making_list all;

	quiet.err = NULL;
	if (make_replicas(&quiet, f->dead, NULL, false, &all) != ERR_NONE)
		return;
	f->replicas.at = all.at;
	for (size_t i = 0; i < all.n; i++)
		if (make_movable(&quiet, all.at[i]->in->key, &found) == ERR_NONE &&
		    !make_is_bls(found))
			f->replicas.at[f->replicas.n++] = found;
}

static bool
near_sibling_takes_replicas(const struct failover *f)
{
	if (f->sibling == NULL || !is_near(f, f->sibling))
		return false;
	for (size_t i = 0; i < f->replicas.n; i++)
		if (may_replicate(f->m->w, f->replicas.at[i], f->sibling, NULL,
			NULL) == ERR_NONE)
			return true;
	return false;
}

/* The replica that takes the others; NULL: each is moved on its own. */
static const struct member *
who_rises(struct failover *f)
{
	find_replicas(f);
	if (make_is_bls(f->dead) || near_sibling_takes_replicas(f))
		return NULL;
	if (f->replicas.n == 1)
		return f->sibling == NULL ? f->replicas.at[0] : NULL;
	return candidate_for_intermediate(f->m->w, f->dead, f->replicas.at,
	    f->replicas.n, &f->m->p->arena);
}

/* false: nobody does. */
static bool
one_rises(struct failover *f, const struct member *r)
{
	if (r == NULL || !make_orphan(f->m, f->dead, r, f->place, f->places))
		return false;
	f->m->p->chosen = key_dup(r->in->key, &f->m->p->arena);
	f->m->p->way = WAY_ONE_RISES;
	f->m->p->method = plan_text(f->m->p,
	    "its replica %s replaces it", make_name(f->m, r->in->key));
	f->m->p->stage = f->m->stage + 1;
	return true;
}

/*
 * If the first replica was moved, it takes the others. The successor is the
 * sibling that it went to, or else that replica.
 */
static void
add_risen(struct failover *f)
{
	struct plan *p = f->m->p;
	const struct member *r = world_find(f->m->w,
	    p->server[p->track[1].server].key), *source;

	if (r == NULL || !world_is_fresh(f->m->w, r) ||
	    make_is_source(f->dead, r)) {
		p->chosen = KEY_NONE;
		p->way = WAY_PLACES;
		return;
	}
	source = world_find(f->m->w, r->in->source_key);
	if (source != NULL && make_siblings(f->dead, source))
		p->chosen = key_dup(source->in->key, &p->arena);
	insert_place(f, 0, r);
}

/* ---- the operation ---- */

static enum err_code
find(struct failover *f)
{
	struct making *m = f->m;
	enum err_code code = make_known(m, m->r->server, &f->dead);
	struct making quiet = *m;

	if (code != ERR_NONE)
		return code;
	m->p->title = plan_text(m->p, "recover the replicas of the intermediate "
	    "source %s",
	    make_name(m, m->r->server));
	if (!instance_is_replica(f->dead->in))
		return err_set(m->err, ERR_INVALID,
		    "%s is not an intermediate source: it has no source",
		    make_name(m, m->r->server));
	quiet.err = NULL;
	if (make_source_of(&quiet, f->dead, &f->above) != ERR_NONE ||
	    !world_is_fresh(m->w, f->above))
		f->above = NULL;
	find_places(f);
	return ERR_NONE;
}

/* A place that somebody asked for is the only one. */
static enum err_code
go_to_target(struct failover *f)
{
	struct making *m = f->m;
	const struct member *to;
	enum err_code code = make_fresh(m, m->r->target, &to);

	if (code != ERR_NONE)
		return code;
	if (!make_is_source(f->dead, to))
		return make_orphans(m, f->dead, &to, 1);
	if (m->stage == 0 && one_rises(f, to))
		return ERR_NONE;
	return err_set(m->err, ERR_INVALID, "%s cannot replace %s: it cannot "
	    "replicate from any available source", make_name(m, to->in->key),
	    make_name(m, f->dead->in->key));
}

enum err_code
make_failover_intermediate(struct making *m)
{
	struct failover f = { .m = m };
	enum err_code code = find(&f);

	if (code != ERR_NONE)
		return code;
	if (m->stage == 0)
		make_gone(m, f.dead);
	if (!key_is_none(m->r->target))
		return go_to_target(&f);
	if (m->stage == 0 && one_rises(&f, who_rises(&f)))
		return ERR_NONE;
	if (m->p->way == WAY_ONE_RISES)
		add_risen(&f);
	return make_orphans(m, f.dead, f.place, f.places);
}
