/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The operation "promote" makes the server that an operator has chosen the
 * primary, from any state of its cluster. request.target is that server, and
 * request.number has the bits of enum promote_option.
 *
 * Each stage before the promotion checks the consent again. If a planned step
 * cannot fence a server or fetch transactions, the operation is rolled back, so
 * that it gives up no more than its plan has shown.
 */
#include "config.h"

#include <assert.h>

#include "control/ack_set.h"
#include "control/job.h"
#include "plan/failover/make_failover.h"
#include "plan/failover/survey.h"
#include "plan/rules/reach.h"
#include "plan/rules/semi.h"
#include "plan/sql.h"

/* Journals store these values. */
enum stage {
	STAGE_FENCE,  /* writers are fenced, and I/O threads stopped */
	STAGE_APPLY,  /* relay logs are applied */
	STAGE_FETCH,  /* the candidate catches up with the donor */
	STAGE_OPEN,   /* semi-sync replicas connect; the candidate is opened */
	STAGE_ATTACH, /* the other members are repointed */
};

static void
add_step(const struct survey *s, const struct surveyed *x, struct step step)
{
	step.server = make_held(s->m, x->m);
	step.to = PLAN_NOBODY;
	make_step(s->m, step);
}

/* Ends a track whose failure does not fail the operation. */
static void
end_optional_track(struct making *m, size_t first_step)
{
	for (size_t i = first_step; i < m->p->steps; i++)
		m->p->step[i].spare = true;
	make_trunk(m);
}

/* Whether x stays below the candidate, or below an intermediate source. */
static bool
keeps_source(const struct survey *s, const struct surveyed *x)
{
	const struct surveyed *source =
	    survey_find(s, x->found->in->source_key);

	if (source == NULL || x == s->candidate)
		return false;
	return source == s->candidate ||
	       (x != s->primary && source->reachable &&
		   source->row->role == ROLE_REPLICA &&
		   instance_is_replica(source->found->in) &&
		   !source->found->in->is_co_primary);
}

static bool
leaves_source(const struct survey *s, const struct surveyed *x)
{
	return x->reachable && !x->released && instance_is_replica(x->m->in) &&
	       !keeps_source(s, x);
}

/* ---- STAGE_FENCE ---- */

/* To follow the name of the server; or NULL. */
static const char *
why_ineligible(const struct survey *s)
{
	const struct instance *in = s->candidate->m->in;

	for (const struct surveyed *x = s->member; x < s->end; x++)
		if (x->reachable &&
		    (instance_is_group_member(x->m->in) || x->m->in->wsrep_on))
			return "belongs to a Group Replication or Galera "
			       "cluster, which chooses its writers itself";
	if (!in->log_bin || instance_is_binlog_server(in))
		return "has no binary log of its own. Choose another server";
	if (in->channels > 1)
		return "has several replication channels. Remove the others "
		       "first";
	return server_out_of_service(s->m->w->control, in);
}

/* The recorded primary also gets super_read_only, as in a forced failover. */
static void
fence(const struct survey *s, const struct surveyed *x)
{
	add_step(s, x,
	    (struct step){ .verb = DO_FENCE,
		.number = x == s->primary,
		.limit = MAKE_HASTE,
		.why = x == s->candidate ? "until it has caught up"
					 : "prevent split brain" });
}

static void
stop_receiver(const struct survey *s, const struct surveyed *x)
{
	size_t first = s->m->p->steps;

	make_track(s->m, x->m);
	add_step(s, x,
	    (struct step){ .verb = DO_STOP_RECEIVER,
		.limit = MAKE_HASTE,
		.why = "stop receiving and acknowledging transactions" });
	end_optional_track(s->m, first);
}

