/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replicas of an old primary go below its successor, each in the way that fits
 * it: by GTID; from the place where the successor stood before it was written
 * to; by markers; or where earlier moves showed that two places are the same.
 */
#include "config.h"

#include "control/record.h"
#include "plan/make.h"
#include "plan/rules/reach.h"
#include "topology/position/coord.h"
#include "topology/position/compare.h"

/* To be moved by file: what both have executed decides. */
struct following {
	struct making *m;
	const struct member *r, *t;
	const struct make_spot *spot;
	struct step change;
	const struct coord *until; /* it is there, or applies until there; or
				    * NULL */
	bool match;
	bool gtid; /* it continues by GTID */
};

const char *
make_ahead(struct making *m, const struct member *r, const struct member *t,
    const struct member *old)
{
	struct arena *a = &m->p->arena;
	const char *text = NULL;
	enum history_order o;
	struct reach x, y;

	reach_init(&x, r->in, old->in, NULL, a);
	reach_discount_own(&x, m->w, r->in, old->in, a);
	reach_init(&y, t->in, old->in, NULL, a);
	o = reach_cmp(&x, &y);
	if (o == HISTORY_AHEAD || o == HISTORY_DIVERGED)
		text = reach_text(&x, a);
	return text;
}

/*
 * A replica of the successor may have replicated from the failed primary for a while,
 * and have received more. It would continue after the gap, and lack what the successor
 * writes until then. In a running chain, more only means that it was probed later.
 */
void
make_lose_ahead(struct making *m, const struct member *t, const struct member *old)
{
	const struct member *before = plan_found(m->p, m->w, t->in->key)->known;

	for (size_t i = 0; i < m->w->n; i++) {
		const struct member *r = m->w->at[i];
		bool later = r->in->io_running && (m->w->failure_assumed ||
		    (before != NULL && before->in->io_running &&
			r->health.last_seen.us > t->health.last_seen.us));
		const char *has = later || !make_is_source(t, r) ||
			!world_is_fresh(m->w, r) ? NULL : make_ahead(m, r, t, old);

		if (has != NULL)
			plan_lose(m->p, r->in->key,
			    "has received transactions that %s lacks: %.300s",
			    make_name(m, t->in->key), has);
	}
}

/* While the old one serves, more only means that it was read later. */
static bool
is_ahead(const struct following *f)
{
	const char *has = f->spot->old_serves ? NULL :
	    make_ahead(f->m, f->r, f->t, f->spot->old);

	if (has != NULL)
		err_set(f->m->err, ERR_INVALID, "has received transactions that "
		    "%s lacks: %.300s", make_name(f->m,
			f->t->in->key), has);
	return has != NULL;
}

/* The replica as it will be once it has applied its relay log. */
static const struct member *
as_applied(const struct following *f)
{
	struct arena *a = &f->m->p->arena;
	struct instance *in = arena_alloc(a, sizeof *in);
	struct member *r = arena_alloc(a, sizeof *r);

	*in = *f->r->in;
	in->executed_gtid_set = history_text(history_received(in, a), a);
	*r = *f->r;
	r->in = in;
	return r;
}

static bool
by_gtid(struct following *f)
{
	struct making *m = f->m;
	bool waits = m->p->leaves_source && f->r->in->sql_state == THREAD_RUNNING &&
	    make_needs_relay_log(m, f->r, f->t);

	if (may_speak(f->r->in, f->t->in) == MAY_NO_GTID || is_ahead(f))
		return false;
	if (may_replicate_gtid(m->w, waits ? as_applied(f) : f->r, f->t, NULL,
		m->err) != ERR_NONE)
		return false;
	f->gtid = true;
	f->change.gtid = GTID_NEUTRAL;
	/* The old source may pass on newer transactions than we know of. */
	if (!f->spot->old_follows)
		f->change.needs |= MUST(GTID_AVAILABLE);
	f->change.why = "GTID auto-positioning";
	return true;
}

/* It stands where the successor did, or can apply until there. */
static bool
by_spot(struct following *f)
{
	const struct coord *at = &f->r->in->exec_coord;
	const struct coord *got = &f->r->in->read_coord;
	const struct coord *to = &f->spot->in_old;

	if (coord_is_none(to) || coord_is_none(&f->spot->own) ||
	    coord_is_none(at) || !coord_comparable(at, to) ||
	    coord_cmp(at, to) > 0)
		return false;
	/* It would hold up everything until it is as far. */
	if (!coord_eq(at, to) && f->r->in->sql_delay > 0)
		return false;
	if (!f->spot->old_serves && !coord_eq(at, to) &&
	    (!coord_comparable(got, to) || coord_cmp(got, to) < 0))
		return false;
	f->until = to;
	f->change.gtid = GTID_DENY;
	f->change.at = (struct plan_at){ .kind = AT_GIVEN,
		.coord = f->spot->own };
	f->change.why = "both servers had executed the same transactions at this "
	    "position";
	return true;
}

