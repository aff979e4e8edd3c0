/* SPDX-License-Identifier: Apache-2.0 */
/* Changes of accounts that setup makes only with consent; see setup.h. */
#include "config.h"

#include "cli/setup.h"

#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "mysql/quote.h"
#include "plan/rules/password_expiry.h"
#include "plan/rules/privileged.h"

#define ROLE "read_only_admin"

/* What setup has found, and the statements that change it; one per line. */
struct offer {
	struct buf findings, sql;
};

/* Returns false if the list has that line already. */
static bool
add_once(struct buf *list, const char *line)
{
	size_t n = strlen(line);

	for (const char *p = buf_text(list); *p != '\0';
	     p += strcspn(p, "\n") + 1)
		if (strncmp(p, line, n) == 0 && p[n] == '\n')
			return false;
	buf_printf(list, "%s\n", line);
	return true;
}

/* The findings and the advice become warnings unless the user accepts. */
static void
conclude(struct setup *s, struct offer *o, const char *flag,
    const char *question, const char *advice)
{
	const char *text =
	    arena_printf(&s->arena, "%s%s", buf_text(&o->findings), question);

	if (o->findings.len > 0 &&
	    setup_ask(s, flag, s->flags->apply ? text : NULL, ANSWER_NO) ==
		ANSWER_YES) {
		buf_str(&s->account_changes, buf_text(&o->sql));
	} else if (o->findings.len > 0) {
		buf_str(&s->warnings, buf_text(&o->findings));
		text_line(&s->warnings, "%s, run setup with -apply -%s", advice,
		    flag);
	}
	buf_fini(&o->findings);
	buf_fini(&o->sql);
}

/* ---- password expiry ---- */

/* IF EXISTS keeps replication running where a server lacks the account. */
static void
add_expiry(
    struct setup *s, struct offer *o, const char *account, const char *when)
{
	if (setup_is_one_line(account) &&
	    add_once(&o->sql,
		arena_printf(&s->arena,
		    "ALTER USER IF EXISTS %s PASSWORD EXPIRE NEVER;", account)))
		text_line(&o->findings, "The password of %s expires %s",
		    account, when);
}

static void
add_new_account(struct setup *s, struct offer *o, const struct setup_account *a)
{
	unsigned long shortest = 0;

	if (a->user == NULL || a->hosts.rows > 0)
		return;
	for (size_t i = 0; i < s->servers; i++) {
		const char *text =
		    setup_variable(&s->server[i], "default_password_lifetime");
		unsigned long days = text != NULL ? strtoul(text, NULL, 10) : 0;

		if (days > 0 && (shortest == 0 || days < shortest))
			shortest = days;
	}
	if (shortest > 0)
		add_expiry(s, o, setup_account_name(s, a, 0),
		    arena_printf(&s->arena,
			"in %lu days (default_password_lifetime)", shortest));
}

static const char *
with_user(struct setup *s, const char *users, const char *user)
{
	if (user == NULL || user[0] == '\0')
		return users;
	return arena_printf(&s->arena, "%s, %s", users, setup_quote(s, user));
}

static void
add_existing_accounts(struct setup *s, struct offer *o,
    const struct setup_server *server, const char *users)
{
	struct err err = ERR_INIT;
	char when[WALL_TEXT_MAX];
	struct text_table t;

	if (setup_variable(server, "default_password_lifetime") == NULL)
		return;
	if (setup_query(s, server,
		password_expiry_sql(&s->arena, server->is_mariadb, users), &t,
		&err) != ERR_NONE) {
		text_line(&s->warnings, "Cannot read when passwords expire: %s",
		    err.text);
		return;
	}
	for (size_t i = 0; t.columns == EXPIRY_COLUMNS && i < t.rows; i++) {
		const char **row = &t.cell[i * EXPIRY_COLUMNS];

		add_expiry(s, o,
		    quote_account(
			&s->arena, row[EXPIRY_USER], row[EXPIRY_HOST]),
		    arena_printf(&s->arena, "at %s",
			wall_text(password_expiry_time(row[EXPIRY_UNIX_TIME]),
			    when)));
	}
}