static void
fence_writers(const struct survey *s)
{
	const struct surveyed *t = s->candidate;

	add_step(s, t,
	    (struct step){ .verb = DO_READ,
		.limit = MAKE_HASTE,
		.why = "check that it is reachable" });
	for (const struct surveyed *x = s->member; x < s->end; x++) {
		if (!x->reachable)
			continue;
		make_held(s->m, x->m);
		/* The next stage compares what the candidate has after its
		 * fence. */
		if (x == t ? !x->m->in->read_only &&
				 (instance_is_replica(x->m->in) ||
				     s->donor != NULL)
			   : !x->m->in->read_only || x == s->primary)
			fence(s, x);
	}
	for (const struct surveyed *x = s->member; x < s->end; x++)
		if (leaves_source(s, x))
			stop_receiver(s, x);
}

static void
describe(const struct survey *s)
{
	struct plan *p = s->m->p;

	p->title =
	    s->candidate == s->primary
		? plan_text(p, "keep %s as the primary", s->candidate->name)
		: plan_text(p, "promote %s in place of %s", s->candidate->name,
		      make_name(s->m, s->record->primary));
	p->chosen = key_dup(s->candidate->row->key, &p->arena);
	p->leaves_source = true;
	make_bulk(s->m, MAKE_BULK_MAX);
	survey_describe(s);
	for (const struct surveyed *x = s->member; x < s->end; x++)
		if (x->released && survey_was_writer(s, x))
			plan_warn(p,
			    "%s was released, and is fenced too. To keep it as "
			    "a separate cluster, run split-cluster first",
			    x->name);
	if (s->donor != NULL && !s->donor->m->in->read_only)
		plan_warn(p,
		    "writes are blocked until %s has caught up with %s",
		    s->candidate->name, s->donor->name);
	if (s->candidate->m->in->gtid_errant[0] != '\0')
		plan_warn(p,
		    "%s has errant transactions, which will replicate to all "
		    "its replicas: %.300s",
		    s->candidate->name, s->candidate->m->in->gtid_errant);
	if (s->primary == NULL ||
	    world_find(s->m->w, s->record->primary) == NULL)
		plan_warn(p, "no hooks run, because the previous primary is "
			     "not in the inventory");
}

/* A server can start or restart at any time during the operation. */
static enum err_code
check_still_fenced(const struct survey *s)
{
	for (const struct surveyed *x = s->member; x < s->end; x++) {
		const struct surveyed *source;

		if (!x->reachable)
			continue;
		source = survey_find(s, x->m->in->source_key);
		if (x != s->candidate && !x->m->in->read_only)
			return err_set(s->m->err, ERR_BUSY,
			    "%s has become writable during the promotion. Run "
			    "promote again",
			    x->name);
		if (leaves_source(s, x) && x->m->in->io_running &&
		    (source == NULL || !source->reachable))
			return err_set(s->m->err, ERR_BUSY,
			    "%s still receives from a source that is not "
			    "fenced. Stop its I/O thread, and run promote "
			    "again",
			    x->name);
	}
	return ERR_NONE;
}

/* ---- STAGE_APPLY and STAGE_FETCH ---- */

static void
apply_relay_log(const struct survey *s, const struct surveyed *x)
{
	if (survey_can_apply(s, x) && !reach_is_applied(x->m->in))
		make_drain(s->m, x->m, "apply the relay log");
}

static void
fetch_from_donor(const struct survey *s)
{
	struct making *m = s->m;
	const struct surveyed *t = s->candidate;
	size_t first = m->p->steps;
	enum err_code code;

	apply_relay_log(s, s->donor);
	if (!t->m->in->read_only)
		fence(s, t);
	code = make_replicate_from(m, t->m, s->donor->m);
	for (size_t i = first; i < m->p->steps; i++)
		if (m->p->step[i].verb == DO_CHANGE_SOURCE)
			m->p->step[i].why = "it has more transactions";
	assert(code == ERR_NONE); /* survey_find_donor() has planned the same */
	(void)code;
	add_step(s, t,
	    (struct step){ .verb = DO_WAIT_FOR,
		.at = { .kind = AT_OWN_OF,
		    .server = make_held(m, s->donor->m) },
		.limit = make_patience(m, t->m),
		.why = "fetch the missing transactions" });
	m->p->donor = key_dup(s->donor->row->key, &m->p->arena);
}

