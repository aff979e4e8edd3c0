/* SPDX-License-Identifier: Apache-2.0 */
/* What replicas have, and who has more; see reach.h. */
#include "config.h"

#include "plan/rules/reach.h"

#include <string.h>

#include "base/mem.h"
#include "topology/position/coord.h"

/* ---- MySQL ---- */

static void
add_text(struct gtid_set *set, const char *text)
{
	struct gtid_set more, sum;

	gtid_set_init(&more);
	gtid_set_init(&sum);
	if (gtid_set_parse(&more, text, NULL) == ERR_NONE) {
		gtid_set_union(&sum, set, &more);
		gtid_set_copy(set, &sum);
	}
	gtid_set_fini(&more);
	gtid_set_fini(&sum);
}

static void
take_text(struct gtid_set *set, const char *text)
{
	struct gtid_set less, rest;

	gtid_set_init(&less);
	gtid_set_init(&rest);
	if (text[0] != '\0' && gtid_set_parse(&less, text, NULL) == ERR_NONE) {
		gtid_set_subtract(&rest, set, &less);
		gtid_set_copy(set, &rest);
	}
	gtid_set_fini(&less);
	gtid_set_fini(&rest);
}

static const char *
errant_set(const struct instance *in, const struct instance *old,
    const struct instance *heir, struct arena *a)
{
	struct gtid_set errant;
	struct gtid_uuid own;
	const char *text;
	struct buf b;

	gtid_set_init(&errant);
	buf_init(&b);
	if (gtid_set_parse(&errant, in->gtid_errant, NULL) == ERR_NONE) {
		take_text(&errant, old->executed_gtid_set);
		if (gtid_uuid_parse(&own, old->server_uuid, NULL) == ERR_NONE)
			gtid_set_remove_uuid(&errant, own);
		if (heir != NULL && gtid_uuid_parse(&own, heir->server_uuid,
			NULL) == ERR_NONE)
			gtid_set_remove_uuid(&errant, own);
		gtid_set_text(&errant, &b);
	}
	text = arena_strdup(a, buf_text(&b));
	buf_fini(&b);
	gtid_set_fini(&errant);
	return text;
}

/* ---- MariaDB ---- */

static const char *
errant_pos(const struct instance *in, const struct instance *old,
    const struct instance *heir, struct arena *a)
{
	struct mariadb_pos errant, had;
	struct mariadb_gtid *left;
	const char *text;
	struct buf b;
	size_t n = 0;

	if (mariadb_pos_parse(&errant, in->gtid_errant, a, NULL) != ERR_NONE ||
	    mariadb_pos_parse(&had, old->mariadb_binlog_pos, a, NULL) !=
		ERR_NONE)
		return in->gtid_errant;
	left = arena_alloc(a, (errant.n + 1) * sizeof *left);
	for (size_t i = 0; i < errant.n; i++)
		if (errant.at[i].server != old->server_id &&
		    (heir == NULL || errant.at[i].server != heir->server_id) &&
		    !mariadb_pos_reached(had, errant.at[i]))
			left[n++] = errant.at[i];
	buf_init(&b);
	mariadb_pos_text((struct mariadb_pos){ left, n }, &b);
	text = arena_strdup(a, buf_text(&b));
	buf_fini(&b);
	return text;
}

const char *
reach_errant(const struct instance *in, const struct instance *old,
    const struct instance *heir, struct arena *a)
{
	if (in->gtid_errant[0] == '\0')
		return "";
	return in->executed_gtid_set[0] != '\0' ?
	    errant_set(in, old, heir, a) : errant_pos(in, old, heir, a);
}

static void
reach_gtid(struct mariadb_gtid *at, size_t *n, const struct mariadb_gtid *g)
{
	for (size_t i = 0; i < *n; i++)
		if (at[i].domain == g->domain) {
			if (g->seq > at[i].seq)
				at[i] = *g;
			return;
		}
	at[(*n)++] = *g;
}

