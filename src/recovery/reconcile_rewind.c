/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rules for servers whose history went backwards, and for other servers at the
 * address of a member.
 */
#include "config.h"

#include <string.h>

#include "control/feature.h"
#include "recovery/known_history.h"
#include "recovery/reconcile_pass.h"

/* A writable primary that has been up for longer is in service, whatever it
 * lacks. Only an operator replaces it. */
enum { IN_SERVICE_AFTER_S = 600 };
/* The failover fences the primary itself, if it starts within this time. */
#define FAILOVER_FIRST DUR_S(1)

static bool
store_rewind(struct pass *p, const struct subject *s, const struct rewind *r)
{
	struct history had = history_parse(r->history, p->arena);

	if (feature_level(p->c) < FEATURE_4_1 ||
	    strlen(r->history) > CONTROL_LONG_MAX)
		return false;
	PASS_COMMAND(p, note_rewind, .key = s->key, .epoch = p->record->epoch,
	    .restarted = r->restarted,
	    .wiped = had.kind != HISTORY_WITHOUT_GTID &&
		     history_is_empty(history_common(
			 had, history_executed(s->in, p->arena), p->arena)),
	    .history = r->history, .owner = p->in->owner);
	return true;
}

/* Whether a server that was not a member before "since" replicates from s. */
static bool
has_outside_replica(const struct pass *p, const struct subject *s, wall_t since)
{
	for (size_t i = 0; i < s->in->replicas.n; i++) {
		const struct subject *r = pass_find(p, s->in->replicas.at[i]);

		if (r != NULL && r->row->role == ROLE_REPLICA &&
		    r->row->since.us > since.us && instance_is_running(r->in))
			return true;
	}
	return false;
}

/* ---- the primary ---- */

bool
rule_note_rewind(struct pass *p)
{
	const struct subject *s = &p->primary;
	const struct member *keeper;
	struct action *log;
	struct rewind r;

	if (!s->seen || s->row == NULL || rewind_of(p->c, s->key) != NULL ||
	    instance_is_group_member(s->in) || key_valid(s->in->source_key) ||
	    !known_history_lost(&r, p->w, p->record, s->m, p->arena))
		return false;
	p->undecided = true;
	/* A replica that was probed later than the primary proves nothing. */
	if (s->m->health.last_seen.us - s->m->health.latency.us < r.before.us) {
		pass_add(p, ACTION_PROBE, s->key);
		pass_wake(p, WAKE_SOON);
		return false;
	}
	if ((!r.restarted && !pass_confirmed(p)) || !store_rewind(p, s, &r))
		return false;
	keeper = known_history_keeper(p->w, p->record, s->in, r.history);
	log = pass_log(p, LOG_ERROR, "%s",
	    rewind_advice(&(struct control_rewind){ .history = r.history,
			      .restarted = r.restarted },
		s->in, keeper != NULL ? keeper->in : NULL, p->arena));
	log->audit_type = "primary-lost-transactions";
	return true;
}

/* Whether every replica is reachable and replicates. */
static bool
replicas_follow(const struct pass *p)
{
	for (size_t i = 0; i < p->others; i++) {
		const struct subject *s = &p->other[i];

		if (s->row->role == ROLE_REPLICA && s->m != NULL &&
		    (!s->seen || (key_eq(s->in->source_key, p->primary.key) &&
				     s->in->io_state != THREAD_RUNNING)))
			return false;
	}
	return true;
}

bool
rule_accept_history(struct pass *p)
{
	const struct subject *s = &p->primary;
	const struct control_rewind *rewind = rewind_of(p->c, s->key);
	struct control_cluster_record r = *p->record;
	struct history_gap gap;

	if (!s->seen)
		return false;
	r.identity = server_identity(s->in, p->arena);
	if (p->record->identity[0] == '\0' && r.identity[0] != '\0')
		return pass_update_cluster(p, &r, p->tenure);
	if (s->in->read_only ||
	    (rewind == NULL &&
		(p->undecided || strcmp(r.identity, p->record->identity) == 0)))
		return false;
	if (rewind == NULL) {
		/* Without GTIDs, only its replicas can vouch for its data. */
		if (history_executed(s->in, p->arena).kind ==
			HISTORY_WITHOUT_GTID &&
		    !replicas_follow(p))
			return false;
		return pass_may_adopt(p, s) &&
		       pass_adopt(p, s, false,
			   "a different, writable server with the same data "
			   "answers at its address");
	}
	pass_wake(p, WAKE_LATER);
	if (!replicas_follow(p) ||
	    known_history_keeper(p->w, p->record, s->in, rewind->history) !=
		NULL ||
	    !pass_may_adopt(p, s))
		return false;
	gap = history_missing(history_parse(rewind->history, p->arena),
	    history_executed(s->in, p->arena), p->arena);
	return pass_adopt(p, s, false,
	    arena_printf(p->arena,
		"its history went backwards, it is writable, and no replica "
		"has more. %s: %.1000s",
		gap.count > 0 ? "Transactions that no server has any more"
			      : "Its history before that",
		gap.count > 0 ? gap.text : rewind->history));
}

