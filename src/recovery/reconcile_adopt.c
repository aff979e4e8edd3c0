/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rules for topologies that were changed outside the daemon. A change that the
 * servers prove is adopted. An ambiguous one is a conflict.
 */
#include "config.h"

#include <string.h>

#include "analysis/succession.h"
#include "recovery/reconcile_pass.h"
#include "recovery/write_gate.h"

/* Whether the evidence may be acted on: no operation is changing the servers.
 */
static bool
is_settled(struct pass *p, const struct subject *s)
{
	p->adopting = true;
	return p->record->recovery == 0 && !pass_locked(p, &p->primary) &&
	       !pass_locked(p, s) && pass_confirmed(p);
}

/* "fence": the previous primary does not replicate, and must not accept writes.
 */
static bool
adopt(struct pass *p, const struct subject *s, bool fence, const char *evidence)
{
	struct command_promote c = record_promote_command(
	    p->record, s->m, CAUSE_ADOPTION, p->w->now, p->arena);
	struct action *audit;
	struct buf b = { 0 };

	c.owner = p->in->owner;
	c.fence = fence && (p->in->policy.managed || p->tenure->recovery != 0);
	c.established = !fence || !instance_is_replica(s->in);
	/* Fencing disables semi-sync, so that is no sign of the operator's
	 * intent. */
	if (s->in->read_only && c.acks == 0 && s->in->semi_sync_available) {
		c.acks = p->tenure->acks;
		c.ack_timeout = p->tenure->ack_timeout;
		c.waits_alone = p->tenure->waits_alone;
	}
	command_pack_promote(&b, &c);
	pass_command(p, &b);
	audit = pass_log(p, LOG_NOTICE,
	    "Adopted %s as the primary instead of %s: %s", s->name,
	    p->primary.name, evidence);
	audit->server = s->key;
	audit->audit_type = "adopt-primary";
	return true;
}

/* ---- the primary has become a replica ---- */

static const struct subject *
find_new_root(const struct pass *p)
{
	const struct instance *in = p->primary.in;
	const struct member *source = world_find(p->w, cluster_parent(in));
	const struct member *top = pass_top(p, source);

	if (source == NULL)
		return NULL;
	/* In a ring, the primary is whichever co-primary accepts the writes. */
	if (top == p->primary.m || top == NULL) {
		for (size_t i = 0;
		     (in->read_only || top == NULL) && i < p->others; i++)
			if (p->other[i].seen && p->other[i].in->is_co_primary &&
			    !p->other[i].in->read_only &&
			    (p->other[i].row->role != ROLE_FORMER_PRIMARY ||
				subject_opened_by_hand(&p->other[i])))
				return &p->other[i];
		return NULL;
	}
	return pass_find(p, top->in->key);
}

bool
rule_adopt_source(struct pass *p)
{
	const struct subject *root = p->primary.seen ? find_new_root(p) : NULL;
	const struct instance *in = p->primary.in;

	if (root == NULL || root->m->health.last_seen.us == 0)
		return false;
	/* An unfinished promotion leaves the old source, and a restart starts
	 * it. */
	if (p->record->progress == PROGRESS_PROMOTING &&
	    (!in->read_only || !root->seen || root->in->read_only ||
		(subject_left_behind(root) && !subject_opened_by_hand(root))))
		return false;
	/* The primary stays in service while it fetches what a former one has.
	 */
	if (!in->read_only && subject_left_behind(root) &&
	    root->in->read_only &&
	    !server_restarted(p->primary.m, p->tenure->booted))
		return false;
	return is_settled(p, root) &&
	       adopt(p, root, false,
		   "the previous primary now replicates from it");
}

/* ---- another member has become a root ---- */