static bool
by_equal(struct following *f)
{
	const struct world *w = f->m->w;
	struct coord own;

	if (w->equivalent == NULL || coord_is_none(&f->r->in->exec_coord) ||
	    f->r->in->sql_state == THREAD_RUNNING ||
	    make_is_note_stale(f->m, f->r->in, f->t->in->key) ||
	    !w->equivalent(w->equivalent_arg, f->r->in->source_key,
		&f->r->in->exec_coord, f->t->in->key, &own))
		return false;
	f->change.gtid = GTID_DENY;
	f->change.at = (struct plan_at){ .kind = AT_GIVEN, .coord = own };
	f->change.why = "an earlier operation recorded these positions as "
	    "equivalent";
	return true;
}

static bool
by_markers(struct following *f)
{
	if (!may_use_pseudo_gtid(f->m->w, f->r->in, f->t->in))
		return false;
	f->match = true;
	f->change.gtid = GTID_DENY;
	f->change.at = (struct plan_at){ .kind = AT_MATCHED_OF,
		.server = f->change.server };
	f->change.why = "continue after the last executed event";
	return true;
}

/*
 * An earlier attempt promoted it, and it failed before it was detached.  Its
 * position in the source's log does not cover what clients wrote to it.
 */
static bool
was_promoted(const struct following *f)
{
	const struct control *c = f->m->w->control;

	return f->m->p->leaves_source &&
	    (record_has_role(c, f->r->in->key, ROLE_FORMER_PRIMARY) ||
		record_has_role(c, f->r->in->key, ROLE_PRIMARY));
}

static bool
by_position(struct following *f)
{
	return !was_promoted(f) && (by_spot(f) || by_equal(f));
}

/*
 * The last resort of a failover: a MariaDB replica maintains gtid_slave_pos also
 * while it replicates by binlog position.
 */
static bool
by_enabling_gtid(struct following *f)
{
	struct instance in = *f->r->in;
	struct member r = *f->r;

	if (!f->m->p->leaves_source || was_promoted(f) || !may_is_mariadb(&in) ||
	    !may_is_mariadb(f->t->in) || in.mariadb_slave_pos[0] == '\0' ||
	    is_ahead(f))
		return false;
	in.using_mariadb_gtid = true;
	in.using_gtid_text = "Slave_Pos";
	r.in = &in;
	if (may_replicate_gtid(f->m->w, &r, f->t, NULL, f->m->err) != ERR_NONE)
		return false;
	f->change.gtid = GTID_FORCE;
	f->change.why = "no binlog position is known, so GTID is enabled";
	return true;
}

/* The successor's log begins where that of binlog servers ends: who is there
 * goes on with it, and others get the rest from the one that has most. */
static void
by_next_file(struct following *f)
{
	struct making *m = f->m;
	const struct member *relay = f->spot->relay, *source;
	struct coord next = { .file = "" };
	enum make_stand stand = make_place(m, f->r, relay, &next);

	f->change.gtid = GTID_DENY;
	f->change.needs = MUST(STOPPED);
	/* The binlog server that it leaves may be dead as well. */
	source = world_find(m->w, f->r->in->source_key);
	if (source != NULL && !world_is_fresh(m->w, source))
		m->p->server[make_named(m, source->in->key)].reached = false;
	if (stand == MAKE_BEHIND) {
		f->change.to = make_held(m, relay);
		f->change.at = (struct plan_at){ .kind = AT_EXECUTED_OF,
			.server = f->change.server };
		f->change.why = plan_text(m->p, "%s has the missing events at "
		    "the same positions", make_name(m, relay->in->key));
		return;
	}
	if (stand == MAKE_NEARLY)
		f->until = &relay->in->self_coord;
	f->change.at = (struct plan_at){ .kind = AT_GIVEN, .coord = next };
	f->change.why = "the binary log of the new primary begins here";
}

static enum err_code
refuse(const struct following *f)
{
	const struct coord *at = &f->r->in->exec_coord;
	char is[COORD_TEXT_MAX], was[COORD_TEXT_MAX];

	if (f->m->err->code != ERR_NONE)
		return f->m->err->code;
	if (was_promoted(f))
		return err_set(f->m->err, ERR_UNSUPPORTED,
		    "was promoted earlier and may have accepted writes; without "
		    "GTID it cannot be compared with %s. Reprovision it",
		    make_name(f->m, f->t->in->key));
	if (f->r->in->sql_delay > 0)
		return err_set(f->m->err, ERR_UNSUPPORTED,
		    "has SOURCE_DELAY=%llu, and without GTID it can replicate "
		    "from %s only after applying its relay log",
		    (unsigned long long)f->r->in->sql_delay,
		    make_name(f->m, f->t->in->key));
	if (!coord_is_none(at) && coord_comparable(at, &f->spot->in_old) &&
	    coord_cmp(at, &f->spot->in_old) > 0)
		return err_set(f->m->err, ERR_INVALID,
		    "is ahead of %s: executed up to %.150s, compared with %.150s",
		    make_name(f->m, f->t->in->key), coord_text(at, is),
		    coord_text(&f->spot->in_old, was));
	return err_set(f->m->err, ERR_UNSUPPORTED, "cannot be repointed to %s: "
	    "no common GTID, Pseudo-GTID or known binlog position",
	    make_name(f->m, f->t->in->key));
}

