/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the writers of plan/rules/privileged.h by their effective privileges.
 */
#include "config.h"

#include "actors/preflight/checker.h"

#include <stdio.h>
#include <string.h>

#include "mysql/quote.h"
#include "plan/sql.h"
#include "topology/version.h"

enum { ERROR_NO_SELECT_ON_TABLE = 1142 };

/* clang-format off */
static const char events_sql[] =
    "SELECT EVENT_SCHEMA, EVENT_NAME, DEFINER, EVENT_DEFINITION RLIKE '[[:<:]]CALL[[:>:]]' FROM "
"information_schema.EVENTS WHERE STATUS = 'ENABLED' AND "
"INSTR(EVENT_DEFINITION, 'read_only') = 0 ORDER BY 1, 2";
/* clang-format on */

enum { EVENT_SCHEMA, EVENT_NAME, EVENT_DEFINER, EVENT_HAS_CALL, EVENT_COLUMNS };

struct search {
	struct arena *arena;
	struct preflight *result;
	const char *privileges; /* to revoke */
	struct text_table accounts;
	bool complete; /* "accounts" is the result of privileged_accounts_sql */
};

static bool
is_true(const char *cell)
{
	return strcmp(cell, "1") == 0;
}

/* A statement is never truncated, because it could then mean something else. */
static void
add_writer(struct search *q, enum privileged_kind kind, bool is_network_client,
    const char *name, const char *fix)
{
	struct preflight *p = q->result;
	/* Clients come first, and leave a place for an event. */
	unsigned limit = PRIVILEGED_WRITERS_MAX - (kind == PRIVILEGED_CLIENT);
	struct privileged_writer *x;

	if (p->writers >= limit) {
		p->unlisted_writers++;
		return;
	}
	x = &p->writer[p->writers++];
	x->kind = kind;
	x->is_network_client = is_network_client;
	snprintf(x->name, sizeof x->name, "%s", name);
	snprintf(x->fix, sizeof x->fix, "%s",
	    strlen(fix) < sizeof x->fix ? fix : "");
}

/* The topology account needs the privilege, and may have it from the same role.
 */
static const char *
revoke_statement(struct search *q, const char *const *account)
{
	const char *sql =
	    arena_printf(q->arena, "REVOKE %s ON *.* FROM %s", q->privileges,
		quote_account(q->arena, account[ACCOUNT_GRANTEE_USER],
		    account[ACCOUNT_GRANTEE_HOST]));

	for (size_t i = 0; i < q->accounts.rows; i++) {
		const char **row = &q->accounts.cell[i * ACCOUNT_COLUMNS];

		if (is_true(row[ACCOUNT_IS_OURS]) &&
		    strcmp(row[ACCOUNT_GRANTEE_USER],
			account[ACCOUNT_GRANTEE_USER]) == 0)
			sql = arena_printf(q->arena,
			    "GRANT %s ON *.* TO %s; %s", q->privileges,
			    quote_account(
				q->arena, row[ACCOUNT_USER], row[ACCOUNT_HOST]),
			    sql);
	}
	return sql;
}

static void
add_accounts(struct search *q, enum privileged_kind kind)
{
	for (size_t i = 0; i < q->accounts.rows; i++) {
		const char **row = &q->accounts.cell[i * ACCOUNT_COLUMNS];
		bool connected = is_true(row[ACCOUNT_IS_CONNECTED]);
		bool matches =
		    kind == PRIVILEGED_CLIENT
			? connected
			: !connected && is_true(row[ACCOUNT_IS_REMOTE]);

		if (matches && !is_true(row[ACCOUNT_IS_OURS]))
			add_writer(q, kind,
			    is_true(row[ACCOUNT_IS_NETWORK_CLIENT]),
			    q->complete
				? arena_printf(q->arena, "%s@%s",
				      row[ACCOUNT_USER], row[ACCOUNT_HOST])
				: row[ACCOUNT_USER],
			    revoke_statement(q, row));
	}
}

static bool
is_privileged_definer(
    const struct search *q, const char *user, const char *host)
{
	for (size_t i = 0; i < q->accounts.rows; i++) {
		const char **row = &q->accounts.cell[i * ACCOUNT_COLUMNS];

		if (is_true(row[ACCOUNT_HAS_AS_DEFINER]) &&
		    strcmp(row[ACCOUNT_USER], user) == 0 &&
		    strcmp(row[ACCOUNT_HOST], host) == 0)
			return true;
	}
	return false;
}

static void
add_event(struct search *q, const char *const *event)
{
	const char *definer = event[EVENT_DEFINER], *at = strrchr(definer, '@');
	const char *user = at != NULL ? arena_printf(q->arena, "%.*s",
					    (int)(at - definer), definer)
				      : definer;
	const char *host = at != NULL ? at + 1 : "";

	/* A procedure runs with the privileges of its own definer. */
	if (q->complete && !is_true(event[EVENT_HAS_CALL]) &&
	    !is_privileged_definer(q, user, host))
		return;
	/* Without DEFINER, ALTER EVENT makes the operator the definer. */
	add_writer(q, PRIVILEGED_EVENT, false,
	    arena_printf(
		q->arena, "%s.%s", event[EVENT_SCHEMA], event[EVENT_NAME]),
	    arena_printf(q->arena, "ALTER DEFINER = %s EVENT %s.%s DISABLE",
		quote_account(q->arena, user, host),
		quote_identifier(q->arena, event[EVENT_SCHEMA]),
		quote_identifier(q->arena, event[EVENT_NAME])));
}

void
check_writers(struct check *c, struct checked_server *s, struct st_mysql *my)
{
	const struct instance *in = s->m->in;
	struct search q = { .arena = &c->arena,
		.result = &s->now,
		.privileges =
		    privileged_privileges(version_parse(in->version)) };
	bool wants_accounts = s->is_primary && !sql_has_strict_read_only(in);
	struct text_table events = { 0 };

	s->now.writers = s->now.unlisted_writers = 0;
	s->now.privileges_hidden = false;
	if (!sql_is_mariadb(in))
		return;
	if (strcmp(check_value(c, my, "SELECT @@event_scheduler"), "ON") == 0)
		events = check_query(c, my, events_sql);
	if (!wants_accounts && events.rows == 0)
		return;

	q.accounts = check_query(c, my, privileged_accounts_sql);
	q.complete =
	    q.accounts.rows > 0 && q.accounts.columns == ACCOUNT_COLUMNS;
	s->now.privileges_hidden =
	    q.accounts.errnum == ERROR_NO_SELECT_ON_TABLE;
	if (!q.complete) {
		q.accounts = check_query(c, my, privileged_super_accounts_sql);
		/* That query lists an account for as long as it has SUPER. */
		if (strstr(q.privileges, "SUPER") == NULL)
			q.privileges = "SUPER, READ_ONLY ADMIN";
	}
	if (q.accounts.columns != ACCOUNT_COLUMNS)
		q.accounts.rows = 0;

	if (wants_accounts)
		add_accounts(&q, PRIVILEGED_CLIENT);
	for (size_t i = 0; events.columns == EVENT_COLUMNS && i < events.rows;
	     i++)
		add_event(&q, &events.cell[i * EVENT_COLUMNS]);
	if (wants_accounts)
		add_accounts(&q, PRIVILEGED_ACCOUNT);
}
