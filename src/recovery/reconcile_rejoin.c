/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rules for former primaries and lost replicas: compare them with the primary,
 * report the result, and bring them back. Their downtime and tags are outputs.
 */
#include "config.h"

#include <string.h>

#include "base/digest.h"
#include "recovery/reconcile_pass.h"

/* Tag values that programs read. */
#define TAG_REJOINABLE "rejoinable"
#define TAG_FOLLOWS "follows the new primary"
#define TAG_CANNOT_FOLLOW "cannot follow: "

/* A lost-in-recovery downtime lasts at least this long, as in orchestrator 3.
 */
#define MARKED_MIN DUR_S(60)
/* An operator whose change was adopted may still be repointing servers. */
#define OPERATOR_FIRST DUR_S(30)
/* A diverged server that replicates is compared again at this interval. */
#define COMPARE_AGAIN DUR_S(300)

/* Whether it receives the primary's transactions, directly or not. */
static bool
follows(const struct pass *p, const struct subject *s)
{
	if (!instance_is_running(s->in) || p->primary.m == NULL ||
	    pass_top(p, s->m) != p->primary.m)
		return false;
	while ((s = pass_find(p, cluster_parent(s->in))) != NULL)
		if (subject_left_behind(s) && !instance_is_running(s->in))
			return false;
	return true;
}

/* Forgets earlier comparisons if they may no longer hold. */
static struct attempt *
current_attempt(struct pass *p, const struct subject *s)
{
	const struct instance *in = s->in;
	struct attempt *a = pass_attempt(p, s);
	uint64_t state = digest_num(
	    digest_str(DIGEST_START, in->source_key.host), in->source_key.port);
	bool restarted = server_restarted(s->m, a->compared_boot);

	if (!follows(p, s)) {
		state = digest_num(state, (uint64_t)in->exec_coord.pos);
		state = digest_str(digest_str(state, in->executed_gtid_set),
		    in->mariadb_binlog_pos);
		state = digest_num(state, (uint64_t)in->self_coord.pos);
	}
	if (!a->running && (a->state != state || restarted)) {
		a->state = state;
		a->compared_boot = server_booted(s->m);
		a->backoff[FOR_COMPARISON] = (struct backoff){ 0 };
		a->backoff[FOR_REJOIN].done = false;
	}
	return a;
}

/* A server that still applies a former primary's transactions has no result
 * yet. */
static bool
can_compare(struct pass *p, const struct subject *s)
{
	if (!subject_left_behind(s) || !s->seen || !s->in->read_only ||
	    !p->primary.seen ||
	    (key_valid(p->primary.in->source_key) &&
		p->record->progress == PROGRESS_PROMOTING))
		return false;
	pass_wake(p, WAKE_LATER);
	return s->in->sql_state != THREAD_RUNNING || follows(p, s) ||
	       pass_still_for(p, s).us >= p->w->policy->poll.us;
}

bool
rule_repoint(struct pass *p, const struct subject *s)
{
	const struct subject *source = pass_find(p, s->in->source_key);

	if (p->record->progress != PROGRESS_CONVERGING || !p->primary.seen ||
	    !subject_stranded(p, s))
		return false;
	if (!s->seen || !s->in->read_only ||
	    source->row->role != ROLE_FORMER_PRIMARY ||
	    pass_attempt(p, s)->backoff[FOR_REPOINT].until.us != 0)
		pass_add(p, ACTION_MARK_LOST, s->key);
	else if (pass_operate(p, s, FOR_REPOINT, "rejoin", p->primary.key) !=
		 NULL)
		pass_log(p, LOG_NOTICE,
		    "Repointing %s from former primary %s to the primary %s",
		    s->name, source->name, p->primary.name);
	return true;
}

bool
rule_suspect(struct pass *p, const struct subject *s)
{
	const struct subject *source = pass_find(p, s->in->source_key);

	if (s->row->role != ROLE_REPLICA || !s->in->read_only ||
	    p->record->recovery != 0 || !subject_left_behind(source) ||
	    source->row->divergence <= DIVERGENCE_NONE ||
	    s->row->compared_epoch == p->record->epoch ||
	    pass_top(p, s->m) != p->primary.m)
		return false;
	pass_add(p, ACTION_MARK_LOST, s->key);
	return true;
}