/* Counts where the replicas are now, compared with the stored topology. */
static struct succession_case
gather_evidence(const struct pass *p, const struct subject *s)
{
	struct succession_case c = { .heir = s->m,
		.old = p->primary.m,
		.was_read_only = s->row->read_only,
		.started = p->w->started };

	if (!succession_is_apart(&c))
		return c;
	for (size_t i = 0; i < p->others; i++) {
		const struct subject *r = &p->other[i];
		bool receives = r->seen && r->in->io_state != THREAD_STOPPED;

		if (r == s || r->m == NULL)
			continue;
		if (key_eq(r->in->source_key, p->primary.key)) {
			c.unsure += !r->seen;
			c.stayed += receives;
			c.halted += r->seen && !receives && r->row->receiving;
		} else if (key_eq(r->in->source_key, s->key))
			c.followed += r->seen && r->row->role == ROLE_REPLICA &&
				      (receives || r->row->receiving) &&
				      strcmp(r->row->source, s->name) != 0;
	}
	return c;
}

/* Why s must have been promoted while the daemon was watching; NULL: no proof.
 */
static const char *
prove_manual_promotion(const struct pass *p, const struct subject *s,
    const struct succession_case *c)
{
	bool released = s->row->role == ROLE_RELEASED;
	bool by_hand =
	    subject_opened_by_hand(s) || (released && s->row->demoted);
	bool down = p->primary.m->health.error_code == ERR_UNREACHABLE;

	if (pass_primary_writable(p) || instance_is_replica(s->in) ||
	    (subject_left_behind(s) && !by_hand))
		return NULL;
	if (c->followed > 0 &&
	    (c->stayed == 0 ||
		(!s->in->read_only && (down || p->primary.seen))))
		return "replicas were moved to it";
	if (s->in->read_only ||
	    (released && !(by_hand && p->record->progress != PROGRESS_STABLE)))
		return NULL;
	if (!p->primary.seen)
		return c->stayed == 0 &&
			       (by_hand || (p->in->memory->verified &&
					       (down || c->halted > 0)))
			   ? "it was made writable after the previous primary "
			     "failed"
			   : NULL;
	if ((by_hand || !server_restarted(p->primary.m, p->tenure->booted)) &&
	    (c->stayed == 0 || p->in->memory->both_wrote))
		return "it is the only writable root";
	return NULL;
}

/*
 * The record can be older than the topology if the store was full or has been
 * restored. Until the servers have matched it once, an interrupted failover
 * counts as proof as well.
 */
static bool
is_unrecorded_failover(const struct pass *p, const struct subject *s,
    const struct succession_case *c)
{
	return !p->in->memory->verified &&
	       p->record->progress == PROGRESS_STABLE &&
	       (s->row->role == ROLE_REPLICA || c->followed > 0) &&
	       succession_judge(c) == SUCCESSION_TOOK;
}

bool
rule_adopt_successor(struct pass *p)
{
	const struct subject *found = NULL;
	const char *evidence = NULL;

	for (size_t i = 0; p->primary.m != NULL && i < p->others; i++) {
		const struct subject *s = &p->other[i];
		struct succession_case c;
		const char *proof;
		bool unrecorded;

		if (!s->seen || instance_is_group_member(s->in))
			continue;
		c = gather_evidence(p, s);
		unrecorded = is_unrecorded_failover(p, s, &c);
		proof = unrecorded ? NULL : prove_manual_promotion(p, s, &c);
		if (!unrecorded && proof == NULL)
			continue;
		if (found != NULL)
			return false;
		found = s;
		evidence = proof;
	}
	if (found == NULL || !is_settled(p, found))
		return false;
	if (evidence != NULL)
		return adopt(p, found, true, evidence);
	/* Hooks and KV stores have probably missed it too. */
	if (!p->in->policy.managed || p->in->policy.noop ||
	    control_recoveries_disabled(p->c) ||
	    record_is_paused(p->record, p->w->now))
		return !instance_is_replica(found->in) &&
		       adopt(p, found, true,
			   "it was promoted while the daemon was not running");
	pass_add(p, ACTION_REPORT, p->primary.key)->target = found->key;
	pass_log(p, LOG_WARNING,
	    "%s has replaced %s in a failover that was not recorded. "
	    "Completing that failover",
	    found->name, p->primary.name)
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
	return strcmp(server_identity(s->in, p->arena), p->record->identity) ==
		   0 ||
	       (p->primary.row == NULL && !s->in->read_only &&
		   (!subject_left_behind(s) || subject_opened_by_hand(s)));
}