/* The furthest of each domain, of all that is known of it. */
static struct mariadb_pos
positions(const struct instance *in, struct arena *a)
{
	const char *text[] = { in->mariadb_binlog_pos, in->mariadb_slave_pos,
		in->mariadb_io_pos };
	struct mariadb_pos part[MEM_COUNT(text)];
	struct mariadb_gtid *at;
	size_t n = 0, most = 0;

	for (size_t i = 0; i < MEM_COUNT(text); i++) {
		if (mariadb_pos_parse(&part[i], text[i], a, NULL) != ERR_NONE)
			part[i].n = 0;
		most += part[i].n;
	}
	at = arena_alloc(a, (most + 1) * sizeof *at);
	for (size_t i = 0; i < MEM_COUNT(text); i++)
		for (size_t k = 0; k < part[i].n; k++)
			reach_gtid(at, &n, &part[i].at[k]);
	return (struct mariadb_pos){ at, n };
}

const char *
reach_position_text(const struct instance *in, struct arena *a)
{
	struct buf b = { 0 };
	const char *text;

	mariadb_pos_text(positions(in, a), &b);
	text = arena_strdup(a, buf_text(&b));
	buf_fini(&b);
	return text;
}

/* A multi-source replica has further domains, from its other sources. */
static struct mariadb_pos
in_domains_of(struct mariadb_pos pos, const struct instance *source,
    struct arena *a)
{
	struct mariadb_pos own = positions(source, a);
	struct mariadb_gtid *at = arena_alloc(a, (pos.n + 1) * sizeof *at);
	size_t n = 0;

	for (size_t i = 0; i < pos.n; i++)
		if (mariadb_pos_find(own, pos.at[i].domain) != NULL)
			at[n++] = pos.at[i];
	return (struct mariadb_pos){ at, n };
}

/*
 * Leaves out domains that a dump or an earlier cluster has left in gtid_slave_pos:
 * neither server has logged them, and the GTID is not from the other server. A
 * server without log_slave_updates offers no such proof.
 */
static struct mariadb_pos
in_used_domains(struct mariadb_pos pos, const struct instance *in,
    const struct instance *other, struct arena *a)
{
	struct mariadb_gtid *at = arena_alloc(a, (pos.n + 1) * sizeof *at);
	struct mariadb_pos own, logged;
	size_t n = 0;

	if (!in->log_replica_updates || !other->log_replica_updates ||
	    mariadb_pos_parse(&own, in->mariadb_binlog_pos, a, NULL) != ERR_NONE ||
	    mariadb_pos_parse(&logged, other->mariadb_binlog_pos, a, NULL) !=
		ERR_NONE || logged.n == 0)
		return pos;
	for (size_t i = 0; i < pos.n; i++)
		if (mariadb_pos_find(own, pos.at[i].domain) != NULL ||
		    mariadb_pos_find(logged, pos.at[i].domain) != NULL ||
		    pos.at[i].server == other->server_id)
			at[n++] = pos.at[i];
	return (struct mariadb_pos){ at, n };
}

/* The last of what it wrote itself since it replicated, in each domain. */
static struct mariadb_pos
written(const struct instance *in, struct arena *a)
{
	struct mariadb_pos log, replicated, own = { NULL, 0 };
	struct mariadb_gtid *at;

	if (mariadb_pos_parse(&log, in->mariadb_binlog_pos, a, NULL) !=
		ERR_NONE ||
	    mariadb_pos_parse(&replicated, in->mariadb_slave_pos, a, NULL) !=
		ERR_NONE)
		return own;
	own.at = at = arena_alloc(a, (log.n + 1) * sizeof *at);
	for (size_t i = 0; i < log.n; i++)
		if (log.at[i].server == in->server_id &&
		    !mariadb_pos_reached(replicated, log.at[i]))
			at[own.n++] = log.at[i];
	return own;
}

/*
 * Both count on from the same number: who has so much of the old source, or more, has
 * not got what its successor wrote.
 */
static bool
lacks_own(const struct reach *r, const struct reach *heir)
{
	for (size_t i = 0; i < heir->own.n; i++) {
		const struct mariadb_gtid *own = &heir->own.at[i];
		const struct mariadb_gtid *g = mariadb_pos_find(r->pos,
		    own->domain);

		if (g == NULL || g->seq < own->seq || g->server == r->old)
			return true;
	}
	return false;
}