static void
complete_candidate(const struct survey *s)
{
	const struct surveyed *t = s->candidate;

	if (s->donor != NULL)
		fetch_from_donor(s);
	if (s->donor != NULL || instance_is_replica(t->m->in))
		add_step(s, t,
		    (struct step){
			.verb = DO_STOP, .why = "a primary has no source" });
	if (s->primary != NULL && s->primary != t)
		make_fence_hooks(s->m, s->record->primary, t->m, NULL);
}

/* ---- replicas ---- */

/* Why x cannot replicate from the candidate; NULL if that can be tried. */
static const char *
why_left_behind(const struct survey *s, const struct surveyed *x)
{
	const struct surveyed *t = s->candidate;

	if (!x->reachable)
		return "unreachable";
	if (x->excess.kind == EXCESS_KNOWN)
		return plan_text(s->m->p,
		    "has transactions that %s lacks. Copy any changes that you "
		    "need, then rebuild it",
		    t->name);
	if (survey_shares_gtids(s, x))
		return plan_text(s->m->p,
		    "may have other transactions than %s under the same GTIDs. "
		    "Rebuild it",
		    t->name);
	return NULL;
}

/* Whether x is repointed as in a failover. Other members rejoin. */
static bool
is_plain_replica(const struct survey *s, const struct surveyed *x)
{
	return x->row->role == ROLE_REPLICA && instance_is_replica(x->m->in) &&
	       x->excess.kind == EXCESS_NONE && !survey_is_rewound(s, x) &&
	       !survey_was_writer(s, x);
}

/* Where a sibling without GTID continues. It holds until the first write. */
static struct make_spot
position_for(const struct survey *s, const struct surveyed *x)
{
	const struct member *t = s->candidate->m;
	struct make_spot spot = {
		.old = t, .old_serves = true, .in_old.file = "", .own.file = ""
	};

	if (!t->in->read_only)
		return spot;
	spot.own = t->in->self_coord;
	if (x == s->donor)
		spot.in_old = x->m->in->exec_coord;
	else if (make_siblings(x->m, t))
		spot.in_old = t->in->exec_coord;
	else if (s->donor != NULL && make_siblings(x->m, s->donor->m))
		spot.in_old = s->donor->m->in->exec_coord;
	return spot;
}

static void
leave_behind(const struct survey *s, const struct surveyed *x, const char *why)
{
	if (key_eq(x->row->key, s->m->r->server))
		plan_leave_out(s->m->p, x->row->key, "%s", why);
	else
		plan_lose(s->m->p, x->row->key, "%s", why);
}

/* A delayed replica that was stopped may be needed as it is. */
static void
start_replication(const struct survey *s, const struct surveyed *x)
{
	if (semi_blocks_applier(x->m->in))
		make_source_side_off(s->m, x->m);
	if (x->m->in->sql_delay > 0)
		make_go_on(s->m, x->m);
	else
		add_step(s, x,
		    (struct step){ .verb = DO_START,
			.limit = MAKE_ATTACH,
			.why = "check that it connects to its source" });
}

static void
attach(const struct survey *s, const struct surveyed *x)
{
	const struct member *t = s->candidate->m;
	struct make_spot spot = position_for(s, x);
	size_t first = s->m->p->steps;
	struct err err = ERR_INIT;
	struct making m;

	if (keeps_source(s, x) && instance_is_running(x->m->in))
		return;
	make_track(s->m, x->m);
	m = *s->m;
	m.err = &err;
	if (keeps_source(s, x) && !sql_is_locked(x->m->in)) {
		make_stop(&m, x->m, 0, "reconnect now");
		start_replication(s, x);
	} else if (is_plain_replica(s, x) &&
		   make_turn(&m, x->m, t, &spot) == ERR_NONE) {
		start_replication(s, x);
	} else if (make_replicate_from(&m, x->m, t) != ERR_NONE) {
		m.p->steps = first;
		leave_behind(s, x, err.text);
	}
	end_optional_track(s->m, first);
}