bool
rule_readmit(struct pass *p, const struct subject *s)
{
	struct control_cluster_member row = *s->row;
	bool admit;

	if (row.role == ROLE_REPLICA || !s->seen || p->record->recovery != 0 ||
	    p->primary.m == NULL)
		return false;
	if (row.role == ROLE_RELEASED)
		admit = pass_top(p, s->m) == p->primary.m && !pass_locked(p, s);
	else if (!s->in->read_only)
		admit = row.role == ROLE_LOST && follows(p, s) &&
			row.divergence <= DIVERGENCE_NONE;
	/* The switchover has compared it, and may leave it stopped on request.
	 */
	else if (!row.marked && p->tenure->cause == CAUSE_SWITCHOVER &&
		 key_eq(p->tenure->predecessor, s->key))
		admit = key_eq(s->in->source_key, p->primary.key) &&
			p->record->progress == PROGRESS_STABLE &&
			!pass_locked(p, s);
	else
		admit = follows(p, s) && row.divergence <= DIVERGENCE_NONE &&
			current_attempt(p, s)->backoff[FOR_COMPARISON].done;
	if (!admit)
		return false;
	if (row.role == ROLE_RELEASED && !s->in->read_only)
		row.booted = server_booted(s->m);
	row.role = ROLE_REPLICA;
	if (row.divergence != DIVERGENCE_NONE) {
		row.divergence = DIVERGENCE_UNKNOWN;
		row.detail = "";
	}
	return pass_update_member(p, s, &row);
}

static void
remove_tag(struct pass *p, const struct subject *s, const char *name)
{
	if (control_tag(p->c, s->key, name) != NULL)
		PASS_COMMAND(p, untag, .key = s->key, .name = name);
}

void
pass_remove_marks(struct pass *p, const struct subject *s)
{
	if (control_is_lost(p->c, s->key)) {
		pass_log(p, LOG_NOTICE,
		    "%s is back in service. Ending its downtime", s->name);
		PASS_COMMAND(p, end_downtime, .key = s->key);
	}
	remove_tag(p, s, CONTROL_OLD_PRIMARY);
	remove_tag(p, s, CONTROL_LOST_REPLICA);
}

bool
rule_unmark_primary(struct pass *p)
{
	if (p->record->recovery == 0 && p->primary.seen &&
	    p->tenure->cause != CAUSE_DISCOVERY)
		pass_remove_marks(p, &p->primary);
	return false;
}

bool
rule_mark(struct pass *p, const struct subject *s)
{
	dur_t left = wall_sub(wall_add(s->row->since, MARKED_MIN), p->w->now);
	struct control_cluster_member row = *s->row;

	if (p->record->recovery != 0)
		return false;
	if (subject_left_behind(s) && !row.marked &&
	    p->record->progress == PROGRESS_STABLE) {
		pass_add(p, ACTION_MARK_LOST, s->key);
		return true;
	}
	if (row.role != ROLE_REPLICA ||
	    !(row.marked || control_is_lost(p->c, s->key)))
		return false;
	if (left.us > 0) {
		pass_wake(p, left);
		return false;
	}
	pass_remove_marks(p, s);
	row.marked = false;
	return pass_update_member(p, s, &row);
}

static bool
lacks_semi_sync_replicas(const struct instance *in)
{
	return in->semi_sync_source_enabled && in->semi_sync_source_status &&
	       in->semi_sync_source_clients < in->semi_sync_wait_count;
}

/* A server whose source is the primary already was stopped by an operator. */
bool
rule_rejoin(struct pass *p, const struct subject *s)
{
	const struct reconcile_policy *policy = &p->in->policy;

	if (!can_compare(p, s) || !pass_primary_writable(p) || follows(p, s) ||
	    key_eq(s->in->source_key, p->primary.key) ||
	    !(policy->rejoin || (policy->rejoin_for_semi_sync &&
				    lacks_semi_sync_replicas(p->primary.in))) ||
	    (p->tenure->cause == CAUSE_ADOPTION &&
		wall_sub(p->w->now, p->tenure->began).us < OPERATOR_FIRST.us) ||
	    current_attempt(p, s)->backoff[FOR_REJOIN].done ||
	    pass_operate(p, s, FOR_REJOIN, "rejoin", p->primary.key) == NULL)
		return false;
	pass_log(p, LOG_NOTICE,
	    "Rejoining %s as a replica of %s, unless it has diverged", s->name,
	    p->primary.name);
	return true;
}