/* Who was found stopped stays so. */
void
make_go_on(struct making *m, const struct member *r)
{
	unsigned sr = make_server(m, r);
	const struct member *was = m->p->server[sr].known;
	const struct instance *in = was != NULL ? was->in : r->in;

	if (!make_is_to_run(m, in))
		make_restore(m, sr, true);
	else
		make_step(m, (struct step){ .verb = DO_START, .server = sr,
			.to = PLAN_NOBODY, .limit = MAKE_ATTACH,
			.why = "check that it connects to the new source" });
}

static void
append(struct following *f)
{
	struct making *m = f->m;
	unsigned sr = f->change.server, st = f->change.to;

	if (f->gtid && m->p->leaves_source && f->r->in->sql_state == THREAD_RUNNING)
		make_apply_relay_log(m, f->r, f->t);
	make_stop(m, f->r, MUST(NOT_IN_GROUP), "required to change the source");
	if (f->until != NULL)
		make_step(m, (struct step){ .verb = DO_START_UNTIL,
			.server = sr, .to = PLAN_NOBODY,
			.at = { .kind = AT_GIVEN, .coord = *f->until },
			/* The old source may live, and count on it. */
			.number = m->p->leaves_source,
			.needs = MUST(STOPPED), .limit = make_patience(m, f->r),
			.why = "reach the position of the new primary" });
	if (f->match)
		make_step(m, (struct step){ .verb = DO_MATCH, .server = sr,
			.to = st, .needs = MUST(STOPPED),
			.why = "find its position on the new primary" });
	make_step(m, f->change);
}

enum err_code
make_turn(struct making *m, const struct member *r, const struct member *t,
    const struct make_spot *spot)
{
	struct following f = { .m = m, .r = r, .t = t, .spot = spot };

	err_clear(m->err);
	if (spot->relay == NULL && make_is_bls(r))
		return err_set(m->err, ERR_UNSUPPORTED, "is a binlog server, and "
		    "the binary log of %s does not continue its own",
		    make_name(m, t->in->key));
	/* Else who does not log what it replicates may be promoted. */
	if (spot->relay == NULL && make_may_replicate(m, r, t) != ERR_NONE)
		return m->err->code;
	f.change = (struct step){ .verb = DO_CHANGE_SOURCE,
		.server = make_server(m, r), .to = make_held(m, t),
		/* An answer that is lost must not hold up a failover, and with
		 * it the next one. */
		.limit = m->p->leaves_source ? MAKE_FOLLOW : DUR_ZERO,
		.needs = MUST(MAY_REPLICATE) |
		    (m->p->leaves_source ? 0 : MUST(STOPPED)) };
	if (spot->relay != NULL)
		by_next_file(&f);
	else if (!by_gtid(&f) && (m->err->code != ERR_NONE ||
		(!by_position(&f) && !by_markers(&f) && !by_enabling_gtid(&f))))
		return refuse(&f);
	/* It may have restarted, and listened to the old one again. */
	if (m->p->leaves_source && spot->relay == NULL)
		f.change.needs |= MUST(NOTHING_MORE);
	append(&f);
	return ERR_NONE;
}

void
make_other_channels_follow(struct making *m, const struct member *old,
    const struct member *t)
{
	for (size_t i = 0; i < m->w->n; i++) {
		const struct member *r = m->w->at[i];

		if (!instance_has_other_source(r->in, old->in->key))
			continue;
		make_track(m, r);
		make_step(m, (struct step){ .verb = DO_CHANGE_SOURCE,
			.server = make_server(m, r), .to = make_server(m, t),
			.number = CHANGE_OTHER_CHANNEL,
			.text = make_name(m, old->in->key), .limit = MAKE_ATTACH,
			.why = "only the channel from the former primary is "
			    "repointed" });
	}
	make_trunk(m);
}

enum err_code
make_follow(struct making *m, const struct member *r, const struct member *t,
    const struct make_spot *spot)
{
	enum err_code code = make_turn(m, r, t, spot);

	if (code == ERR_NONE)
		make_go_on(m, r);
	return code;
}
