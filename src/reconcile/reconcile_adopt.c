/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rules for topologies that were changed outside the daemon. A server is
 * adopted only if it continues the history of the recorded primary.
 */
#include "config.h"

#include <assert.h>
#include <string.h>

#include "plan/rules/writers.h"
#include "authority/known_history.h"
#include "authority/mutant.h"
#include "control/job.h"
#include "plan/rules/new_history.h"
#include "reconcile/reconcile_pass.h"
#include "topology/network_limits.h"

/* A restored primary that is not in the inventory by then does not answer. */
#define FOUND_WITHIN DUR_S(3)
/* The sources of a newly discovered server are known by then. */
#define SOURCES_FOUND_WITHIN DUR_S(60)
/* A probe of this age is not repeated before an adoption. */
#define JUST_PROBED DUR_MS(20)
/* Other rules wait for at most this long for those probes. */
#define RECHECK_LIMIT NET_STATEMENT

/* Whether a probe would end at once: with an answer, or with an error. */
static bool
is_quick_to_probe(const struct pass *p, const struct subject *s)
{
	return s->seen || (subject_fails_fast(s) && !world_hangs(p->w, s->m));
}

/*
 * During the confirmation, an operator's script may have changed the primary or
 * the candidate, or the primary may have started. So both are probed once more.
 */
static bool
is_rechecked(struct pass *p, const struct subject *candidate)
{
	struct reconcile_memory *memory = p->in->memory;
	const struct subject *both[] = { &p->primary, candidate };
	bool requested = memory->rechecked.us > memory->shape_since.us;
	wall_t oldest = p->w->now;

	for (size_t i = 0; i < 2; i++)
		if (is_quick_to_probe(p, both[i]) &&
		    both[i]->m->health.last_checked.us < oldest.us)
			oldest = both[i]->m->health.last_checked;
	if (wall_sub(p->w->now, oldest).us <= JUST_PROBED.us)
		return true;
	if (!requested)
		memory->rechecked = p->w->now;
	for (size_t i = 0; !requested && i < 2; i++)
		if (is_quick_to_probe(p, both[i]))
			pass_add(p, ACTION_PROBE, both[i]->key);
	if (oldest.us > memory->rechecked.us)
		return true;
	p->about_to_adopt =
	    wall_sub(p->w->now, memory->rechecked).us < RECHECK_LIMIT.us;
	pass_wake(p, p->about_to_adopt ? JUST_PROBED : WAKE_SOON);
	return false;
}

bool
pass_may_adopt(struct pass *p, const struct subject *s)
{
	p->undecided = true;
	return p->record->recovery == 0 && !pass_locked(p, &p->primary) &&
	       !pass_locked(p, s) && pass_confirmed(p) && is_rechecked(p, s);
}

/* A snapshot from before the last promotion takes nothing from a former
 * primary. */
static bool
was_restored_with_primary(const struct pass *p, const struct subject *s)
{
	return p->primary.m != NULL && subject_was_restored(&p->primary) &&
	       server_booted(s->m).us > p->tenure->began.us;
}

/* Whether s was restored or moved, together with a replica of its own. */
static bool
has_returned_with_replica(const struct pass *p, const struct subject *s)
{
	bool is_source = false;

	for (size_t i = 0; i < p->w->n; i++)
		is_source |= key_eq(p->w->at[i]->in->source_key, s->key);
	return is_source &&
	       (subject_was_restored(s) || was_restored_with_primary(p, s) ||
		   strcmp(server_identity(s->in, p->arena),
		       p->record->identity) == 0);
}

/* Whether read_only comes from a restart, and not from a manual switchover. */
static bool
has_booted_as_primary(const struct pass *p, const struct subject *s)
{
	wall_t booted = server_booted(s->m);

	return s == &p->primary ||
	       (!p->in->memory->verified && booted.us > p->tenure->began.us &&
		   booted.us < p->w->started.us);
}

