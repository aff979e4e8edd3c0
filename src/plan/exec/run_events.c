/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ENABLE_EVENTS and DISABLE_EVENTS: one ALTER EVENT for each event of the step.
 *
 * ALTER EVENT also replaces the definer, and the character set in which the
 * body is read, with those of the session. So both are read first, and given
 * again. An event that cannot be altered is skipped.
 */
#include "config.h"

#include <string.h>

#include "mysql/probe_events.h"
#include "mysql/quote.h"
#include "plan/exec/run_impl.h"
#include "topology/version.h"

#define RESTORE_SESSION "SET NAMES utf8mb4, sql_log_bin = 1"

struct event_change {
	struct event_change *next;
	const char *statement; /* in UTF-8 */
	const char *charset;   /* of the event */
	const char *session;   /* the SET that precedes the statement */
	bool starts_scheduler; /* the statement does that instead */
};

static lane_fn alter_next;

/* ---- the statements ---- */

/* The user name can contain "@". Only on MariaDB does "name@" mean a role. */
static const char *
quote_definer(struct lane *l, const char *definer)
{
	const char *at = strrchr(definer, '@');
	const char *host = at != NULL ? at + 1 : "";
	const char *user = arena_strndup(&l->arena, definer,
	    at != NULL ? (size_t)(at - definer) : strlen(definer));
	bool has_roles = sql_is_mariadb(run_in(l->run, l->server));

	return arena_printf(&l->arena, "%s%s",
	    quote_account(&l->arena, user, host),
	    host[0] == '\0' && !has_roles ? "@''" : "");
}

static struct event_change
describe_change(
    struct lane *l, const struct rows *r, const struct scheduled_event *due)
{
	const struct instance *in = run_in(l->run, l->server);
	struct arena *a = &l->arena;
	bool enables = due->status == SCHEDULED_ENABLED;
	const char *charset =
	    quote_identifier(a, rows_text(r, "CHARACTER_SET_CLIENT"));
	const char *clause = enables ? "ENABLE" : "DISABLE";

	if (due->status == SCHEDULED_REPLICA_DISABLED)
		clause = !sql_is_mariadb(in) &&
				 version_at_least(
				     version_parse(in->version), 8, 2, 0)
			     ? "DISABLE ON REPLICA"
			     : "DISABLE ON SLAVE";
	return (struct event_change){ .charset = charset,
		.session = arena_printf(a,
		    "SET sql_log_bin = %d, character_set_client = %s, collation_connection = %s",
		    enables && lane_step(l)->number != 0, charset,
		    quote_identifier(a, rows_text(r, "COLLATION_CONNECTION"))),
		.statement = arena_printf(a, "ALTER DEFINER = %s EVENT %s %s",
		    quote_definer(l, rows_text(r, "DEFINER")), due->name,
		    clause) };
}

static struct event_change **
append(struct lane *l, struct event_change **end, struct event_change change)
{
	*end = arena_alloc(&l->arena, sizeof change);
	**end = change;
	return &(*end)->next;
}

/* ---- errors ---- */

/* Keeps the first error. False: the server is too slow for more statements. */
static bool
note_error(struct lane *l, const char *statement)
{
	const struct run_reply *r = l->reply;

	if (r->code != ERR_NONE && l->trouble.code == ERR_NONE)
		err_set(&l->trouble, r->code, "%s: %s", statement,
		    r->error != NULL ? r->error : err_name(r->code));
	return r->code == ERR_NONE ||
	       ((r->code == ERR_SERVER || r->code == ERR_DENIED) &&
		   r->errnum != ERROR_LOCK_WAIT);
}

/* A promotion goes on. The reconciler tries again afterwards. */
static void
end_step(struct lane *l)
{
	if (l->trouble.code != ERR_NONE && !lane_step(l)->spare) {
		lane_fail(l, l->trouble.code, "%s", l->trouble.text);
		return;
	}
	if (l->trouble.code != ERR_NONE)
		plan_warn(l->run->plan,
		    "Scheduled events may still be enabled on %s: %s",
		    run_name(l->run, l->server), l->trouble.text);
	lane_done(l);
}

