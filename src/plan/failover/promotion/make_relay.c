/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Binlog servers keep the log of a primary under its names, and pass it on.  When
 * that dies they go on with the log of its successor, which begins with the next
 * file: those who replicate from them do not notice, and are not touched.
 *
 *	a, dead, ended at bin.000041:977; c is promoted, and begins bin.000042
 *	s, a binlog server, has it up to there, and goes on with c's bin.000042
 *	t, another one, has less: it gets the rest, and all that follows, from s
 *
 * That is so where places are files and positions.  With GTID replicas of binlog
 * servers follow the successor as all others do.
 *
 * From: logic/topology_recovery.go, 3.2.6, recoverDeadMasterInBinlogServerTopology.
 */
#include "config.h"

#include "plan/make.h"
#include "topology/position/coord.h"

static bool
is_relay(const struct making *m, const struct member *old,
    const struct member *r)
{
	return make_is_bls(r) && make_is_source(old, r) && !instance_uses_gtid(r->in) &&
	    world_is_fresh(m->w, r) &&
	    coord_comparable(&r->in->self_coord, &old->in->self_coord);
}

const struct member *
make_relay(const struct making *m, const struct member *old)
{
	const struct member *most = NULL;

	for (size_t i = 0; i < m->w->n; i++) {
		const struct member *r = m->w->at[i];

		if (is_relay(m, old, r) && (most == NULL || coord_cmp(
			&r->in->self_coord, &most->in->self_coord) > 0))
			most = r;
	}
	return most;
}

bool
make_is_fed(const struct making *m, const struct member *old,
    const struct member *r)
{
	for (int i = 0; i < MAKE_HOPS_MAX && instance_is_replica(r->in); i++) {
		r = world_find(m->w, r->in->source_key);
		if (r == NULL || !make_is_bls(r) || !world_is_fresh(m->w, r))
			return false;
		if (is_relay(m, old, r))
			return true;
	}
	return false;
}

bool
make_has_log(const struct making *m, const struct member *old,
    const struct member *r)
{
	const struct member *source = instance_is_replica(r->in) ?
	    world_find(m->w, r->in->source_key) : NULL;

	return make_is_source(old, r) || (source != NULL &&
	    make_is_bls(source) && coord_comparable(&r->in->exec_coord,
		&old->in->self_coord));
}

bool
make_can_relay(const struct making *m, const struct member *old,
    const struct making_list *list)
{
	bool any = false;

	for (size_t i = 0; i < list->n; i++) {
		if (instance_uses_gtid(list->at[i]->in))
			return false;
		any |= make_is_fed(m, old, list->at[i]);
	}
	return any;
}

bool
make_outruns(const struct member *r, const struct member *relay)
{
	const struct coord *got = &r->in->read_coord;
	const struct coord *end = &relay->in->self_coord;

	return !make_is_bls(r) &&
	    (!coord_comparable(got, end) || coord_cmp(got, end) > 0);
}

/* ---- the successor ---- */

const char *
make_cannot_go_on(const struct member *t, const struct member *relay,
    struct arena *a)
{
	struct coord is = t->in->self_coord, next;

	if (coord_next_file(&next, &relay->in->self_coord, a, NULL) !=
		ERR_NONE || !coord_comparable(&is, &next))
		return arena_printf(a, "the binlog servers cannot continue with "
		    "its binary log name %.200s", is.file);
	is.pos = next.pos;
	if (coord_cmp(&is, &next) > 0 || (t->in->log_replica_updates &&
		coord_eq(&is, &next)))
		return arena_printf(a, "its binary log %.200s is already past "
		    "%.200s, with which the binlog servers continue",
		    is.file, next.file);
	if (coord_files_apart(&is, &next) > MAKE_FLUSHES_MAX)
		return arena_printf(a, "its binary log %.200s is too far behind "
		    "%.200s, with which the binlog servers continue", is.file,
		    next.file);
	if (t->in->replicas.n > 0)
		return "it has replicas, and its binary logs would have to be "
		    "purged for the binlog servers";
	return NULL;
}

void
make_from_relay(struct making *m, const struct member *t,
    const struct member *relay)
{
	unsigned st = make_server(m, t), sr = make_held(m, relay);
	const char *name = make_name(m, relay->in->key);

	if (!make_is_source(relay, t)) {
		make_step(m, (struct step){ .verb = DO_STOP, .server = st,
			.to = PLAN_NOBODY, .why =
			    "required to change the source" });
		make_step(m, (struct step){ .verb = DO_CHANGE_SOURCE,
			.server = st, .to = sr, .gtid = GTID_DENY,
			.at = { .kind = AT_EXECUTED_OF, .server = st },
			.needs = MUST(STOPPED) | MUST(MAY_REPLICATE),
			.why = plan_text(m->p,
			    "%s is the most advanced binlog server", name) });
	}
	make_step(m, (struct step){ .verb = DO_START, .server = st,
		.to = PLAN_NOBODY, .limit = MAKE_ATTACH,
		.why = "fetch the missing transactions" });
	make_step(m, (struct step){ .verb = DO_WAIT_FOR, .server = st,
		.to = PLAN_NOBODY, .at = { .kind = AT_OWN_OF, .server = sr },
		.limit = make_patience(m, t),
		.why = plan_text(m->p, "catch up with %s", name) });
	make_step(m, (struct step){ .verb = DO_STOP, .server = st,
		.to = PLAN_NOBODY, .why = "a primary has no source" });
}

void
make_next_log(struct making *m, const struct member *t,
    const struct member *relay)
{
	unsigned st = make_server(m, t);
	struct coord next;

	if (coord_next_file(&next, &relay->in->self_coord, &m->p->arena,
		NULL) != ERR_NONE)
		return; /* make_cannot_go_on() */
	make_step(m, (struct step){ .verb = DO_FLUSH_LOGS, .server = st,
		.to = PLAN_NOBODY, .text = next.file,
		.why = "the binlog servers continue with this file" });
	make_step(m, (struct step){ .verb = DO_PURGE_LOGS, .server = st,
		.to = PLAN_NOBODY, .text = next.file,
		.why = "older files have the same names as files on the binlog "
		    "servers" });
}

/* ---- who follows ---- */

enum make_stand
make_place(struct making *m, const struct member *r,
    const struct member *relay, struct coord *next)
{
	const struct coord *end = &relay->in->self_coord;
	const struct coord *is = make_is_bls(r) ? &r->in->self_coord :
						  &r->in->exec_coord;

	coord_next_file(next, end, &m->p->arena, NULL);
	if (coord_eq(is, end))
		return MAKE_LEVEL;
	return !make_is_bls(r) && r->in->sql_delay == 0 &&
	    coord_eq(&r->in->read_coord, end) ? MAKE_NEARLY : MAKE_BEHIND;
}