/* ---- STAGE_OPEN ---- */

/* The candidate with the semi-sync settings that the cluster had. */
static const struct member *
with_cluster_durability(const struct survey *s)
{
	struct arena *a = &s->m->p->arena;
	struct instance *in = arena_alloc(a, sizeof *in);
	struct member *copy = arena_alloc(a, sizeof *copy);
	const struct instance *found = s->candidate->found->in;
	uint64_t acks = record_tenure(s->m->w->control, s->record)->acks;

	if (acks == 0 && is_writable_root(found))
		acks = server_durability(found).acks;
	*in = *s->candidate->m->in;
	in->semi_sync_source_enabled = acks > 0;
	in->semi_sync_wait_count = acks;
	*copy = (struct member){ in, s->candidate->m->health };
	return copy;
}

static bool
will_follow(const struct survey *s, const struct surveyed *x)
{
	return x != s->candidate && !x->released &&
	       why_left_behind(s, x) == NULL;
}

static void
restore_semi_sync(const struct survey *s)
{
	struct making *m = s->m;
	const struct member *t = s->candidate->m;
	struct making_list direct = { .at = arena_alloc(&m->p->arena,
					  m->w->n *
					      sizeof(const struct member *)) };
	struct make_acks acks;

	for (const struct surveyed *x = s->member; x < s->end; x++)
		if (will_follow(s, x) &&
		    (!keeps_source(s, x) || make_is_source(t, x->m)))
			direct.at[direct.n++] = x->m;
	acks = make_semi_sync(m, with_cluster_durability(s), t, &direct, false);
	for (size_t i = 0; m->p->ack_members != NULL && i < direct.n; i++)
		if (!ack_list_has(m->p->ack_members, direct.at[i]->in->key) &&
		    make_will_acknowledge(m, direct.at[i]->in, t))
			m->p->ack_members = ack_list_add(m->p->ack_members,
			    direct.at[i]->in->key, &m->p->arena);
	make_semi_source(m, t, acks.wanted > 0);
}

/* The first commit needs its semi-sync replicas. No write waits for a backlog.
 */
static bool
connects_first(const struct survey *s, const struct surveyed *x)
{
	return s->m->p->acks > 0 && reach_is_applied(x->m->in) &&
	       make_will_acknowledge(s->m, x->m->in, s->candidate->m);
}

/* A replica without GTID needs position_for(), which the next stage lacks. */
static bool
is_attached_at_opening(const struct survey *s, const struct surveyed *x)
{
	return will_follow(s, x) && is_plain_replica(s, x) &&
	       (keeps_source(s, x) ||
		   may_speak(x->m->in, s->candidate->m->in) == MAY_NO_GTID ||
		   (connects_first(s, x) &&
		       may_replicate_gtid(s->m->w, x->m, s->candidate->m, NULL,
			   NULL) == ERR_NONE));
}

static void
make_writable_step(const struct survey *s, const char *why)
{
	add_step(s, s->candidate,
	    (struct step){ .verb = DO_WRITABLE,
		.needs = MUST(STOPPED),
		.limit = MAKE_HASTE,
		.why = why });
}

/* No later comparison can find these, so they stay marked until a rebuild. */
static void
list_reused(const struct survey *s)
{
	struct plan *p = s->m->p;
	struct key *keys =
	    arena_alloc(&p->arena, (size_t)(s->end - s->member) * sizeof *keys);

	p->reused = (struct keys){ .at = keys };
	for (const struct surveyed *x = s->member; x < s->end; x++)
		if (!x->released && survey_shares_gtids(s, x))
			keys[p->reused.n++] = key_dup(x->row->key, &p->arena);
}

