/* SPDX-License-Identifier: Apache-2.0 */
/* Alerts that follow from the cluster record; see primary_alert.h. */
#include "config.h"

#include "analysis/primary_alert.h"

#include <string.h>

#include "analysis/note.h"
#include "analysis/rewind.h"
#include "control/ack_set.h"
#include "topology/write_blocker.h"

const char *
alert_server_text(struct key key, struct arena *a)
{
	if (strchr(key.host, ':') != NULL)
		return arena_printf(a, "[%s]:%u", key.host, key.port);
	return arena_printf(a, "%s:%u", key.host, key.port);
}

const char *
alert_servers_text(struct keys keys, struct arena *a)
{
	const char *text = "";

	for (size_t i = 0; i < keys.n; i++)
		text = arena_printf(a, "%s%s%s", text, i > 0 ? ", " : "",
		    alert_server_text(keys.at[i], a));
	return text;
}

struct keys
alert_other_writers(const struct control *c,
    const struct control_cluster_record *r, struct arena *a)
{
	const char *list = r->writers;
	struct key *at = arena_alloc(a, (strlen(list) / 2 + 1) * sizeof *at);
	size_t n = 0;

	while (*list != '\0') {
		size_t len = strcspn(list, ",");
		struct key key = key_of_text(arena_strndup(a, list, len), a);
		const struct control_cluster_record *own = record_of(c, key);

		/* The list is stale for a moment after split-cluster. */
		if (key_valid(key) && (own == NULL || own->id == r->id))
			at[n++] = key;
		list += len + (list[len] != '\0');
	}
	return (struct keys){ .at = at, .n = n };
}

static bool
is_released_writer(const struct control *c, const struct member *m)
{
	return is_writable_root(m->in) && note_is_valid(&m->health) &&
	       record_has_role(c, m->in->key, ROLE_RELEASED);
}

bool
alert_has_multiple_writers(const struct control *c, const struct member *m)
{
	const struct instance *in = m->in;
	const struct control_cluster_record *r;
	struct keys writers;
	struct arena a;
	bool found = false;

	/* Most servers are replicas, and cost no lookup. */
	if (in->replication_depth > 0 && !in->is_co_primary)
		return false;
	r = record_of(c, in->key);
	/* The record's list is not maintained while a recovery runs. */
	if (r != NULL && is_released_writer(c, m))
		return true;
	if (r == NULL || r->writers[0] == '\0')
		return false;
	arena_init(&a);
	writers = alert_other_writers(c, r, &a);
	for (size_t i = 0; i < writers.n && !found; i++)
		found = key_eq(in->key, r->primary) ||
			key_eq(in->key, writers.at[i]);
	arena_fini(&a);
	return found;
}

const char *
alert_multiple_writers_text(const struct control *c,
    const struct control_cluster_record *r, struct arena *a)
{
	struct keys writers = alert_other_writers(c, r, a);

	if (writers.n == 0)
		return NULL;
	return arena_printf(a,
	    "The recorded primary is %s, but %s %s writable and not "
	    "replicating from it. %s"
	    "To choose the primary and fence the others: "
	    "orchestrator-client -c promote -i HOST:PORT. "
	    "To keep a server as a separate cluster: "
	    "orchestrator-client -c split-cluster -i %s",
	    alert_server_text(r->primary, a), alert_servers_text(writers, a),
	    writers.n == 1 ? "is" : "are",
	    r->conflict ? "orchestrator cannot determine the correct primary. "
			: "",
	    writers.n == 1 ? alert_server_text(writers.at[0], a) : "HOST:PORT");
}

const char *
alert_read_only_cause(
    const struct control *c, const struct instance *in, struct arena *a)
{
	const struct control_cluster_record *r = record_of(c, in->key);
	uint64_t cause;

	if (r == NULL || !key_eq(r->primary, in->key))
		return NULL;
	if (r->identity[0] != '\0' &&
	    strcmp(r->identity, server_identity(in, a)) != 0)
		return "its server UUID or server id has changed, so check its data first";
	cause = record_tenure(c, r)->cause;
	if (cause == CAUSE_ADOPTION)
		return "it was promoted outside orchestrator";
	return cause == CAUSE_OPERATOR ? "it was chosen by an operator" : NULL;
}

