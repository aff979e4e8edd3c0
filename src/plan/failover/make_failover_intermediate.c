/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An intermediate source is dead: its replicas go elsewhere.
 *
 * The best place is a sibling of the dead one in its data centre.  Where there
 * is none, one of the replicas takes its place, so that a far data centre is
 * still fed over one link.  Then siblings elsewhere, and last the source above.
 *
 * From: logic/topology_recovery.go, 3.2.6, RecoverDeadIntermediateMaster; who is
 * preferred is one strict order here, and each replica may go where it can.
 */
#include "config.h"

#include <string.h>

#include "plan/rules/candidate.h"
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
	size_t near; /* of them, siblings in its data centre */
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

static int
cmp_executed(const struct member *a, const struct member *b)
{
	return coord_comparable(&a->in->exec_coord, &b->in->exec_coord) ?
	    coord_cmp(&b->in->exec_coord, &a->in->exec_coord) : 0;
}

/* Who goes before whom: < 0 when a does. */
static int
cmp_siblings(const struct failover *f, const struct member *a,
    const struct member *b)
{
	const struct world *w = f->m->w;
	const char *env = f->dead->in->physical_environment;
	int d = is_near(f, b) - is_near(f, a);

	if (d == 0)
		d = note_lags(a->in->lag_seconds, 0, w->policy->lag) -
		    note_lags(b->in->lag_seconds, 0, w->policy->lag);
	if (d == 0 && w->control != NULL)
		d = (int)control_rule(w->control, a->in->key) -
		    (int)control_rule(w->control, b->in->key);
	if (d == 0)
		d = (strcmp(b->in->physical_environment, env) == 0) -
		    (strcmp(a->in->physical_environment, env) == 0);
	if (d == 0)
		d = (b->in->replicas.n > a->in->replicas.n) -
		    (b->in->replicas.n < a->in->replicas.n);
	if (d == 0)
		d = cmp_executed(a, b);
	return d != 0 ? d : key_cmp(a->in->key, b->in->key);
}

static void
find_places(struct failover *f)
{
	const struct world *w = f->m->w;

	f->place = arena_alloc(&f->m->p->arena, (w->n + 2) * sizeof *f->place);
	for (size_t i = 0; i < w->n; i++) {
		const struct member *s = w->at[i];
		size_t k = f->places;

		if (!can_replace(f, s))
			continue;
		for (; k > 0 && cmp_siblings(f, s, f->place[k - 1]) < 0; k--)
			f->place[k] = f->place[k - 1];
		f->place[k] = s;
		f->places++;
		f->near += is_near(f, s);
	}
	if (f->above != NULL)
		f->place[f->places++] = f->above;
}

/* ---- one of the replicas takes its place ---- */

/* Of those that can be moved at all, the best one; NULL: not worth it. */
static const struct member *
who_rises(struct failover *f)
{
	struct making quiet = *f->m;
	const struct member *found;
	struct making_list list;
	struct candidates c;
	size_t n = 0;

	quiet.err = NULL;
	if (make_is_bls(f->dead) || make_replicas(&quiet, f->dead, NULL, false,
		&list) != ERR_NONE)
		return NULL;
	for (size_t i = 0; i < list.n; i++)
		if (make_movable(&quiet, list.at[i]->in->key, &found) ==
			ERR_NONE &&
		    is_near(f, list.at[i]) && !make_is_bls(list.at[i]))
			list.at[n++] = list.at[i];
	if (n < 2 || candidate_choose(&c, f->m->w, f->dead, list.at, n,
		&f->m->p->arena, NULL) != ERR_NONE)
		return NULL;
	return c.chosen;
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

/* Who rose takes the others, if it did. */
static void
add_risen(struct failover *f)
{
	const struct member *r = world_find(f->m->w, f->m->p->chosen);

	if (r == NULL || !world_is_fresh(f->m->w, r) ||
	    make_is_source(f->dead, r)) {
		f->m->p->chosen = KEY_NONE;
		f->m->p->way = WAY_PLACES;
		return;
	}
	memmove(f->place + 1, f->place, f->places * sizeof *f->place);
	f->place[0] = r;
	f->places++;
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
	if (m->stage == 0 && f.near == 0 && one_rises(&f, who_rises(&f)))
		return ERR_NONE;
	if (m->p->way == WAY_ONE_RISES)
		add_risen(&f);
	return make_orphans(m, f.dead, f.place, f.places);
}