bool
rule_compare(struct pass *p, const struct subject *s)
{
	struct action *action;

	if (!can_compare(p, s) ||
	    (current_attempt(p, s)->backoff[FOR_COMPARISON].done &&
		(!follows(p, s) || wall_sub(p->w->now, s->row->compared).us <
				       COMPARE_AGAIN.us)))
		return false;
	action = pass_operate(p, s, FOR_COMPARISON, "rejoin", p->primary.key);
	if (action != NULL)
		action->number = REJOIN_COMPARE;
	return action != NULL;
}

/* ---- results ---- */

static void
report(
    struct pass *p, const struct subject *s, const char *state, bool rejoinable)
{
	const struct control_recovery *recovery =
	    control_recovery(p->c, p->tenure->recovery);
	bool former = s->row->role == ROLE_FORMER_PRIMARY;
	const char *tag = former ? CONTROL_OLD_PRIMARY : CONTROL_LOST_REPLICA;
	const char *old = control_tag(p->c, s->key, tag), *text;

	if (old != NULL && strcmp(old, state) == 0)
		return;
	text =
	    pass_log(p, LOG_NOTICE, "%s %s is reachable and read-only; %s%s%s",
		former ? "Former primary" : "Lost replica", s->name, state,
		rejoinable ? ": orchestrator-client -c rejoin -i " : "",
		rejoinable ? s->name : "")
		->text;
	PASS_COMMAND(p, put_tag, .key = s->key, .name = tag, .value = state);
	remove_tag(p, s, former ? CONTROL_LOST_REPLICA : CONTROL_OLD_PRIMARY);
	if (recovery != NULL)
		PASS_COMMAND(
		    p, recovery_step, .uid = recovery->uid, .text = text);
}

void
rejoin_finished(struct pass *p, const struct subject *s, struct attempt *a,
    const struct operation_result *result)
{
	bool replicating = follows(p, s), rejoined = a->purpose == FOR_REJOIN;
	struct control_cluster_member row = *s->row;
	bool final = result->code == ERR_NONE ||
		     result->divergence != DIVERGENCE_UNKNOWN ||
		     result->code == ERR_UNSUPPORTED ||
		     result->code == ERR_NOT_FOUND ||
		     (result->code == ERR_INVALID && !replicating && s->seen &&
			 p->primary.seen);

	if (result->code == ERR_NONE && rejoined)
		current_attempt(p, s);
	a->backoff[a->purpose].done = a->backoff[FOR_COMPARISON].done = final;
	row.compared = p->w->now;
	row.compared_epoch = p->record->epoch;
	/* An operator has rebuilt or repointed it, and no position compares. */
	if (replicating && (result->code == ERR_NOT_FOUND ||
			       (result->divergence == DIVERGENCE_POSSIBLE &&
				   p->tenure->recovery == 0))) {
		row.divergence = DIVERGENCE_UNKNOWN;
		row.detail = "";
	} else if (result->divergence != DIVERGENCE_UNKNOWN) {
		row.divergence = result->divergence;
		row.detail = result->detail;
		report(p, s, row.detail, false);
	} else if (result->code == ERR_NONE) {
		row.divergence = DIVERGENCE_NONE;
		row.detail = "";
		if (rejoined || !replicating) {
			report(p, s, rejoined ? TAG_FOLLOWS : TAG_REJOINABLE,
			    !rejoined);
		} else {
			remove_tag(p, s, CONTROL_OLD_PRIMARY);
			remove_tag(p, s, CONTROL_LOST_REPLICA);
		}
	} else if (!replicating && row.divergence <= DIVERGENCE_NONE) {
		row.divergence = DIVERGENCE_UNKNOWN;
		row.detail = arena_printf(
		    p->arena, TAG_CANNOT_FOLLOW "%.1000s", result->error);
		report(p, s, row.detail, false);
	}
	pass_update_member(p, s, &row);
}
