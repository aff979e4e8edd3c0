/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rules for writable servers beside the recorded primary. A conflict ends by
 * data or by a command, never because one side has died.
 */
#include "config.h"

#include <string.h>

#include "plan/sql.h"
#include "recovery/known_history.h"
#include "recovery/mutant.h"
#include "recovery/reconcile_pass.h"
#include "recovery/write_gate.h"

/* An operator who opens the new primary first has this long to close the old.
 */
#define SWITCHING_OVER DUR_S(3)

static bool
is_listed(const struct pass *p, const struct subject *s)
{
	return p->record->conflict &&
	       control_lists(p->record->writers, s->name);
}

static bool
has_more_than_primary(const struct pass *p, const struct subject *s)
{
	enum history_order order =
	    history_compare(s->in, p->primary.in, p->arena);

	return order == HISTORY_AHEAD || order == HISTORY_DIVERGED;
}

/* A replica keeps what its source wrote, also if that source is wiped. */
static bool
branch_has_more(const struct pass *p, const struct subject *root)
{
	for (size_t i = 0; i < p->others; i++)
		if (p->other[i].m != NULL &&
		    pass_top(p, p->other[i].m) == root->m &&
		    has_more_than_primary(p, &p->other[i]))
			return true;
	return false;
}

/*
 * Whether s has the known history, and every other writable root is a stale
 * copy: it is behind s, or lacks transactions that s has received from the
 * recorded primary.
 */
static bool
is_only_choice(const struct pass *p, const struct subject *s)
{
	struct history has = history_executed(s->in, p->arena);
	struct history received =
	    history_of_origin(has, p->record->identity, p->arena);
	struct history known = known_history(p->w, p->record, p->arena);

	/* A primary that has become a replica of s may have errant GTIDs. */
	if (p->primary.seen && key_eq(p->primary.in->source_key, s->key))
		known = history_of_origin(known, p->record->identity, p->arena);
	for (size_t i = 0; i < p->others; i++) {
		const struct subject *w = &p->other[i];

		if (w != s && w->seen && w->row->role != ROLE_RELEASED &&
		    is_writable_root(w->in) &&
		    history_compare(s->in, w->in, p->arena) != HISTORY_AHEAD &&
		    !history_lacks(history_executed(w->in, p->arena), received))
			return false;
	}
	/* A rewound primary has lost the known history too. */
	return !history_is_empty(has) &&
	       ((!pass_primary_writable(p) &&
		    rewind_of(p->c, p->primary.key) != NULL) ||
		   !history_lacks(has, known));
}

static bool
primary_follows_former(const struct pass *p)
{
	const struct subject *source = pass_find(p, p->primary.in->source_key);

	return p->record->progress == PROGRESS_STABLE && source != NULL &&
	       source->row->role == ROLE_FORMER_PRIMARY &&
	       p->primary.in->io_state == THREAD_RUNNING;
}

/*
 * Whether the data shows that s became the primary after the record was
 * written: the primary is empty or receives from s, or s has continued what the
 * primary wrote.
 */
static bool
has_outlived_record(const struct pass *p, const struct subject *s)
{
	struct arena *a = p->arena;
	struct history own = history_of_origin(
	    history_executed(s->in, a), p->record->identity, a);

	if (p->in->memory->verified)
		return false;
	if (primary_follows_former(p) && !history_is_empty(own) &&
	    key_eq(p->primary.in->source_key, s->key))
		return true;
	return (history_is_empty(history_executed(p->primary.in, a)) &&
		   rewind_of(p->c, p->primary.key) == NULL) ||
	       (p->primary.in->read_only && !history_is_empty(own) &&
		   has_more_than_primary(p, s));
}

/* A failover disables the replication user, clears read_only, and then removes
 * the source. */
static bool
was_being_promoted(const struct pass *p, const struct subject *s)
{
	return record_is_restored(p->c, p->record) && !s->in->read_only &&
	       s->in->io_state == THREAD_STOPPED && sql_is_locked(s->in);
}

bool
subject_is_disputed(const struct pass *p, const struct subject *s)
{
	if (s->row->role != ROLE_FORMER_PRIMARY || !s->seen ||
	    !(is_writable_root(s->in) || was_being_promoted(p, s)) ||
	    MUTATED("doubt_restored_record"))
		return false;
	/* It may have replaced a forgotten primary after the backup. */
	if (p->primary.row == NULL)
		return record_is_restored(p->c, p->record) &&
		       subject_opened_by_hand(s);
	/* A record whose primary this store has never seen was restored. */
	if (p->primary.m == NULL || p->primary.m->health.last_seen.us == 0 ||
	    has_outlived_record(p, s) ||
	    (record_is_restored(p->c, p->record) && p->primary.in->read_only))
		return is_only_choice(p, s);
	/* The primary of a restored record may have been replaced since. */
	return (is_listed(p, s) ||
		   (record_is_restored(p->c, p->record) &&
		       server_restarted(p->primary.m, p->tenure->booted))) &&
	       has_more_than_primary(p, s) &&
	       pass_count_replicas(p, false) == 0;
}

