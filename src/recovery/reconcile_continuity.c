/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The condition of every adoption: no reachable member has data of the cluster
 * that the adopted server lacks. The record may be out of date, so this is
 * decided by where the transactions come from, not by the known history alone.
 */
#include "config.h"

#include <string.h>

#include "plan/rules/writers.h"
#include "recovery/known_history.h"
#include "recovery/member_ahead.h"
#include "recovery/mutant.h"
#include "recovery/reconcile_pass.h"

/* Whether s is the recorded primary, or that replicates from it. */
static bool
is_with_primary(const struct pass *p, const struct subject *s)
{
	return s == &p->primary ||
	       (p->primary.seen && pass_receives_from(p, p->primary.m, s));
}

/*
 * Whether r is, or is below, a replica that has become a root of its own. A
 * read-only root without replicas counts if it may have been a primary: the
 * record is from a backup, or it has continued the history of the candidate.
 */
static bool
is_on_new_branch(const struct pass *p, const struct subject *candidate,
    const struct subject *r)
{
	const struct member *top = pass_top(p, r->m);
	const struct subject *root =
	    top != NULL ? pass_find(p, top->in->key) : NULL;

	return root != NULL && root->row->role == ROLE_REPLICA &&
	       r->row->role == ROLE_REPLICA && !instance_is_replica(root->in) &&
	       (root != r || is_writable_root(r->in) || r->in->replicas.n > 0 ||
		   record_is_restored(p->c, p->record) ||
		   history_compare(r->in, candidate->in, p->arena) ==
		       HISTORY_AHEAD) &&
	       root->row->source[0] != '\0' && !subject_is_stranger(p, r);
}

/*
 * Whether the source of r is a member that may have been promoted, and has
 * failed or lost its data since.
 */
static bool
has_lost_source(const struct pass *p, const struct subject *r)
{
	const struct subject *source = pass_find(p, r->in->source_key);

	return source != NULL && r->row->role == ROLE_REPLICA &&
	       (source->seen ? subject_is_stranger(p, source)
			     : source->row->role == ROLE_REPLICA);
}

/* Clients may be writing to each server that a conflict names. */
static bool
is_in_conflict(const struct pass *p, const struct subject *r)
{
	return p->record->conflict && r->row->role != ROLE_RELEASED &&
	       control_lists(p->record->writers, r->name);
}

/* The transactions of the member r that the candidate must have. */
static struct history
owed_by(const struct pass *p, const struct subject *candidate,
    const struct subject *r)
{
	struct arena *a = p->arena;
	const char *own = server_identity(candidate->in, a);
	struct history all = history_received(r->in, a);
	struct history known = known_history(p->w, p->record, a);
	/* On MariaDB, its GTID says nothing about lower ones of the primary. */
	struct history others = history_without_origin(all, own, a);
	/* A server that lacks what it wrote itself has lost its data. */
	struct history owed = history_of_origin(all, own, a);

	owed = history_union(owed, history_common(known, others, a), a);
	/* On MariaDB, only the baseline has the GTIDs of earlier primaries. */
	owed = history_union(owed,
	    history_common(rewind_baseline(p->c, p->record, a), others, a), a);
	if (r->row->divergence > DIVERGENCE_NONE)
		return owed;
	if (!subject_left_behind(r))
		owed = history_union(
		    owed, history_of_origin(all, p->record->identity, a), a);
	if (has_lost_source(p, r) || record_is_restored(p->c, p->record))
		owed = history_union(owed,
		    history_without_origin(
			member_data(r->m, a), server_identity(r->in, a), a),
		    a);
	/* A former primary that was not compared may have diverged. */
	if (is_on_new_branch(p, candidate, r) || is_in_conflict(p, r) ||
	    (subject_left_behind(r) &&
		(r->row->divergence == DIVERGENCE_NONE ||
		    (candidate->row->role == ROLE_RELEASED &&
			p->primary.m == NULL))))
		return history_union(owed, history_committed(r->in, a), a);
	return owed;
}

const struct subject *
pass_find_more_complete(const struct pass *p, const struct subject *s)
{
	struct history has = known_history_of_root(p->w, s->in, p->arena);

	for (size_t i = 0; !MUTATED("adopt_continuation") && i < p->others;
	     i++) {
		const struct subject *r = &p->other[i];
		struct history owed;

		if (r == s || !r->seen)
			continue;
		owed = owed_by(p, s, r);
		/*
		 * A connected replica may have been probed after its source's
		 * next commit. MariaDB replicas also connect to an empty
		 * source.
		 */
		if (pass_receives_from(p, r->m, s))
			owed = is_with_primary(p, s) && !history_is_empty(has)
				   ? (struct history){ 0 }
				   : history_of_origin(
					 owed, p->record->identity, p->arena);
		if (history_lacks(has, owed) ||
		    (s != &p->primary && p->primary.m != NULL &&
			rewind_may_hide(
			    p->c, p->primary.in, s->in, r->in, p->arena)))
			return r;
	}
	return NULL;
}
