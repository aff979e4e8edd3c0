/* SPDX-License-Identifier: Apache-2.0 */
/* See own_transactions.h. */
#include "config.h"

#include "plan/rules/own_transactions.h"

#include "control/record.h"

struct history_gap
own_transactions_missing(const struct control *c, const struct instance *server,
    struct history has, struct history source, struct arena *a)
{
	const struct control_cluster_record *r = record_of(c, server->key);
	const struct control_cluster_tenure *t;
	struct history own =
	    history_of_origin(source, server_identity(server, a), a);
	struct control_iter it;

	if (r == NULL || source.kind != HISTORY_MYSQL)
		return history_missing(own, has, a);
	/* A restore can change the server UUID, but keeps the option file. */
	for (record_tenures(c, r->id, &it); (t = control_next(&it)) != NULL;)
		if (key_eq(t->predecessor, server->key))
			own = history_union(own,
			    history_of_origin(
				source, record_predecessor_identity(c, t), a),
			    a);
	return history_missing(own, has, a);
}

struct history
own_transactions_unlogged(const struct instance *server,
    const char *binlog_state, struct history source, struct arena *a)
{
	const char *own = server_identity(server, a);

	if (!server->log_bin || !server->log_replica_updates)
		return (struct history){ 0 };
	return history_without(history_of_origin(source, own, a),
	    history_of_origin(history_parse_position(binlog_state, a), own, a),
	    a);
}
