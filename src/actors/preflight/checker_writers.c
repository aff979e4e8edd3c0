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

/*
 * The columns of both account queries. A row is an account or role that has the
 * privilege, and the grantee that it has it from: itself, a role or PUBLIC. The
 * host of a role is "".
 */
enum {
	USER,
	HOST,
	GRANTEE_USER,
	GRANTEE_HOST,
	HAS_AS_DEFINER, /* an event does not get the roles of a user */
	IS_OURS,	/* it has the user name of the topology account */
	IS_REMOTE,	/* it can log in from another host */
	IS_CONNECTED,
	ACCOUNT_COLUMNS
};

/* Sessions of root on the Unix socket, which have no port, are an operator's.
 */
#define CLIENTS_SQL                                                         \
	"(SELECT DISTINCT USER name, REGEXP_REPLACE(HOST, ':[0-9]+$', '') " \
	"address "                                                          \
	"FROM information_schema.PROCESSLIST "                              \
	"WHERE COMMAND NOT IN ('Binlog Dump', 'Connect', 'Daemon') "        \
	"AND (HOST LIKE '%:%' OR USER NOT IN ('root', 'mysql'))) clients "
#define OUR_USER_SQL "SUBSTRING_INDEX(USER(), '@', 1)"

/* clang-format off */
static const char effective_accounts_sql[] =
    "WITH RECURSIVE membership AS ("
	"SELECT User, Host, Role FROM mysql.roles_mapping "
	"UNION SELECT User, Host, 'PUBLIC' FROM mysql.global_priv), "
    "holder (User, Host, grantee_user, grantee_host, as_definer) AS ("
	"SELECT User, Host, User, Host, 1 FROM mysql.global_priv "
	/*
	 * Bit 33 is READ_ONLY ADMIN. Bit 15, SUPER, includes it before 10.11,
	 * and for an account that was last changed before 10.11.
	 */
	"WHERE CAST(JSON_VALUE(Priv, '$.access') AS UNSIGNED) & (1 << 33 | IF(TRUE /*M!101100 "
"AND IFNULL(JSON_VALUE(Priv, '$.version_id'), 0) < 101100 */, 1 << 15, "
"0)) UNION SELECT m.User, m.Host, grantee_user, grantee_host, m.Host = '' OR m.Role "
"= 'PUBLIC' FROM membership m JOIN holder h ON m.Role = h.User AND h.Host = '') SELECT User, "
"Host, grantee_user, grantee_host, MAX(as_definer), MAX(BINARY User = " OUR_USER_SQL "), MAX(Host NOT IN ('', 'localhost', '127.0.0.1', '::1', "
"@@hostname) AND JSON_CONTAINS(Priv, 'true', '$.account_locked') IS NOT TRUE), "
"COUNT(name) > 0 FROM holder JOIN mysql.global_priv USING (User, Host) LEFT JOIN " CLIENTS_SQL "ON BINARY name = User AND "
	/* A netmask may match, and so may an IP pattern if the client has a name. */
	"(LOWER(address) LIKE Host OR Host LIKE '%/%' OR (Host RLIKE "
"'^[0-9.%_]+$|:' AND address NOT RLIKE '^[0-9.]+$|:')) GROUP BY 1, 2, 3, 4";

/* For SELECT (User, Super_priv) ON mysql.user, which shows no host or role. */
static const char super_accounts_sql[] =
    "SELECT DISTINCT name, '%', name, '%', 1, BINARY name = " OUR_USER_SQL ", 1, 1 FROM mysql.user JOIN " CLIENTS_SQL "ON BINARY name = BINARY User WHERE BINARY Super_priv = 'Y' ORDER BY 1";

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
	bool complete; /* "accounts" is the result of effective_accounts_sql */
};

static bool
is_true(const char *cell)
{
	return strcmp(cell, "1") == 0;
}

/* A statement is never truncated, because it could then mean something else. */
static void
add_writer(struct search *q, enum privileged_kind kind, const char *name,
    const char *fix)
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
		quote_account(
		    q->arena, account[GRANTEE_USER], account[GRANTEE_HOST]));

	for (size_t i = 0; i < q->accounts.rows; i++) {
		const char **row = &q->accounts.cell[i * ACCOUNT_COLUMNS];

		if (is_true(row[IS_OURS]) &&
		    strcmp(row[GRANTEE_USER], account[GRANTEE_USER]) == 0)
			sql = arena_printf(q->arena,
			    "GRANT %s ON *.* TO %s; %s", q->privileges,
			    quote_account(q->arena, row[USER], row[HOST]), sql);
	}
	return sql;
}

static void
add_accounts(struct search *q, enum privileged_kind kind)
{
	for (size_t i = 0; i < q->accounts.rows; i++) {
		const char **row = &q->accounts.cell[i * ACCOUNT_COLUMNS];
		bool connected = is_true(row[IS_CONNECTED]);
		bool matches = kind == PRIVILEGED_CLIENT
				   ? connected
				   : !connected && is_true(row[IS_REMOTE]);

		if (matches && !is_true(row[IS_OURS]))
			add_writer(q, kind,
			    q->complete ? arena_printf(q->arena, "%s@%s",
					      row[USER], row[HOST])
					: row[USER],
			    revoke_statement(q, row));
	}
}

static bool
is_privileged_definer(
    const struct search *q, const char *user, const char *host)
{
	for (size_t i = 0; i < q->accounts.rows; i++) {
		const char **row = &q->accounts.cell[i * ACCOUNT_COLUMNS];

		if (is_true(row[HAS_AS_DEFINER]) &&
		    strcmp(row[USER], user) == 0 &&
		    strcmp(row[HOST], host) == 0)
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
	add_writer(q, PRIVILEGED_EVENT,
	    arena_printf(
		q->arena, "%s.%s", event[EVENT_SCHEMA], event[EVENT_NAME]),
	    arena_printf(q->arena, "ALTER DEFINER = %s EVENT %s.%s DISABLE",
		quote_account(q->arena, user, host),
		quote_identifier(q->arena, event[EVENT_SCHEMA]),
		quote_identifier(q->arena, event[EVENT_NAME])));
}

static const char *
privileges_to_revoke(struct version v)
{
	if (version_at_least(v, 10, 11, 0))
		return "READ_ONLY ADMIN";
	return version_at_least(v, 10, 5, 2) ? "SUPER, READ_ONLY ADMIN"
					     : "SUPER";
}

void
check_writers(struct check *c, struct checked_server *s, struct st_mysql *my)
{
	const struct instance *in = s->m->in;
	struct search q = { .arena = &c->arena,
		.result = &s->now,
		.privileges =
		    privileges_to_revoke(version_parse(in->version)) };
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

	q.accounts = check_query(c, my, effective_accounts_sql);
	q.complete =
	    q.accounts.rows > 0 && q.accounts.columns == ACCOUNT_COLUMNS;
	s->now.privileges_hidden =
	    q.accounts.errnum == ERROR_NO_SELECT_ON_TABLE;
	if (!q.complete)
		q.accounts = check_query(c, my, super_accounts_sql);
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
