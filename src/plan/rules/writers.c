/* SPDX-License-Identifier: Apache-2.0 */
/* See writers.h. */
#include "config.h"

#include "plan/rules/writers.h"

#include <string.h>

#include "control/ack_set.h"
#include "control/job.h"
#include "plan/make.h"
#include "topology/position/coord.h"
#include "topology/position/compare.h"

bool
writer_is_related(const struct writer_search *q, const struct member *b)
{
	const struct control_cluster_record *r =
	    record_of(q->world->control, b->in->key);
	const char *alias = q->server->in->suggested_cluster_alias;
	const char *name = b->in->cluster_name;

	if (key_eq(b->in->key, q->server->in->key))
		return false;
	if (q->record != NULL && r != NULL)
		return r->id == q->record->id;
	return strcmp(name, q->server->in->cluster_name) == 0 ||
	       (q->predecessor != NULL &&
		   strcmp(name, q->predecessor->in->cluster_name) == 0) ||
	       (alias[0] != '\0' &&
		   strcmp(alias, b->in->suggested_cluster_alias) == 0);
}

/*
 * A read-only root that lacks transactions of the primary, and has no others,
 * has not succeeded it. An operator may be promoting one that has replicas. Nor
 * has a server that is being rebuilt.
 */
static bool
is_older_copy(const struct writer_search *q, const struct member *b)
{
	const struct control_cluster_member *row =
	    record_member(q->world->control, b->in->key);

	if (row != NULL &&
	    server_hold(q->world->control, b->in->key) == HOLD_ERASED)
		return true;
	return server_order(q->server->in, b->in) == HISTORY_AHEAD &&
	       row != NULL && b->in->replicas.n == 0 &&
	       (row->demoted || world_is_fresh(q->world, b));
}

static unsigned
kind_of(const struct writer_search *q, const struct member *b)
{
	bool replica = instance_is_replica(b->in);

	if (b->in->read_only || instance_is_binlog_server(b->in))
		return replica || is_older_copy(q, b) ? 0
						      : WRITER_READ_ONLY_ROOT;
	if (is_writable_root(b->in))
		return replica ? WRITER_DETACHED : WRITER_ROOT;
	if (replica && (make_is_below(q->world, b, q->server) ||
			   (q->predecessor != NULL &&
			       make_is_below(q->world, b, q->predecessor))))
		return WRITER_REPLICA;
	return instance_is_group_member(b->in) ? WRITER_GROUP : WRITER_OTHER;
}

static bool
is_empty_beside(const struct member *b, const struct member *server)
{
	struct arena a;
	bool empty;

	arena_init(&a);
	empty = (b->in->is_unused_installation ||
		    history_is_empty(history_executed(b->in, &a))) &&
		server_coverage(b->in, BASIS_EXECUTED, server->in,
		    BASIS_COMMITTED) == COVERAGE_LACKS;
	arena_fini(&a);
	return empty;
}

/* Whether the replica was stopped and writable while the server kept
 * committing. */
static bool
fell_behind_in_service(const struct writer_search *q, const struct member *b)
{
	const struct control_cluster_member *row =
	    record_member(q->world->control, b->in->key);

	return server_order(q->server->in, b->in) == HISTORY_AHEAD &&
	       row != NULL && !row->receiving && !row->read_only;
}

static bool
is_omitted(
    const struct writer_search *q, const struct member *b, unsigned kinds)
{
	if ((kinds & WRITER_UNLESS_EMPTY) != 0 && is_empty_beside(b, q->server))
		return true;
	return (kinds & WRITER_UNLESS_RECEIVING) != 0 &&
	       kind_of(q, b) == WRITER_REPLICA &&
	       (b->in->io_state != THREAD_STOPPED ||
		   fell_behind_in_service(q, b));
}

const struct member *
find_other_writer(const struct writer_search *q, unsigned roles, unsigned kinds)
{
	for (size_t i = 0; i < q->world->n; i++) {
		const struct member *b = q->world->at[i];
		const struct control_cluster_member *row =
		    record_member(q->world->control, b->in->key);
		bool reachable = world_is_fresh(q->world, b);

		if ((roles & ROLE_BIT(row != NULL ? row->role : ROLES)) != 0 &&
		    (reachable || (kinds & WRITER_UNREACHABLE) != 0) &&
		    (kinds & kind_of(q, b)) != 0 && writer_is_related(q, b) &&
		    !(reachable && is_omitted(q, b, kinds)))
			return b;
	}
	return NULL;
}

bool
has_passive_co_primary(const struct world *w, const struct member *m)
{
	const struct member *other = world_find(w, m->in->source_key);
	enum history_order order;

	if (other == NULL || other == m || !make_is_source(m, other) ||
	    !world_is_fresh(w, other) || !other->in->read_only)
		return false;
	order = server_order(m->in, other->in);
	if (order != HISTORY_UNKNOWN)
		return order == HISTORY_EQUAL || order == HISTORY_AHEAD;
	return position_coverage(&m->in->exec_coord, &other->in->self_coord) ==
	       COVERAGE_FULL;
}

bool
member_is_unobserved(const struct world *w,
    const struct control_cluster_member *row, const struct member *m)
{
	const struct control_cluster_record *r;
	const struct control_ack_set *set;

	if (row == NULL || row->role != ROLE_REPLICA || m == NULL ||
	    m->health.last_seen.us >= w->started.us)
		return false;
	if (row->receiving || m->in->io_state != THREAD_STOPPED)
		return row->receiving;
	/* A stopped replica counts if commits depend on it. One that was down
	 * has left the set. */
	r = record_of(w->control, row->key);
	set = ack_set_established(w->control, r->primary);
	return set != NULL ? ack_list_has(set->members, row->key)
			   : record_tenure(w->control, r)->acks > 0 &&
				 m->in->semi_sync_replica_enabled;
}
