/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a failed primary is known to have had and its successor lacks: from the
 * last good look at it, and from what anybody received of it.
 */
#include "config.h"

#include <stdlib.h>

#include "plan/make.h"
#include "plan/rules/reach.h"
#include "topology/position/coord.h"

struct losing {
	struct making *m;
	const struct member *old, *successor;
	const struct member **replica;
	size_t n;
};

/* ---- by GTID set ---- */

static void
add_set(struct gtid_set *had, const struct gtid_set *more)
{
	struct gtid_set sum;

	gtid_set_init(&sum);
	gtid_set_union(&sum, had, more);
	gtid_set_copy(had, &sum);
	gtid_set_fini(&sum);
}

static const char *
by_set(const struct losing *l)
{
	struct arena *a = &l->m->p->arena;
	struct gtid_set had, has, lost;
	const char *text;
	struct buf b;

	gtid_set_init(&had);
	gtid_set_init(&has);
	gtid_set_init(&lost);
	buf_init(&b);
	gtid_set_parse(&had, l->old->in->executed_gtid_set, NULL);
	gtid_set_parse(&has, l->successor->in->executed_gtid_set, NULL);
	for (size_t i = 0; i < l->n; i++) {
		struct reach r;

		reach_init(&r, l->replica[i]->in, l->old->in, NULL, a);
		add_set(&had, &r.set);
		reach_fini(&r);
	}
	gtid_set_subtract(&lost, &had, &has);
	gtid_set_text(&lost, &b);
	text = arena_strdup(a, buf_text(&b));
	buf_fini(&b);
	gtid_set_fini(&had);
	gtid_set_fini(&has);
	gtid_set_fini(&lost);
	return text;
}

/* ---- by MariaDB's positions ---- */

static void
add_domain(struct buf *b, const struct mariadb_gtid *had, uint64_t has)
{
	if (had->seq <= has)
		return;
	if (b->len > 0)
		buf_str(b, ", ");
	if (had->seq > has + 1)
		buf_printf(b, "%u-%u-%llu to ", had->domain, had->server,
		    (unsigned long long)has + 1);
	buf_printf(b, "%u-%u-%llu", had->domain, had->server,
	    (unsigned long long)had->seq);
}

/* The furthest place in a domain that anybody is known to have had. */
static void
reach_domain(struct mariadb_gtid *most, const struct mariadb_pos *pos)
{
	const struct mariadb_gtid *g = mariadb_pos_find(*pos, most->domain);

	if (g != NULL && g->seq > most->seq)
		*most = *g;
}

/*
 * Its latest there is its own, and the old one stands elsewhere: it was written to
 * apart from that one, and both count on from the same number.
 */
static bool
is_apart(const struct losing *l, const struct mariadb_gtid *old,
    struct mariadb_pos own)
{
	const struct mariadb_gtid *g = mariadb_pos_find(own, old->domain);

	return g != NULL && g->server == l->successor->in->server_id &&
	    (g->server != old->server || g->seq != old->seq);
}

static const char *
by_pos(const struct losing *l)
{
	struct arena *a = &l->m->p->arena;
	struct mariadb_pos old, has, own;
	const char *text;
	struct buf b;

	if (mariadb_pos_parse(&old, l->old->in->mariadb_binlog_pos, a, NULL) !=
		ERR_NONE ||
	    mariadb_pos_parse(&has, l->successor->in->mariadb_slave_pos, a,
		NULL) != ERR_NONE ||
	    mariadb_pos_parse(&own, l->successor->in->mariadb_binlog_pos, a,
		NULL) != ERR_NONE)
		return NULL;
	for (size_t i = 0; i < old.n; i++)
		if (is_apart(l, &old.at[i], own))
			return NULL;
	buf_init(&b);
	for (size_t i = 0; i < old.n; i++) {
		struct mariadb_gtid most = old.at[i];
		struct mariadb_gtid is = { most.domain, 0, 0 };

		for (size_t k = 0; k < l->n; k++) {
			struct reach r;

			reach_init(&r, l->replica[k]->in, l->old->in, NULL, a);
			reach_domain(&most, &r.pos);
			reach_fini(&r);
		}
		reach_domain(&is, &has);
		reach_domain(&is, &own);
		add_domain(&b, &most, is.seq);
	}
	text = arena_strdup(a, buf_text(&b));
	buf_fini(&b);
	return text;
}

/* ---- by place ---- */

static const char *
by_place(const struct losing *l)
{
	const struct coord *is = &l->successor->in->exec_coord;
	struct coord had = l->old->in->self_coord;
	char from[COORD_TEXT_MAX], to[COORD_TEXT_MAX];

	if (coord_is_none(is) || !coord_comparable(is, &had))
		return NULL;
	for (size_t i = 0; i < l->n; i++) {
		const struct coord *got = &l->replica[i]->in->read_coord;

		if (coord_comparable(got, &had) && coord_cmp(got, &had) > 0)
			had = *got;
	}
	if (coord_cmp(&had, is) <= 0)
		return "";
	return plan_text(l->m->p, "%.200s to %.200s in the binary log of %s",
	    coord_text(is, from), coord_text(&had, to),
	    make_name(l->m, l->old->in->key));
}

/* ---- the whole ---- */

/*
 * Another process saw it last: what it had then was written down up to a minute
 * before, so it may have had more.
 */
static void
doubt(struct making *m, const struct member *old)
{
	if (m->p->loss == NULL || m->p->loss[0] != '\0' ||
	    wall_sub(old->health.last_seen, m->w->started).us >= 0)
		return;
	m->p->loss = NULL;
	m->p->loss_why = plan_text(m->p, "%s has not been reachable since "
	    "orchestrator started", make_name(m, old->in->key));
}

bool
make_loss(struct making *m, const struct member *old,
    const struct member *successor)
{
	struct losing l = { .m = m, .old = old, .successor = successor };
	struct plan *p = m->p;
	bool none;

	l.replica = arena_alloc(&p->arena, (m->w->n + 1) * sizeof *l.replica);
	l.n = world_replicas(m->w, old->in->key, true, l.replica);
	if (old->health.last_seen.us == 0) {
		p->loss_why = plan_text(p, "orchestrator has never connected to %s",
		    make_name(m, old->in->key));
		return false;
	}
	if (old->in->executed_gtid_set[0] != '\0' &&
	    successor->in->executed_gtid_set[0] != '\0')
		p->loss = by_set(&l);
	else if (old->in->mariadb_binlog_pos[0] != '\0' &&
	    may_is_mariadb(successor->in))
		p->loss = by_pos(&l);
	else
		p->loss = by_place(&l);
	if (p->loss == NULL)
		p->loss_why = plan_text(p, "the position of %s in the binary log "
		    "of %s is unknown", make_name(m, successor->in->key),
		    make_name(m, old->in->key));
	none = p->loss != NULL && p->loss[0] == '\0';
	doubt(m, old);
	return none;
}