bool
subject_wrote_beside_primary(const struct subject *s)
{
	return s->row->source[0] == '\0' && !s->row->read_only;
}

/* A restart of the primary may have been the reason to stop its replicas. */
static bool
has_stopped_replica(const struct pass *p)
{
	for (size_t i = 0; i < p->others; i++)
		if (p->other[i].seen &&
		    key_eq(p->other[i].in->source_key, p->primary.key))
			return !server_restarted(
			    p->primary.m, p->tenure->booted);
	return false;
}

/* Whether the primary has shown that it is in service without the root s. */
static bool
primary_goes_on(struct pass *p, const struct subject *s)
{
	struct attempt *a;
	bool lasted, committed;

	if (pass_primary_writable(p) && !s->in->read_only &&
	    !instance_is_replica(s->in))
		pass_attempt(p, s)->rival_until = p->w->now;
	if (!pass_primary_writable(p) ||
	    rewind_of(p->c, p->primary.key) != NULL)
		return false;
	/* Another server at the primary's address has not stayed in service. */
	if (strcmp(server_identity(p->primary.in, p->arena),
		p->record->identity) != 0)
		return false;
	if (s->in->read_only || instance_is_replica(s->in))
		return true;
	a = pass_attempt(p, s);
	if (a->rival_since.us == 0)
		a->rival_since = p->w->now;
	pass_wake(p, WAKE_LATER);
	lasted = wall_sub(p->primary.m->health.last_seen, a->rival_since).us >=
		 SWITCHING_OVER.us;
	committed = history_lacks(history_executed(s->in, p->arena),
	    history_committed(p->primary.in, p->arena));
	if (pass_count_replicas(p, false) > 0)
		return lasted || committed;
	return lasted && committed && has_stopped_replica(p) &&
	       s->in->replicas.n == 0;
}

/* No operator has detached it, so nothing has ended its fence. */
static bool
resume_fence(struct pass *p, const struct subject *s)
{
	struct control_cluster_member row = *s->row;

	pass_log(p, LOG_WARNING,
	    "%s was restored to a state without a replication source. It is a "
	    "former primary again, and is fenced whenever it is writable",
	    s->name);
	row.role = ROLE_FORMER_PRIMARY;
	row.booted = (wall_t){ 0 };
	row.divergence = DIVERGENCE_UNKNOWN;
	row.detail = "";
	row.compared_epoch = 0;
	return pass_update_member(p, s, &row);
}

/* Clients may use a running replica that an operator has opened, whatever data
 * it has. */
static bool
was_opened_in_outage(struct pass *p, const struct subject *s)
{
	return !pass_primary_writable(p) && !s->in->read_only &&
	       pass_attempt(p, s)->replica_at.us >
		   wall_add(server_booted(s->m), DUR_S(1)).us;
}

bool
rule_release(struct pass *p, const struct subject *s)
{
	struct control_cluster_member row = *s->row;
	bool stranger;

	if (!pass_primary_writable(p) && s->seen && s->in->read_only &&
	    instance_is_replica(s->in))
		pass_attempt(p, s)->replica_at = s->m->health.last_seen;
	if (row.role != ROLE_REPLICA || !(s->seen || is_listed(p, s)) ||
	    key_valid(cluster_parent(s->in)) ||
	    instance_is_group_member(s->in) || p->undecided ||
	    p->record->recovery != 0 || p->record->progress != PROGRESS_STABLE)
		return false;
	/* An empty server is fenced once, and then released. */
	if (subject_is_restored_root(p, s) && !subject_is_stranger(p, s))
		return pass_confirmed(p) && resume_fence(p, s);
	if (subject_is_restored_root(p, s) && !s->in->read_only)
		return false;
	/* As a cluster of its own, it would take the primary along. */
	if (p->primary.m != NULL &&
	    pass_top(p, world_find(p->w, p->primary.in->source_key)) == s->m)
		return false;
	stranger = !is_listed(p, s) && subject_is_stranger(p, s) &&
		   !was_opened_in_outage(p, s);
	if (!stranger && !primary_goes_on(p, s))
		return false;
	if (pass_locked(p, s) || !pass_confirmed(p))
		return false;
	pass_attempt(p, s)->rival_since = (wall_t){ 0 };
	pass_log(p, LOG_NOTICE,
	    "%s has no replication source, and %s. It is released: "
	    "orchestrator does not change or promote it",
	    s->name,
	    stranger ? "none of the transactions of its cluster"
		     : "the primary has stayed in service");
	row.role = ROLE_RELEASED;
	row.source = "";
	row.receiving = false;
	row.read_only = s->in->read_only;
	return pass_update_member(p, s, &row);
}

