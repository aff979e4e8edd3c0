/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The verbs of DurabilityPolicy: the semi-sync settings of a primary, and the
 * dump thread and login of a replica that is gone.
 */
#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "control/forgotten.h"
#include "mysql/rows.h"
#include "plan/exec/run_impl.h"
#include "plan/rules/durability.h"

/* ---- DURABILITY ---- */

bool
durability_is_so(struct lane *l)
{
	const struct instance *in = run_in(l->run, l->server);
	uint64_t acks = (uint64_t)lane_step(l)->number;

	return acks == 0 ? !in->semi_sync_source_enabled
			 : durability_enforced(in) == acks;
}

/* ---- before an I/O thread starts ---- */

/* The set of a server that is being promoted is recorded before it is writable.
 */
enum semi
run_recorded_semi_sync(const struct run *r, const struct instance *in)
{
	const struct world *w = r->world;
	const struct member *source = world_find(w, in->source_key);
	const struct control_ack_set *set =
	    ack_set_established(w->control, in->source_key);
	const char *members = NULL;

	if (source == NULL || w->policy->durability.mode == DURABILITY_OFF)
		return SEMI_ASIS;
	if (key_eq(r->plan->chosen, in->source_key))
		members = r->plan->ack_members;
	if (members == NULL && set != NULL &&
	    record_has_role(w->control, in->source_key, ROLE_PRIMARY))
		members = set->members;
	if (members == NULL)
		return SEMI_ASIS;
	return ack_list_has(members, in->key) &&
		       durability_is_allowed(w, in, source->in)
		   ? SEMI_ON
		   : SEMI_OFF;
}

/* ---- END_DUMP ---- */

/* What identifies the dump thread of a replica. */
struct dump_client {
	const char *host, *account;
	uint64_t
	    server_id; /* 0: the replica is unknown, and matches no thread */
};

static struct dump_client
client_of(const struct lane *l)
{
	const struct plan_server *s = &l->run->plan->server[lane_step(l)->to];
	const struct control_forgotten_replica *row =
	    forgotten_replica(l->run->world->control, s->key);

	if (s->known != NULL && s->known->health.last_seen.us != 0)
		return (struct dump_client){ s->key.host,
			s->known->in->replication_user,
			s->known->in->server_id };
	if (row != NULL)
		return (struct dump_client){ s->key.host, row->account,
			row->server_id };
	return (struct dump_client){ s->key.host, "", 0 };
}

/* The process list has HOST:PORT. */
static bool
comes_from(const struct rows *r, const char *host)
{
	const char *client = clients_get(r, "Host");
	size_t length = strlen(host);

	return strncasecmp(client, host, length) == 0 && client[length] == ':';
}

/* Other readers of the binary log usually have accounts of their own. */
static bool
uses_account(const struct rows *r, const struct dump_client *replica)
{
	return strcmp(clients_get(r, "User"), replica->account) == 0;
}

/* What the list of replicas and the process list say about one replica. */
struct dump_search {
	unsigned replicas, threads;
	unsigned position; /* in the list of replicas, from 1; 0: not there */
	unsigned by_host;  /* threads that come from its host */
};

static struct dump_search
search(const struct lane *l, const struct dump_client *replica)
{
	struct dump_search s = { 0 };
	struct rows r;

	rows_init(&r, l->reply->rows);
	while (rows_next_result(&r))
		while (rows_next(&r)) {
			const char *id = rows_get(&r, "Server_id");

			if (id != NULL) {
				s.replicas++;
				if (strtoull(id, NULL, 10) ==
				    replica->server_id)
					s.position = s.replicas;
			} else if (clients_reads_binlog(&r)) {
				s.threads++;
				s.by_host += comes_from(&r, replica->host);
			}
		}
	return s;
}

static void
on_sent(struct lane *l)
{
	if (l->trouble.code != ERR_NONE)
		lane_fail(l, l->trouble.code, "%s", l->trouble.text);
	else
		lane_done(l);
}

/*
 * No statement tells which thread serves which replica. MariaDB lists both in
 * opposite orders. Otherwise all threads that may be the one are ended: the
 * other replicas reconnect at once, and an empty event then releases a commit
 * whose acknowledgement was cut off.
 */
static void
on_listed(struct lane *l)
{
	const struct dump_client replica = client_of(l);
	bool ordered;
	unsigned n = 0, killed = 0;
	struct dump_search s;
	struct rows r;

	if (l->reply->code != ERR_NONE) {
		lane_fail(l, l->reply->code, "cannot list its replicas: %s",
		    l->reply->error != NULL ? l->reply->error
					    : err_name(l->reply->code));
		return;
	}
	s = search(l, &replica);
	if (s.position == 0) {
		lane_nothing(l);
		return;
	}
	ordered = sql_is_mariadb(run_in(l->run, l->server)) &&
		  s.replicas == s.threads;
	list_begin(l);
	rows_init(&r, l->reply->rows);
	while (rows_next_result(&r))
		while (rows_next(&r)) {
			if (!clients_reads_binlog(&r))
				continue;
			if (ordered && s.threads - n++ != s.position)
				continue;
			if (!ordered && (!uses_account(&r, &replica) ||
					    (s.by_host > 0 &&
						!comes_from(&r, replica.host))))
				continue;
			clients_add_kill(l, &r);
			killed++;
		}
	if (killed > 1) {
		list_mark_optional(l);
		list_add(l, "FLUSH PRIVILEGES");
	}
	list_send_unkept(l, on_sent);
}

void
begin_end_dump(struct lane *l)
{
	const struct instance *in = run_in(l->run, l->server);

	lane_query(l, l->server,
	    strcmp(sql_option_prefix(in), "SOURCE") == 0
		? "SHOW REPLICAS\n;\nSHOW PROCESSLIST"
		: "SHOW SLAVE HOSTS\n;\nSHOW PROCESSLIST",
	    lane_left(l), false, on_listed);
}

/* ---- LOGIN_BLOCK ---- */

void
begin_login_block(struct lane *l)
{
	list_begin(l);
	list_add(l, lane_step(l)->text);
	list_send_unkept(l, on_sent);
}