bool
pass_adopt(
    struct pass *p, const struct subject *s, bool fence, const char *evidence)
{
	struct command_promote c = record_promote_command(
	    p->record, s->m, CAUSE_ADOPTION, p->w->now, p->arena);
	struct action *audit;
	struct buf b = { 0 };

	assert(p->record->recovery == 0);
	/* A fence never closes the only writable server. */
	assert(!fence || !s->in->read_only ||
	       (p->primary.seen && p->primary.in->read_only));
	c.owner = p->in->owner;
	c.fence = fence && (p->in->policy.managed || p->tenure->recovery != 0);
	c.established = !fence || !instance_is_replica(s->in);
	/* A fence, a restore or a move disables semi-sync without the
	 * operator's intent. */
	if ((s->in->read_only || has_returned_with_replica(p, s)) &&
	    c.acks == 0 && s->in->semi_sync_available) {
		/* rule_restore_durability() acts on a primary that has
		 * restarted. */
		if (!s->in->read_only && p->tenure->acks > 0)
			c.booted = (wall_t){ 0 };
		c.acks = p->tenure->acks;
		c.ack_timeout = p->tenure->ack_timeout;
		c.waits_alone = p->tenure->waits_alone;
	}
	if (s->in->read_only && has_booted_as_primary(p, s))
		c.booted = (wall_t){ 0 };
	if (server_has_reused_gtids(p->c, s->key) &&
	    new_history_command(&b, p->w, s->in, 0, p->in->owner))
		pass_command(p, &b);
	command_pack_promote(&b, &c);
	pass_command(p, &b);
	if (s == &p->primary)
		audit = pass_log(p, LOG_WARNING,
		    "Adopted %s as the primary of a new epoch: %s", s->name,
		    evidence);
	else
		audit = pass_log(p, LOG_NOTICE,
		    "Adopted %s as the primary instead of %s: %s", s->name,
		    p->primary.name, evidence);
	audit->server = s->key;
	audit->audit_type = "adopt-primary";
	return true;
}

static const char *
with_loss(struct pass *p, const char *evidence, struct history_gap gap)
{
	return gap.count == 0
		   ? evidence
		   : arena_printf(p->arena,
			 "%s. It lacks these transactions of %s: %.1000s",
			 evidence, p->primary.name, gap.text);
}

/* ---- the primary has become a replica ---- */

bool
pass_is_behind_replica(const struct pass *p, const struct subject *root)
{
	struct history has = history_executed(root->in, p->arena);

	for (size_t i = 0; i < p->others; i++)
		if (p->other[i].seen && p->other[i].row->role == ROLE_REPLICA &&
		    history_lacks(has, known_history_on(p->w, p->record,
					   p->other[i].in, p->arena)))
			return true;
	return false;
}

/* A writable replica that is discovered before its source looks like a primary.
 */
static bool
was_recorded_too_early(struct pass *p)
{
	struct reconcile_memory *memory = p->in->memory;
	const struct control_cluster_tenure *first;
	struct control_iter it;

	memory->was_root |=
	    p->primary.seen && !instance_is_replica(p->primary.in);
	record_tenures(p->c, p->record->id, &it);
	first = control_next(&it);
	return !memory->was_root && first != NULL &&
	       first->cause == CAUSE_DISCOVERY && p->tenure->recovery == 0 &&
	       first->began.us > p->w->started.us &&
	       wall_sub(p->w->now, first->began).us < SOURCES_FOUND_WITHIN.us;
}

bool
rule_adopt_source(struct pass *p)
{
	const struct authority *d = &p->authority;
	const struct subject *root;

	if (!was_recorded_too_early(p) ||
	    d->facts.replicas != PRIMARY_FOLLOWS ||
	    d->facts.rival != RIVAL_WRITABLE)
		return false;
	root = pass_find(p, d->rival->in->key);
	return pass_may_adopt(p, root) &&
	       pass_adopt(p, root, false,
		   "it is the source of the server that was discovered first");
}