bool
rule_replace_rewound(struct pass *p)
{
	const struct subject *s = &p->primary;
	const struct control_rewind *rewind = rewind_of(p->c, s->key);

	if (rewind == NULL || !rewind->restarted || !s->seen ||
	    (!s->in->read_only && s->m->health.uptime >= IN_SERVICE_AFTER_S) ||
	    known_history_keeper(p->w, p->record, s->in, rewind->history) ==
		NULL ||
	    has_outside_replica(p, s, rewind->found))
		return false;
	pass_wake(p, WAKE_LATER);
	if (!pass_confirmed(p))
		return true;
	pass_add(p, ACTION_FAIL_OVER, s->key);
	/* Its new transactions would take the numbers of those it has lost. */
	if (!s->in->read_only && p->in->policy.managed &&
	    control_downtime(p->c, s->key) == NULL &&
	    wall_sub(p->w->now, rewind->found).us >= FAILOVER_FIRST.us &&
	    pass_operate(p, s, FOR_FENCE, "set-read-only", KEY_NONE) != NULL)
		pass_log(p, LOG_WARNING,
		    "Fencing the primary %s: it lacks transactions that its "
		    "replicas have",
		    s->name);
	return false;
}

/* ---- former primaries and lost replicas ---- */

/* Whether the server has data that only a copy of the cluster can give it. */
static bool
is_rebuilt(
    struct pass *p, const struct subject *s, const struct control_rewind *r)
{
	struct arena *a = p->arena;
	struct history has = history_executed(s->in, a);
	struct history had = history_parse(r->history, a);
	struct history cluster = history_committed(p->primary.in, a);
	struct history shared = history_common(cluster, has, a);
	const char *own = server_identity(s->in, a);

	if (instance_is_running(s->in) && pass_top(p, s->m) == p->primary.m)
		return true;
	if (history_is_empty(shared))
		return false;
	if (r->wiped && history_lacks(history_of_origin(has, own, a), has))
		return true;
	return history_contains(has, cluster) ||
	       history_lacks(
		   had, history_of_origin(has, p->record->identity, a));
}

/* A copy from an older backup is a rebuild; an empty server is not yet one. */
bool
rule_track_rebuild(struct pass *p, const struct subject *s)
{
	const struct control_rewind *rewind = rewind_of(p->c, s->key);

	if (!s->seen)
		return false;
	if (rewind == NULL)
		return subject_left_behind(s) && s->m->health.rewind != NULL &&
		       s->m->health.rewind->found.us > s->row->since.us &&
		       !instance_is_running(s->in) &&
		       history_parse(s->m->health.rewind->history, p->arena)
			       .kind != HISTORY_WITHOUT_GTID &&
		       history_is_empty(history_executed(s->in, p->arena)) &&
		       store_rewind(p, s, s->m->health.rewind);
	if (!p->primary.seen || !is_rebuilt(p, s, rewind))
		return false;
	PASS_COMMAND(p, end_rewind, .key = s->key, .owner = p->in->owner);
	return true;
}

bool
rule_separate_stranger(struct pass *p, const struct subject *s)
{
	struct command_create_cluster c;
	struct history known, common;
	struct buf b = { 0 };
	struct member *below;
	struct action *log;
	size_t n = 0;

	if (!subject_left_behind(s) || !s->seen || instance_is_replica(s->in) ||
	    p->record->recovery != 0 ||
	    !has_outside_replica(p, s, s->row->since))
		return false;
	known = known_history(p->w, p->record, p->arena);
	common =
	    history_common(known, history_executed(s->in, p->arena), p->arena);
	if (history_is_empty(known) || common.kind == HISTORY_WITHOUT_GTID ||
	    !history_is_empty(common))
		return false;
	below = arena_alloc(p->arena, (p->others + 1) * sizeof *below);
	for (size_t i = 0; i < p->others; i++)
		if (p->other[i].m != NULL &&
		    p->other[i].row->since.us > s->row->since.us &&
		    pass_top(p, p->other[i].m) == s->m)
			below[n++] = *p->other[i].m;
	c = record_create_command(s->m, below, n, p->w->now, p->arena);
	c.split = true;
	c.owner = p->in->owner;
	command_pack_create_cluster(&b, &c);
	pass_command(p, &b);
	pass_remove_marks(p, s);
	log = pass_log(p, LOG_WARNING,
	    "%s has none of the transactions of %s, and has replicas of its "
	    "own. It is a separate cluster now, and is no longer fenced%s%s",
	    s->name, p->primary.name,
	    s->in->read_only ? ". To make it writable: orchestrator-client -c "
			       "set-writeable -i "
			     : "",
	    s->in->read_only ? s->name : "");
	log->server = s->key;
	log->audit_type = "split-cluster";
	return true;
}
