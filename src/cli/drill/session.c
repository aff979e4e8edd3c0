/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The statements of a drill besides those of its clients, and the checks that
 * keep it from writing to any server but the primary.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "cli/drill/drill.h"

bool
drill_query(struct drill_session *s, const char *sql)
{
	dur_t timeout = s->drill->options.timeout;
	mono_t began = drill_now();
	enum err_code code = blocking_query(
	    s->connection.mysql, sql, timeout, &s->result, &s->arena, s->err);

	if (code == ERR_IO && mono_sub(drill_now(), began).us >= timeout.us) {
		err_clear(s->err);
		err_set(s->err, ERR_TIMEOUT,
		    "%.*s has timed out after %g s (-timeout)",
		    (int)strcspn(sql, " "), sql, (double)timeout.us / 1e6);
	}
	return code == ERR_NONE;
}

/* Runs the work at the address of the session, and goes on to the next one. */
static bool
visit(struct drill_session *s, bool (*work)(struct drill_session *s),
    struct err *err)
{
	unsigned errnum;
	bool done;

	s->err = err;
	done =
	    drill_connect(s->drill, &s->connection, &errnum, err) == ERR_NONE &&
	    work(s);
	drill_give_up_address(s->drill, &s->connection);
	return done;
}

enum err_code
drill_on_primary(
    struct drill *d, bool (*work)(struct drill_session *s), struct err *err)
{
	struct drill_session s = { .drill = d,
		.connection.address = d->last_address };
	struct buf errors = { 0 };
	bool done = false;

	for (size_t i = 0; !done && i < d->options.addresses.n; i++) {
		size_t address = s.connection.address;
		struct err cause = ERR_INIT;
		char name[KEY_TEXT_MAX];

		done = visit(&s, work, &cause);
		if (done)
			d->last_address = address;
		else
			buf_printf(&errors, "%s%s: %s", i > 0 ? "; " : "",
			    key_text(d->options.addresses.at[address], name),
			    cause.text);
	}
	if (!done)
		err_set(err, ERR_SERVER, "%s", buf_text(&errors));
	buf_fini(&errors);
	arena_fini(&s.arena);
	return done ? ERR_NONE : ERR_SERVER;
}

/* Of one row of SHOW GRANTS; NULL: none. */
static const char *
privilege_over_read_only(const char *grant)
{
	static const char *const privileges[] = { "ALL PRIVILEGES", "SUPER",
		"READ_ONLY ADMIN", "CONNECTION_ADMIN" };
	const char *end = strstr(grant, " ON *.* TO ");

	for (size_t i = 0; end != NULL && i < MEM_COUNT(privileges); i++) {
		const char *at = strstr(grant, privileges[i]);

		if (at != NULL && at < end)
			return privileges[i];
	}
	return NULL;
}

bool
drill_check_account(struct drill_session *s)
{
	if (!drill_query(s, "SHOW GRANTS"))
		return false;
	for (size_t i = 0; i < s->result.rows * s->result.columns; i++) {
		const char *privilege =
		    privilege_over_read_only(s->result.cell[i]);

		if (privilege == NULL)
			continue;
		err_set(s->err, ERR_DENIED,
		    "the account has %s, so it could write to a read-only replica. "
		    "Use an account with only CREATE, DROP, INSERT and SELECT on the schema",
		    privilege);
		return false;
	}
	return true;
}

/* In a transaction, a proxy sends the SELECT where it sends writes. */
bool
drill_begin(struct drill_session *s, struct writable_server *out)
{
	*out = (struct writable_server){ 0 };
	if (!drill_query(s, "START TRANSACTION") ||
	    !drill_query(s,
		"SELECT @@server_id, @@hostname, @@port FROM DUAL "
		"WHERE CONCAT(@@read_only, '') IN ('0', 'OFF') LIMIT 1"))
		return false;
	if (s->result.rows == 1 && s->result.columns == 3) {
		out->id = strtoull(s->result.cell[0], NULL, 10);
		snprintf(out->name, sizeof out->name, "%s:%s",
		    s->result.cell[1], s->result.cell[2]);
	}
	return true;
}

/* A proxy can send each new connection to another server. */
enum { CONNECTIONS_PER_ADDRESS = 4 };

static enum err_code
check_address(struct drill_session *s, size_t address,
    struct writable_server *first, struct err *err)
{
	for (unsigned i = 0; i < CONNECTIONS_PER_ADDRESS; i++) {
		struct writable_server found;
		unsigned errnum;
		bool answered;

		err_clear(s->err);
		s->connection.address = address;
		answered = drill_connect(s->drill, &s->connection, &errnum,
			       s->err) == ERR_NONE &&
			   drill_begin(s, &found);
		drill_give_up_address(s->drill, &s->connection);
		if (!answered) /* a former primary may be down */
			break;
		if (first->name[0] == '\0')
			*first = found;
		else if (found.name[0] != '\0' && found.id != first->id)
			return err_set(err, ERR_INVALID,
			    "two servers are writable: %s and %s. Set read_only on the one that is not the primary",
			    first->name, found.name);
	}
	return ERR_NONE;
}

enum err_code
drill_check_one_writable(
    struct drill *d, struct writable_server first, struct err *err)
{
	struct err ignored = ERR_INIT;
	struct drill_session s = { .drill = d, .err = &ignored };
	enum err_code code = ERR_NONE;

	for (size_t i = 0; code == ERR_NONE && i < d->options.addresses.n; i++)
		code = check_address(&s, i, &first, err);
	arena_fini(&s.arena);
	return code;
}