/* ---- another member has become a writable root ---- */

/* Whether the record is too old to say where the primary is. */
static bool
primary_is_gone(struct pass *p)
{
	struct reconcile_memory *memory = p->in->memory;

	if (p->primary.m != NULL)
		return p->primary.m->health.last_checked.us >
			   p->w->started.us ||
		       world_hangs(p->w, p->primary.m);
	if (memory->missing_since.us != 0 &&
	    wall_sub(p->w->now, memory->missing_since).us >= FOUND_WITHIN.us)
		return true;
	p->undecided = true;
	pass_wake(p, WAKE_LATER);
	return false;
}

bool
pass_may_miss_failover(const struct pass *p)
{
	return !p->in->memory->verified && p->primary.m != NULL &&
	       p->record->progress == PROGRESS_STABLE &&
	       p->record->recovery == 0 && p->in->policy.fails_over &&
	       !p->in->policy.noop &&
	       (pass_restraints(p, ACTIVITY_RECOVERY, KEY_NONE) &
		   ~(unsigned)RESTRAINED_BY_CONFLICT) == 0;
}

bool
rule_adopt_successor(struct pass *p)
{
	const struct authority *d = &p->authority;
	const struct subject *found;
	const char *reason;

	if (d->result != AUTHORITY_ADOPT || p->primary.row == NULL ||
	    !primary_is_gone(p))
		return false;
	found = pass_find(p, d->rival->in->key);
	if (!pass_may_adopt(p, found))
		return false;
	reason = with_loss(p, d->evidence, d->gap);
	if (d->facts.replicas == PRIMARY_FOLLOWS)
		return pass_adopt(p, found,
		    pass_primary_writable(p) && is_writable_root(found->in) &&
			!MUTATED("fence_on_adoption"),
		    reason);
	if (!pass_may_miss_failover(p) || found->row->role != ROLE_REPLICA ||
	    d->facts.primary == PRIMARY_CLOSED)
		return pass_adopt(p, found, true, reason);
	/* Hooks and KV stores have probably missed it too. */
	pass_add(p, ACTION_REPORT, p->primary.key)->target = found->key;
	pass_log(p, LOG_WARNING,
	    "%s has replaced %s in a failover that was not recorded: %s. Completing that failover",
	    found->name, p->primary.name, reason)
	    ->audit_type = "adopt-primary";
	return true;
}

/* ---- the recorded server no longer exists as such ---- */

static bool
is_replacement(struct pass *p, const struct subject *s)
{
	if (!s->seen || key_valid(cluster_parent(s->in)))
		return false;
	if (p->primary.m != NULL)
		return instance_is_group_member(s->in) && !s->in->read_only &&
		       strcmp(s->in->group_name, p->primary.in->group_name) ==
			   0;
	/* A wiped or restored server can keep its identity. */
	if (strcmp(server_identity(s->in, p->arena), p->record->identity) == 0)
		return !rewind_is_loss(
		    rewind_baseline(p->c, p->record, p->arena), s->in, true,
		    p->arena);
	return p->primary.row == NULL && !s->in->read_only &&
	       p->authority.rival == s->m &&
	       p->authority.facts.history != HAS_LESS &&
	       !subject_wrote_beside_primary(s) && !subject_is_stranger(p, s) &&
	       rewind_of(p->c, s->key) == NULL &&
	       (!subject_left_behind(s) || subject_opened_by_hand(s));
}

bool
rule_adopt_replacement(struct pass *p)
{
	for (size_t i = 0; !p->primary.seen && i < p->others; i++)
		if (is_replacement(p, &p->other[i]))
			return pass_may_adopt(p, &p->other[i]) &&
			       pass_adopt(p, &p->other[i], false,
				   "the previous primary has left the topology");
	return false;
}