/* ---- one change ---- */

static void
query(struct lane *l, const char *text, lane_fn *then)
{
	dur_t limit = lane_step(l)->limit;

	l->deadline = mono_add(l->run->now, limit);
	lane_query(l, l->server, text, limit, false, then);
}

static void
on_altered(struct lane *l)
{
	enum err_code code = l->reply->code;
	bool goes_on = note_error(l, l->event_changes->statement);

	l->event_changes = goes_on ? l->event_changes->next : NULL;
	/* Any other error has closed the connection. */
	if (code == ERR_SERVER || code == ERR_DENIED)
		query(l, RESTORE_SESSION, alter_next);
	else
		alter_next(l);
}

static void
alter(struct lane *l, const char *encoded_statement)
{
	query(l,
	    arena_printf(&l->arena, "%s\n;\n%s\n;\n" RESTORE_SESSION,
		l->event_changes->session, encoded_statement),
	    on_altered);
}

static void
on_encoded(struct lane *l)
{
	bool any;
	const char *encoded = reply_value(l, &any);

	if (l->reply->code == ERR_NONE && encoded != NULL)
		alter(l, encoded);
	else
		on_altered(l);
}

static bool
is_ascii(const char *text)
{
	while (*text != '\0' && (unsigned char)*text < 0x80)
		text++;
	return *text == '\0';
}

static void
alter_next(struct lane *l)
{
	const struct event_change *c = l->event_changes;
	struct buf b = { 0 };

	if (c == NULL) {
		end_step(l);
		return;
	}
	run_said(l, c->statement);
	if (c->starts_scheduler) {
		query(l, c->statement, on_altered);
	} else if (is_ascii(c->statement)) {
		alter(l, c->statement);
	} else {
		/* The names must arrive in the character set of the event. */
		buf_str(&b, "SELECT CAST(CONVERT(");
		sql_quote(&b, c->statement);
		buf_printf(&b, " USING %s) AS BINARY)", c->charset);
		query(l, buf_text(&b), on_encoded);
	}
	buf_fini(&b);
}

/* ---- the step ---- */

static void
on_events_listed(struct lane *l)
{
	struct event_list list =
	    event_list_parse(lane_step(l)->text, &l->arena);
	struct event_change **end = &l->event_changes;
	bool needs_scheduler = false;
	struct rows r;

	*end = NULL;
	note_error(l, "cannot list the scheduled events");
	rows_init(&r, l->reply->rows);
	while (l->reply->code == ERR_NONE && rows_next_result(&r))
		while (rows_next(&r)) {
			struct scheduled_event e =
			    event_list_read_row(&r, &l->arena);
			const struct scheduled_event *due =
			    event_list_find(&list, e.name);

			/* An operator may have altered it since the probe. */
			if (due == NULL || e.altered != due->altered ||
			    e.status == SCHEDULED_DISABLED)
				continue;
			needs_scheduler |=
			    due->status == SCHEDULED_ENABLED &&
			    strcmp(rows_text(&r, "scheduler"), "ON") != 0;
			if (e.status != due->status ||
			    lane_step(l)->number != 0)
				end =
				    append(l, end, describe_change(l, &r, due));
		}
	if (needs_scheduler)
		append(l, end,
		    (struct event_change){ .starts_scheduler = true,
			.statement = "SET GLOBAL event_scheduler = ON" });
	alter_next(l);
}

static void
list_events(struct lane *l)
{
	if (note_error(l, "cannot write the operation journal"))
		query(l, EVENT_LIST_SQL, on_events_listed);
	else
		end_step(l);
}

/*
 * The wait for the journal is also one for plan.scheduled_events, from which
 * the reconciler undoes this step.
 */
void
begin_alter_events(struct lane *l)
{
	lane_keep(l, list_events);
}