/* ---- the whole ---- */

static struct coord
furthest(const struct instance *in)
{
	const struct coord *is = &in->exec_coord, *got = &in->read_coord;

	if (coord_is_none(is) || (coord_comparable(is, got) &&
		coord_cmp(got, is) > 0))
		return *got;
	return *is;
}

void
reach_init(struct reach *r, const struct instance *in,
    const struct instance *old, const struct instance *heir, struct arena *a)
{
	gtid_set_init(&r->set);
	add_text(&r->set, in->executed_gtid_set);
	add_text(&r->set, in->retrieved_gtid_set);
	if (!gtid_set_is_empty(&r->set))
		take_text(&r->set, reach_errant(in, old, heir, a));
	r->pos = r->has = r->own = (struct mariadb_pos){ NULL, 0 };
	if (heir != NULL && key_eq(heir->key, in->key))
		r->own = written(in, a);
	r->old = old->server_id;
	r->waits = !reach_is_applied(in);
	*(in->using_mariadb_gtid ? &r->pos : &r->has) = in->channels > 1 ?
	    in_domains_of(positions(in, a), old, a) :
	    in_used_domains(positions(in, a), in, old, a);
	r->at = furthest(in);
}

void
reach_fini(struct reach *r)
{
	gtid_set_fini(&r->set);
}

static enum reach_order
order(bool more, bool less)
{
	return more && less ? REACH_APART : more ? REACH_MORE :
	    less ? REACH_LESS : REACH_SAME;
}

/* Only b uses it, say: what a has received, and not executed, is in no position. */
static enum reach_order
cmp_mixed(const struct reach *a, const struct reach *b)
{
	enum mariadb_order o = mariadb_pos_cmp(a->pos.n > 0 ? a->pos : a->has,
	    b->pos.n > 0 ? b->pos : b->has);
	bool more = (o & MARIADB_AHEAD) != 0, less = (o & MARIADB_BEHIND) != 0;

	if ((!more && a->pos.n == 0 && a->waits) ||
	    (!less && b->pos.n == 0 && b->waits))
		return REACH_UNTOLD;
	return order(more, less);
}

/* Places in the log of one source; MariaDB tells them with GTID, too. */
static enum reach_order
cmp_places(const struct reach *a, const struct reach *b)
{
	int cmp;

	if (coord_is_none(&a->at) || coord_is_none(&b->at) ||
	    !coord_comparable(&a->at, &b->at))
		return REACH_UNTOLD;
	cmp = coord_cmp(&a->at, &b->at);
	return order(cmp > 0, cmp < 0);
}

enum reach_order
reach_cmp(const struct reach *a, const struct reach *b)
{
	enum reach_order mixed;

	if (!gtid_set_is_empty(&a->set) && !gtid_set_is_empty(&b->set))
		return order(!gtid_set_contains(&b->set, &a->set),
		    !gtid_set_contains(&a->set, &b->set));
	if (a->pos.n > 0 && b->pos.n > 0) {
		enum mariadb_order o = mariadb_pos_cmp(a->pos, b->pos);

		return order((o & MARIADB_AHEAD) != 0 || lacks_own(b, a),
		    (o & MARIADB_BEHIND) != 0 || lacks_own(a, b));
	}
	if ((a->pos.n > 0 && b->has.n > 0) || (a->has.n > 0 && b->pos.n > 0)) {
		mixed = cmp_mixed(a, b);
		if (mixed != REACH_UNTOLD)
			return mixed;
	}
	return cmp_places(a, b);
}

static bool
has_executed_set(const struct instance *in)
{
	struct gtid_set got, has;
	bool all;

	gtid_set_init(&got);
	gtid_set_init(&has);
	all = gtid_set_parse(&got, in->retrieved_gtid_set, NULL) == ERR_NONE &&
	    gtid_set_parse(&has, in->executed_gtid_set, NULL) == ERR_NONE &&
	    gtid_set_contains(&has, &got);
	gtid_set_fini(&got);
	gtid_set_fini(&has);
	return all;
}