void
setup_offer_no_expiry(struct setup *s)
{
	const char *users = setup_quote(s, s->topology.user);
	struct offer o = { 0 };

	users = with_user(s, users, s->replication.user);
	users = with_user(s, users, setup_previous(s, CFG_rebuild_donor_user));
	for (size_t i = 0; i < s->servers; i++)
		users = with_user(s, users, s->server[i].replication_user);
	add_new_account(s, &o, &s->topology);
	add_new_account(s, &o, &s->replication);
	for (size_t i = 0; i < s->servers; i++)
		add_existing_accounts(s, &o, &s->server[i], users);
	conclude(s, &o, "never-expire",
	    "After that, failovers or replication fail.\n"
	    "Set PASSWORD EXPIRE NEVER?",
	    "After that, failovers or replication fail. To set PASSWORD EXPIRE NEVER");
}

/* ---- READ_ONLY ADMIN ---- */

/* MariaDB 12 has a read_only mode that stops privileged accounts too. */
static bool
needs_role(const struct setup *s)
{
	return s->primary != NULL && s->primary->is_mariadb &&
	       !version_at_least(setup_oldest(s)->version, 12, 0, 1);
}

/* The privilege is revoked where it comes from: the account, a role or PUBLIC.
 */
static void
add_privileged_account(struct setup *s, struct offer *o, const char *const *row,
    const char *privileges)
{
	const char *account =
	    quote_account(&s->arena, row[ACCOUNT_USER], row[ACCOUNT_HOST]);
	const char *grantee = quote_account(
	    &s->arena, row[ACCOUNT_GRANTEE_USER], row[ACCOUNT_GRANTEE_HOST]);

	/* An operator who has made the role a default has decided that. */
	if (strcmp(row[ACCOUNT_IS_REMOTE], "1") != 0 ||
	    strcmp(row[ACCOUNT_USER], s->topology.user) == 0 ||
	    strcmp(grantee, "`" ROLE "`") == 0 || !setup_is_one_line(account) ||
	    !setup_is_one_line(grantee))
		return;
	if (add_once(&o->sql,
		arena_printf(&s->arena, "GRANT " ROLE " TO %s;", account)))
		text_line(&o->findings,
		    "The account %s can write to a former primary despite read_only",
		    account);
	add_once(&o->sql, arena_printf(&s->arena, "REVOKE %s ON *.* FROM %s;",
			      privileges, grantee));
}

void
setup_offer_read_only_role(struct setup *s)
{
	const char *privileges =
	    privileged_privileges(setup_oldest(s)->version);
	struct err err = ERR_INIT;
	struct offer o = { 0 };
	struct text_table t;

	if (!needs_role(s))
		return;
	if (setup_query(s, s->primary, privileged_accounts_sql, &t, &err) !=
	    ERR_NONE) {
		text_line(&s->warnings, "Cannot list privileged accounts: %s",
		    err.text);
		return;
	}
	text_line(&o.sql, "CREATE ROLE IF NOT EXISTS " ROLE ";");
	text_line(&o.sql, "GRANT %s ON *.* TO " ROLE ";", privileges);
	for (size_t i = 0; t.columns == ACCOUNT_COLUMNS && i < t.rows; i++)
		add_privileged_account(
		    s, &o, &t.cell[i * ACCOUNT_COLUMNS], privileges);
	conclude(s, &o, "read-only-role",
	    arena_printf(&s->arena,
		"Such writes are lost. With a role, these accounts write to a read-only\n"
		"server only after SET ROLE " ROLE ".\n"
		"Move %s from them to that role?",
		privileges),
	    arena_printf(&s->arena,
		"Such writes are lost. To move %s to a role", privileges));
}

/* It fails if the administrator lacks the role, and keeps a default role. */
void
setup_use_read_only_role(struct setup *s)
{
	struct err ignored = ERR_INIT;
	struct text_table t;

	if (s->primary->is_mariadb &&
	    setup_query(s, s->primary,
		"SELECT 1 FROM DUAL WHERE CURRENT_ROLE() IS NULL", &t,
		&ignored) == ERR_NONE &&
	    t.rows > 0)
		setup_query(s, s->primary, "SET ROLE " ROLE, &t, &ignored);
}
