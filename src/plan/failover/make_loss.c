/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a failed primary is known to have had and its successor lacks: from the
 * last good look at it, and from what anybody received of it.
 */
#include "config.h"

#include <stdlib.h>

#include "analysis/rewind.h"
#include "control/record.h"
#include "plan/make.h"
#include "topology/position/coord.h"
#include "topology/position/history.h"

struct losing {
	struct making *m;
	const struct member *old, *successor;
	const struct member **replica;
	size_t n;
};

/* ---- by place ---- */

static const char *
by_place(const struct losing *l)
{
	const struct coord *is = &l->successor->in->exec_coord;
	struct coord had = l->old->in->self_coord;
	char from[COORD_TEXT_MAX], to[COORD_TEXT_MAX];

	if (coord_is_none(is) || !coord_comparable(is, &had))
		return NULL;
	for (size_t i = 0; i < l->n; i++) {
		const struct coord *got = &l->replica[i]->in->read_coord;

		if (coord_comparable(got, &had) && coord_cmp(got, &had) > 0)
			had = *got;
	}
	if (coord_cmp(&had, is) <= 0)
		return "";
	return plan_text(l->m->p, "%.200s to %.200s in the binary log of %s",
	    coord_text(is, from), coord_text(&had, to),
	    make_name(l->m, l->old->in->key));
}

/* ---- by GTID ---- */

/* By position if the servers have no GTIDs to compare. NULL: unknown. */
static const char *
by_gtid(const struct losing *l)
{
	struct arena *a = &l->m->p->arena;
	struct history had = history_committed(l->old->in, a);
	struct history has = history_executed(l->successor->in, a);
	const char *old = server_identity(l->old->in, a);

	if (had.kind != has.kind || had.kind == HISTORY_WITHOUT_GTID ||
	    (had.kind == HISTORY_MARIADB && history_is_empty(had)))
		return by_place(l);
	/* On MariaDB, a server's own GTID does not show what came before it. */
	if (had.kind == HISTORY_MARIADB && !history_is_empty(has) &&
	    history_is_empty(history_common(had, has, a)))
		return NULL;
	for (size_t i = 0; i < l->n; i++)
		had = history_union(had, history_of_origin(
		    history_received(l->replica[i]->in, a), old, a), a);
	return history_missing(had, has, a).text;
}

/* ---- the whole ---- */

/*
 * Whether every commit since the last probe had to wait for a replica. A server
 * that was read-only then may have been opened with other settings.
 */
static bool
kept_waiting(const struct member *old, dur_t unseen)
{
	return old->in->semi_sync_source_status && !old->in->read_only &&
	    (int64_t)old->in->semi_sync_source_timeout_ms > unseen.us / 1000;
}

/* Whether r is known to have received from the primary until that failed. */
static bool
received_until_failure(const struct losing *l, const struct member *r)
{
	const struct world *w = l->m->w;
	const struct member *before = plan_found(l->m->p, w, r->in->key)->known;
	const struct control_cluster_member *row = record_member(w->control,
	    r->in->key);
	/* The server id of the source is 0 until the first connection. */
	bool restarted = r->in->source_server_id == 0 &&
	    wall_sub(server_booted(r), l->old->health.last_seen).us > -DUR_S(1).us;

	return world_is_fresh(w, r) && !restarted &&
	    (before == NULL || before->in->io_state != THREAD_STOPPED) &&
	    (row == NULL || row->role == ROLE_PRIMARY || row->receiving);
}

static bool
had_no_receiver(const struct losing *l)
{
	for (size_t i = 0; i < l->n; i++)
		if (received_until_failure(l, l->replica[i]))
			return false;
	return l->n > 0;
}

/* No loss is known. That is not "none" if commits may have gone unobserved. */
static void
doubt(const struct losing *l)
{
	const struct member *old = l->old;
	struct making *m = l->m;
	dur_t unseen = wall_sub(m->w->now, old->health.last_seen);
	/* A refusal takes no time. Slower failures mean that it was silent first. */
	bool crashed = old->health.error_code == ERR_UNREACHABLE &&
	    !world_hangs(m->w, old) &&
	    unseen.us <= ((int64_t)old->health.failures + 2) * m->w->policy->poll.us;
	const char *why;

	if (m->p->loss == NULL || m->p->loss[0] != '\0')
		return;
	/* The stored state of a server can be a minute old. */
	if (wall_sub(old->health.last_seen, m->w->started).us < 0)
		why = "has not been reachable since orchestrator started";
	else if (!world_is_fresh(m->w, old) && (!crashed || had_no_receiver(l)) &&
	    !kept_waiting(old, unseen))
		why = "may have committed transactions after its last health check "
		    "that no replica has received";
	else
		return;
	m->p->loss = NULL;
	m->p->loss_why = plan_text(m->p, "%s %s", make_name(m, old->in->key), why);
}

bool
make_loss(struct making *m, const struct member *old,
    const struct member *successor)
{
	struct losing l = { .m = m, .old = old, .successor = successor };
	struct plan *p = m->p;
	bool none;

	l.replica = arena_alloc(&p->arena, (m->w->n + 1) * sizeof *l.replica);
	l.n = world_replicas(m->w, old->in->key, true, l.replica);
	if (old->health.last_seen.us == 0) {
		p->loss_why = plan_text(p, "orchestrator has never connected to %s",
		    make_name(m, old->in->key));
		return false;
	}
	if (rewind_of(m->w->control, old->in->key) != NULL) {
		p->loss = NULL;
		p->loss_why = plan_text(p, "the history of %s went backwards, so "
		    "the transactions that it committed afterwards cannot be "
		    "compared", make_name(m, old->in->key));
		return false;
	}
	p->loss = by_gtid(&l);
	if (p->loss == NULL)
		p->loss_why = plan_text(p, "the position of %s in the binary log "
		    "of %s is unknown", make_name(m, successor->in->key),
		    make_name(m, old->in->key));
	none = p->loss != NULL && p->loss[0] == '\0';
	/* A filtered transaction advances the position like an applied one. */
	if (none && successor->in->has_filters) {
		p->loss = NULL;
		p->loss_why = plan_text(p, "%s has replication filters, and may "
		    "have skipped transactions", make_name(m, successor->in->key));
	}
	doubt(&l);
	return none;
}