/* The last of its own in that domain: those before are in its log, too. */
static bool
wrote(struct mariadb_pos own, const struct mariadb_gtid *g)
{
	const struct mariadb_gtid *last = mariadb_pos_find(own, g->domain);

	return last != NULL && last->server == g->server && last->seq >= g->seq;
}

bool
reach_has_pos(const struct instance *in, const char *pos)
{
	struct mariadb_pos want, has, own;
	struct arena a;
	bool all;

	arena_init(&a);
	all = mariadb_pos_parse(&want, pos, &a, NULL) == ERR_NONE &&
	    mariadb_pos_parse(&has, in->mariadb_slave_pos, &a, NULL) ==
		ERR_NONE &&
	    mariadb_pos_parse(&own, in->mariadb_current_pos, &a, NULL) ==
		ERR_NONE;
	for (size_t i = 0; all && i < want.n; i++)
		all = mariadb_pos_reached(has, want.at[i]) ||
		    wrote(own, &want.at[i]);
	arena_fini(&a);
	return all;
}

static bool
has_inherited_set(const struct instance *in, const struct instance *old)
{
	struct gtid_set want, has;
	struct gtid_uuid own;
	bool all;

	gtid_set_init(&want);
	gtid_set_init(&has);
	add_text(&want, old->executed_gtid_set);
	add_text(&has, in->executed_gtid_set);
	add_text(&has, in->retrieved_gtid_set);
	if (gtid_uuid_parse(&own, old->server_uuid, NULL) == ERR_NONE)
		gtid_set_remove_uuid(&want, own);
	all = gtid_set_is_empty(&has) || gtid_set_contains(&has, &want);
	gtid_set_fini(&want);
	gtid_set_fini(&has);
	return all;
}

/* All that is in old's log. */
static bool
has_place(const struct instance *in, const struct instance *old)
{
	const struct coord at = furthest(in), *end = &old->self_coord;

	return !key_eq(in->source_key, old->key) || coord_is_none(&at) ||
	    coord_is_none(end) || !coord_comparable(&at, end) ||
	    coord_cmp(&at, end) >= 0;
}

bool
reach_has_inherited(const struct instance *in, const struct instance *old,
    bool wrote)
{
	struct mariadb_pos want, has;
	struct arena a;
	bool all = true;

	if (in->executed_gtid_set[0] != '\0')
		return has_inherited_set(in, old);
	if (!in->using_mariadb_gtid && !wrote && !has_place(in, old))
		return false;
	arena_init(&a);
	has = positions(in, &a);
	/* What it received without GTID is in no position before it is applied. */
	if (mariadb_pos_parse(&want, old->mariadb_slave_pos, &a, NULL) !=
		ERR_NONE || !(in->using_mariadb_gtid || reach_is_applied(in)))
		want.n = 0;
	want = in_used_domains(want, old, in, &a);
	for (size_t i = 0; i < want.n; i++)
		all &= mariadb_pos_reached(has, want.at[i]);
	arena_fini(&a);
	return all;
}

/* What it wrote itself when it was a source is not in gtid_slave_pos. */
static bool
has_executed_pos(const struct instance *in)
{
	struct mariadb_pos got, has, own;
	struct arena a;
	bool all;

	arena_init(&a);
	all = mariadb_pos_parse(&got, in->mariadb_io_pos, &a, NULL) ==
		ERR_NONE &&
	    mariadb_pos_parse(&has, in->mariadb_slave_pos, &a, NULL) ==
		ERR_NONE &&
	    mariadb_pos_parse(&own, in->mariadb_current_pos, &a, NULL) ==
		ERR_NONE;
	for (size_t i = 0; all && i < got.n; i++)
		all = mariadb_pos_reached(has, got.at[i]) ||
		    mariadb_pos_reached(own, got.at[i]);
	arena_fini(&a);
	return all;
}

static bool
has_more_of_uuid(const struct instance *in, const struct instance *other,
    struct gtid_uuid uuid)
{
	struct gtid_set more;
	uint64_t all;
	bool yes;

