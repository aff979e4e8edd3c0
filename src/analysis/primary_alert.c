/* SPDX-License-Identifier: Apache-2.0 */
/* Alerts that follow from the cluster record; see primary_alert.h. */
#include "config.h"

#include "analysis/primary_alert.h"

#include <string.h>

#include "analysis/note.h"
#include "analysis/rewind.h"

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

bool
alert_has_multiple_writers(const struct control *c, const struct instance *in)
{
	const struct control_cluster_record *r;
	struct keys writers;
	struct arena a;
	bool found = false;

	/* Most servers are replicas, and cost no lookup. */
	if (in->replication_depth > 0 && !in->is_co_primary)
		return false;
	r = record_of(c, in->key);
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
	    "orchestrator-client -c set-cluster-primary -i HOST:PORT. "
	    "To keep a server as a separate cluster: "
	    "orchestrator-client -c split-cluster -i %s",
	    alert_server_text(r->primary, a), alert_servers_text(writers, a),
	    writers.n == 1 ? "is" : "are",
	    r->conflict ? "orchestrator cannot determine the correct primary. "
			: "",
	    writers.n == 1 ? alert_server_text(writers.at[0], a) : "HOST:PORT");
}

const char *
alert_read_only_text(
    const struct control *c, const struct member *m, struct arena *a)
{
	const struct instance *in = m->in;
	const struct control_cluster_record *r;
	const char *why, *server;
	uint64_t cause;

	if (!in->read_only || in->replication_depth > 0 || in->is_co_primary ||
	    !note_is_valid(&m->health))
		return NULL;
	r = record_of(c, in->key);
	/* Following the advice must not create a second writable primary. */
	if (r == NULL || !key_eq(r->primary, in->key) || r->conflict ||
	    r->writers[0] != '\0' || r->recovery != 0 ||
	    rewind_of(c, in->key) != NULL)
		return NULL;
	cause = record_tenure(c, r)->cause;
	if (r->identity[0] != '\0' &&
	    strcmp(r->identity, server_identity(in, a)) != 0)
		why = "Its server UUID or server id has changed, so check its "
		      "data first";
	else if (cause == CAUSE_ADOPTION)
		why = "It was promoted outside orchestrator";
	else if (cause == CAUSE_OPERATOR)
		why = "It was chosen by an operator";
	else
		return NULL;
	server = alert_server_text(in->key, a);
	return arena_printf(a,
	    "The primary %s is read-only. %s. To make it writable: "
	    "orchestrator-client -c set-writeable -i %s",
	    server, why, server);
}

const char *
alert_rewound_text(const struct control *c, const struct member *m, size_t n,
    size_t i, struct arena *a)
{
	const struct instance *in = m[i].in, *keeper = NULL;
	const struct control_rewind *row;

	if (in->replication_depth > 0 ||
	    (row = rewind_of(c, in->key)) == NULL ||
	    !record_has_role(c, in->key, ROLE_PRIMARY))
		return NULL;
	for (size_t k = 0; k < n && keeper == NULL; k++)
		if (k != i && note_is_valid(&m[k].health) &&
		    rewind_is_kept_by(in, m[k].in, row->history))
			keeper = m[k].in;
	return rewind_advice(row, in, keeper, a);
}

const char *
alert_unseen_text(const struct control *c, const struct member *m,
    uint32_t replicas, struct arena *a)
{
	if (replicas == 0 || (record_of(c, m->in->key) != NULL &&
				 !record_has_role(c, m->in->key, ROLE_PRIMARY)))
		return NULL;
	return arena_printf(a,
	    "There is no automatic failover, because %s. If the primary is "
	    "down: orchestrator-client -c force-master-failover -i %s",
	    m->health.last_seen.us == 0
		? "orchestrator has never connected to the primary"
		: "not all of its replicas confirm the failure",
	    alert_server_text(m->in->key, a));
}