static void
open_candidate(const struct survey *s)
{
	struct making *m = s->m;
	const struct surveyed *t = s->candidate;

	assert((m->p->consent & ~(unsigned)m->r->number) == 0);
	restore_semi_sync(s);
	list_reused(s);
	for (const struct surveyed *x = s->member; x < s->end; x++) {
		if (is_attached_at_opening(s, x) && connects_first(s, x))
			attach(s, x);
		if (x == t || x->released || will_follow(s, x))
			continue;
		leave_behind(s, x, why_left_behind(s, x));
		/* It would connect once the candidate has reused its GTIDs. */
		if (x->reachable && make_is_source(t->m, x->m))
			stop_receiver(s, x);
	}
	if (m->p->unfenced.n > 0 && reach_is_applied(t->m->in))
		make_lock_out(m, t->m);
	m->p->no_return = (unsigned)m->p->steps;
	make_writable_step(s, "promotion");
	if (!key_is_none(t->m->in->source_key))
		add_step(s, t,
		    (struct step){ .verb = DO_RESET_REPLICA,
			.number = 1,
			.limit = MAKE_HASTE,
			.why = "it must not reconnect to its source" });
	for (const struct surveyed *x = s->member; x < s->end; x++)
		if (is_attached_at_opening(s, x) && !connects_first(s, x))
			attach(s, x);
}

/* ---- STAGE_ATTACH ---- */

static bool
was_handled(const struct survey *s, const struct surveyed *x)
{
	const struct plan *p = s->m->p;

	for (size_t i = 0; i < p->left_outs; i++)
		if (key_eq(p->left_out[i].key, x->row->key))
			return true;
	return failover_lost_why(p, x->row->key) != NULL ||
	       (x->reachable && make_is_source(s->candidate->m, x->m) &&
		   (instance_is_running(x->m->in) || is_plain_replica(s, x)));
}

static void
attach_remaining(const struct survey *s)
{
	if (s->candidate->m->in->read_only)
		make_writable_step(
		    s, "the new primary has restarted since its promotion");
	for (const struct surveyed *x = s->member; x < s->end; x++) {
		if (x == s->candidate || x->released || was_handled(s, x))
			continue;
		if (will_follow(s, x))
			attach(s, x);
		else
			leave_behind(s, x, why_left_behind(s, x));
	}
}

/* ---- the operation ---- */

enum err_code
make_chosen(struct making *m)
{
	struct survey s;
	/* A journal has the chosen server, but not the request. */
	enum err_code code = survey_open(
	    &s, m, m->stage == STAGE_FENCE ? m->r->target : m->p->chosen);

	if (code != ERR_NONE)
		return code;
	if (m->stage == STAGE_FENCE && why_ineligible(&s) != NULL)
		return err_set(m->err, ERR_INVALID,
		    "%s cannot be promoted: it %s", s.candidate->name,
		    why_ineligible(&s));
	if (m->stage == STAGE_ATTACH)
		survey_keep_errant(&s);
	survey_compare(&s, m->stage <= STAGE_FETCH
			       ? survey_find_donor(&s)
			       : survey_find(&s, m->p->donor));
	if (m->stage == STAGE_ATTACH) {
		attach_remaining(&s);
		return ERR_NONE;
	}
	if ((m->stage != STAGE_FENCE && check_still_fenced(&s) != ERR_NONE) ||
	    survey_check_consent(&s) != ERR_NONE)
		return m->err->code;
	switch (m->stage) {
	case STAGE_FENCE:
		describe(&s);
		fence_writers(&s);
		break;
	case STAGE_APPLY:
		apply_relay_log(&s, s.candidate);
		if (s.donor != NULL)
			apply_relay_log(&s, s.donor);
		break;
	case STAGE_FETCH: complete_candidate(&s); break;
	default: open_candidate(&s);
	}
	m->p->stage = m->stage + 1;
	return ERR_NONE;
}