	gtid_set_init(&more);
	add_text(&more, in->executed_gtid_set);
	take_text(&more, other->executed_gtid_set);
	take_text(&more, other->retrieved_gtid_set);
	all = gtid_set_count(&more);
	gtid_set_remove_uuid(&more, uuid);
	yes = gtid_set_count(&more) < all;
	gtid_set_fini(&more);
	return yes;
}

bool
reach_has_more_of(const struct instance *in, const struct instance *other,
    const struct instance *old, struct arena *a)
{
	struct mariadb_pos has, others = positions(other, a);
	struct gtid_uuid uuid;

	if (in->executed_gtid_set[0] != '\0')
		return gtid_uuid_parse(&uuid, old->server_uuid, NULL) ==
		    ERR_NONE && has_more_of_uuid(in, other, uuid);
	if (mariadb_pos_parse(&has, in->mariadb_slave_pos, a, NULL) != ERR_NONE)
		return false;
	for (size_t i = 0; i < has.n; i++)
		if (has.at[i].server == old->server_id &&
		    !mariadb_pos_reached(others, has.at[i]))
			return true;
	return false;
}

bool
reach_has_received(const struct instance *in, const char *pos)
{
	struct mariadb_pos want, has;
	struct arena a;
	bool all;

	arena_init(&a);
	has = positions(in, &a);
	all = mariadb_pos_parse(&want, pos, &a, NULL) == ERR_NONE;
	for (size_t i = 0; all && i < want.n; i++)
		all = mariadb_pos_reached(has, want.at[i]);
	arena_fini(&a);
	return all;
}

bool
reach_passes_successor(const struct instance *in,
    const struct instance *successor, const struct instance *old, struct arena *a)
{
	struct mariadb_pos has = positions(in, a), replicated;

	if (mariadb_pos_parse(&replicated, successor->mariadb_slave_pos, a,
		NULL) != ERR_NONE)
		return false;
	for (size_t i = 0; i < has.n; i++) {
		const struct mariadb_gtid *last = mariadb_pos_find(replicated,
		    has.at[i].domain);

		if (last != NULL && last->server == old->server_id &&
		    has.at[i].server == old->server_id && has.at[i].seq > last->seq)
			return true;
	}
	return false;
}

bool
reach_has_set_of(const struct instance *in, const struct instance *old)
{
	struct gtid_set lacks;
	bool all;

	gtid_set_init(&lacks);
	add_text(&lacks, old->executed_gtid_set);
	take_text(&lacks, in->executed_gtid_set);
	take_text(&lacks, in->retrieved_gtid_set);
	all = gtid_set_is_empty(&lacks);
	gtid_set_fini(&lacks);
	return all;
}

bool
reach_has_position_of(const struct instance *in, const struct instance *old)
{
	const struct coord at = furthest(in), *end = &old->self_coord;

	return reach_has_received(in, old->mariadb_binlog_pos) ||
	    (key_eq(in->source_key, old->key) && !coord_is_none(&at) &&
		coord_comparable(&at, end) && coord_cmp(&at, end) >= 0);
}

bool
reach_is_applied(const struct instance *in)
{
	if (in->retrieved_gtid_set[0] != '\0')
		return has_executed_set(in);
	if (in->using_mariadb_gtid && in->mariadb_io_pos[0] != '\0')
		return has_executed_pos(in);
	/* By MySQL's GTID places may end within a transaction. */
	if (in->using_oracle_gtid || coord_is_none(&in->read_coord))
		return true;
	return coord_eq(&in->read_coord, &in->exec_coord);
}

const char *
reach_text(const struct reach *r, struct arena *a)
{
	char at[COORD_TEXT_MAX];
	const char *text;
	struct buf b;

	buf_init(&b);
	if (!gtid_set_is_empty(&r->set))
		gtid_set_text(&r->set, &b);
	else if (r->pos.n > 0)
		mariadb_pos_text(r->pos, &b);
	else
		buf_str(&b, coord_text(&r->at, at));
	text = arena_strdup(a, buf_text(&b));
	buf_fini(&b);
	return text;
}