bool
alert_commits_blocked(const struct instance *in)
{
	return in->semi_sync_source_enabled && in->semi_sync_source_status &&
	       in->semi_sync_source_clients < in->semi_sync_wait_count;
}

bool
alert_commit_is_stuck(const struct member *m)
{
	return m->health.commit_wait.kind == COMMIT_WAIT_ACK &&
	       m->in->semi_sync_source_enabled &&
	       m->in->semi_sync_source_status && !alert_commits_blocked(m->in);
}

bool
alert_is_rewound_primary(const struct control *c, const struct instance *in)
{
	return in->replication_depth == 0 && rewind_of(c, in->key) != NULL &&
	       record_has_role(c, in->key, ROLE_PRIMARY);
}

bool
alert_is_read_only_primary(const struct control *c, const struct member *m)
{
	const struct instance *in = m->in;

	return in->read_only && in->replication_depth == 0 &&
	       !in->is_co_primary && note_is_valid(&m->health) &&
	       record_has_role(c, in->key, ROLE_PRIMARY);
}

bool
alert_is_blocked_primary(const struct control *c, const struct member *m)
{
	const struct instance *in = m->in;

	return !in->read_only && note_is_valid(&m->health) &&
	       (in->offline_mode || in->sessions_read_only ||
		   write_blocker_of(in) != NULL || in->at_connection_limit ||
		   alert_commit_is_stuck(m) ||
		   m->health.commit_wait.kind == COMMIT_WAIT_LOCK) &&
	       record_has_role(c, in->key, ROLE_PRIMARY);
}

/* A primary counts a dead replica as connected until a network timeout. */
static bool
has_too_few_replicas(const struct control *c, const struct instance *in)
{
	uint64_t receiving = 0;

	for (size_t i = 0; i < in->replicas.n; i++) {
		const struct control_cluster_member *row =
		    record_member(c, in->replicas.at[i]);

		receiving += row == NULL || row->receiving;
	}
	return receiving < in->semi_sync_wait_count;
}

const char *
alert_problem(const struct control *c, const struct member *m)
{
	const struct instance *in = m->in;
	const struct control_cluster_member *row = record_member(c, in->key);
	bool is_primary = row != NULL ? row->role == ROLE_PRIMARY
				      : in->replication_depth == 0;

	if (row != NULL &&
	    (row->role == ROLE_FORMER_PRIMARY || row->role == ROLE_LOST))
		return row->divergence >= DIVERGENCE_POSSIBLE ? "diverged"
		       : row->role == ROLE_LOST		      ? "lost_replica"
						: "former_primary";
	if (!is_primary || !note_is_valid(&m->health))
		return NULL;
	if (alert_is_rewound_primary(c, in))
		return "primary_lost_transactions";
	/* That includes a recorded primary whose source is not adopted. */
	if (in->read_only)
		return row != NULL && (in->replication_depth == 0 ||
					  !instance_is_group_member(in))
			   ? "primary_read_only"
			   : NULL;
	if (in->offline_mode)
		return "primary_offline";
	if (m->health.commits_hang)
		return "primary_stalled";
	if (in->sessions_read_only || write_blocker_of(in) != NULL)
		return "primary_read_only";
	if (alert_commits_blocked(in))
		return "commits_blocked";
	if (alert_commit_is_stuck(m))
		return has_too_few_replicas(c, in) ? "commits_blocked"
						   : "commits_stuck";
	if (m->health.commit_wait.kind == COMMIT_WAIT_LOCK)
		return "primary_locked";
	if (in->at_connection_limit)
		return "too_many_connections";
	return ack_set_runs_alone(c, in->key) ? "running_alone" : NULL;
}