/* Whether the daemon cannot tell that s is not the primary. */
static bool
is_ambiguous(const struct pass *p, const struct subject *s)
{
	if (s->row->role == ROLE_FORMER_PRIMARY)
		return subject_is_disputed(p, s) ||
		       (subject_opened_by_hand(s) && p->primary.seen &&
			   p->primary.in->read_only);
	return s->row->role == ROLE_REPLICA && !instance_is_replica(s->in) &&
	       !subject_is_stranger(p, s);
}

/* Whether s was a writer in the conflict, and may have the only copy of a
 * write.
 */
static bool
stays_in_conflict(const struct pass *p, const struct subject *s)
{
	if (!is_listed(p, s) || s->row->role == ROLE_RELEASED ||
	    MUTATED("keep_conflict"))
		return false;
	if (s->m == NULL || !s->seen)
		return s->row->role == ROLE_REPLICA ||
		       !pass_primary_writable(p);
	return s->row->role == ROLE_REPLICA && !instance_is_replica(s->in) &&
	       !pass_primary_writable(p) &&
	       (p->primary.m == NULL || branch_has_more(p, s));
}

static void
log_writers(
    struct pass *p, const struct control_cluster_record *r, bool all_former)
{
	if (r->conflict)
		pass_log(p, LOG_ERROR,
		    "Conflict: %s is the recorded primary, but %s is a "
		    "writable root of the same cluster. Automatic failover is "
		    "suspended. Choose the primary with: orchestrator-client "
		    "-c "
		    "set-cluster-primary -i HOST:PORT. To keep a server as a "
		    "separate cluster: orchestrator-client -c split-cluster -i "
		    "HOST:PORT",
		    p->primary.name, r->writers)
		    ->audit_type = "cluster-conflict";
	else if (p->record->conflict)
		pass_log(p, LOG_NOTICE,
		    "Conflict resolved: %s remains the primary",
		    p->primary.name)
		    ->audit_type = "cluster-conflict";
	for (size_t i = 0; r->conflict && i < p->others; i++) {
		const struct subject *s = &p->other[i], *ahead;

		if (s->seen && control_lists(r->writers, s->name) &&
		    (ahead = pass_find_more_complete(p, s)) != NULL)
			pass_log(p, LOG_WARNING,
			    "%s lacks transactions that %s has, which "
			    "set-cluster-primary would give up. If it is a "
			    "test copy: orchestrator-client -c split-cluster "
			    "-i %s",
			    s->name, ahead->name, s->name);
	}
	if (r->conflict || r->writers[0] == '\0')
		return;
	if (all_former)
		pass_log(p, LOG_WARNING,
		    "%s is the primary, but the former primary %s is writable "
		    "too. It must be read-only",
		    p->primary.name, r->writers);
	else
		pass_log(p, LOG_WARNING,
		    "%s is the primary, but %s is writable and has no source. "
		    "Make that server read-only, or a separate cluster with "
		    "split-cluster",
		    p->primary.name, r->writers);
}

/* A member that receives from a restarted primary has not replaced it. */
static void
note_fed_members(struct pass *p)
{
	if (!pass_primary_writable(p) || p->undecided ||
	    !server_restarted(p->primary.m, p->tenure->booted))
		return;
	for (size_t i = 0; i < p->others; i++) {
		const struct subject *s = &p->other[i];

		if (s->seen && pass_receives_from(p, s->m, &p->primary))
			pass_attempt(p, s)->fed_at = s->m->health.last_seen;
	}
}

bool
rule_report_writers(struct pass *p)
{
	struct reconcile_memory *memory = p->in->memory;
	struct control_cluster_record r = *p->record;
	bool unprobed = false, all_former = true;

	if (r.recovery != 0)
		return false;
	r.writers = "";
	r.conflict = false;
	for (size_t i = 0; i < p->others; i++) {
		const struct subject *s = &p->other[i];
		bool writer = s->seen && (is_writable_root(s->in) ||
					     subject_is_disputed(p, s));
		bool ambiguous =
		    (writer && is_ambiguous(p, s)) || stays_in_conflict(p, s);

		/* Its role is changing, which starts another pass. */
		if (s->done)
			return true;
		unprobed |= s->m != NULL &&
			    s->m->health.last_checked.us <= p->w->started.us;
		if (!ambiguous &&
		    !(writer && (pass_primary_writable(p) ||
				    s->row->role == ROLE_RELEASED)))
			continue;
		r.conflict |= ambiguous;
		all_former &= s->row->role == ROLE_FORMER_PRIMARY;
		r.writers = arena_printf(p->arena, "%s%s%s", r.writers,
		    r.writers[0] != '\0' ? "," : "", s->name);
	}
	memory->verified |= pass_primary_writable(p) &&
			    rewind_of(p->c, p->primary.key) == NULL &&
			    !unprobed && !p->undecided && !p->confirming &&
			    !primary_follows_former(p);
	note_fed_members(p);
	if ((r.conflict == p->record->conflict &&
		strcmp(r.writers, p->record->writers) == 0) ||
	    !pass_confirmed(p))
		return false;
	log_writers(p, &r, all_former);
	return pass_update_cluster(p, &r, p->tenure);
}