bool
rule_adopt_replacement(struct pass *p)
{
	struct control_cluster_record r = *p->record;

	if (!p->primary.seen) {
		for (size_t i = 0; i < p->others; i++)
			if (is_replacement(p, &p->other[i]))
				return is_settled(p, &p->other[i]) &&
				       adopt(p, &p->other[i], false,
					   "the previous primary has left the "
					   "topology");
		return false;
	}
	r.identity = server_identity(p->primary.in, p->arena);
	if (strcmp(r.identity, p->record->identity) == 0)
		return false;
	if (p->record->identity[0] == '\0')
		return pass_update_cluster(p, &r, p->tenure);
	return !p->primary.in->read_only && is_settled(p, &p->primary) &&
	       adopt(p, &p->primary, false,
		   "a different, writable server answers at its address");
}

/* ---- several writers ---- */

static bool
is_ambiguous_writer(const struct pass *p, const struct subject *s)
{
	if (s->row->role == ROLE_FORMER_PRIMARY)
		return subject_opened_by_hand(s) && p->primary.seen &&
		       p->primary.in->read_only;
	return s->row->role == ROLE_REPLICA && !instance_is_replica(s->in);
}

static void
log_writers(struct pass *p, const struct control_cluster_record *r)
{
	if (r->conflict)
		pass_log(p, LOG_ERROR,
		    "Conflict: %s is the recorded primary, but %s is a "
		    "writable root of the same cluster. Automatic failover is "
		    "suspended. "
		    "Choose the primary with: orchestrator-client -c "
		    "set-cluster-primary -i HOST:PORT",
		    p->primary.name, r->writers)
		    ->audit_type = "cluster-conflict";
	else if (r->writers[0] != '\0')
		pass_log(p, LOG_WARNING,
		    "The primary %s and %s are both writable. Choose the "
		    "primary with set-cluster-primary, or separate the servers "
		    "with split-cluster",
		    p->primary.name, r->writers);
	else if (p->record->conflict)
		pass_log(p, LOG_NOTICE,
		    "Conflict resolved: %s remains the primary",
		    p->primary.name)
		    ->audit_type = "cluster-conflict";
}

bool
rule_report_writers(struct pass *p)
{
	struct reconcile_memory *memory = p->in->memory;
	struct control_cluster_record r = *p->record;
	bool unprobed = false;

	if (r.recovery != 0)
		return false;
	r.writers = "";
	r.conflict = false;
	for (size_t i = 0; i < p->others; i++) {
		const struct subject *s = &p->other[i];
		/* A conflict does not end because its writer is out of sight.
		 */
		bool counts =
		    s->seen || (s->m != NULL && p->record->conflict &&
				   control_lists(p->record->writers, s->name) &&
				   s->m->health.error_code != ERR_UNREACHABLE);

		unprobed |= s->m != NULL &&
			    s->m->health.last_checked.us <= p->w->started.us;
		if (!counts || !is_writable_root(s->in) ||
		    (!pass_primary_writable(p) && !is_ambiguous_writer(p, s)))
			continue;
		r.conflict |= is_ambiguous_writer(p, s);
		r.writers = arena_printf(p->arena, "%s%s%s", r.writers,
		    r.writers[0] != '\0' ? "," : "", s->name);
	}
	memory->both_wrote =
	    r.conflict && (memory->both_wrote || pass_primary_writable(p));
	memory->verified |= pass_primary_writable(p) && !unprobed &&
			    !r.conflict && !p->confirming;
	if ((r.conflict == p->record->conflict &&
		strcmp(r.writers, p->record->writers) == 0) ||
	    !pass_confirmed(p))
		return false;
	log_writers(p, &r);
	return pass_update_cluster(p, &r, p->tenure);
}
