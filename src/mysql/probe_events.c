/* SPDX-License-Identifier: Apache-2.0 */
/* The part of a probe that lists the scheduled events; see probe_events.h. */
#include "config.h"

#include "mysql/probe_events.h"

#include <stdlib.h>
#include <string.h>

#include "mysql/probe_impl.h"
#include "mysql/quote.h"

struct scheduled_event
event_list_read_row(const struct rows *r, struct arena *a)
{
	const char *status = rows_text(r, "STATUS");
	struct scheduled_event e = { .status = SCHEDULED_REPLICA_DISABLED };

	if (strcmp(status, "ENABLED") == 0)
		e.status = SCHEDULED_ENABLED;
	else if (strcmp(status, "DISABLED") == 0)
		e.status = SCHEDULED_DISABLED;
	e.name = arena_printf(a, "%s.%s",
	    quote_identifier(a, rows_text(r, "EVENT_SCHEMA")),
	    quote_identifier(a, rows_text(r, "EVENT_NAME")));
	e.originator = strtoull(rows_text(r, "ORIGINATOR"), NULL, 10);
	e.altered = strtoull(rows_text(r, "altered"), NULL, 10);
	return e;
}

/* The privilege with which ALTER EVENT can keep the definer of an event. */
static const char *
definer_privilege(const struct dialect *d)
{
	if (!dialect_is_oracle(d))
		return version_at_least(d->version, 10, 5, 2) ? "SET USER"
							      : "SUPER";
	if (version_at_least(d->version, 8, 2, 0))
		return "SET_ANY_DEFINER";
	return version_at_least(d->version, 8, 0, 0) ? "SET_USER_ID" : "SUPER";
}

static void
add_if_missing(struct probe *p, const char *privilege)
{
	const char **missing = &p->seen.in.missing_event_rights;

	if (!dialect_is_granted(p->memory->rights, privilege))
		*missing = arena_printf(p->arena, "%s%s%s", *missing,
		    (*missing)[0] != '\0' ? ", " : "", privilege);
}

static void
find_missing_rights(struct probe *p)
{
	const struct dialect *d = &p->memory->dialect;
	bool mariadb = !dialect_is_oracle(d);
	bool super_suffices =
	    !mariadb || !version_at_least(d->version, 11, 0, 0);

	add_if_missing(p, "EVENT");
	if (!super_suffices || !dialect_is_granted(p->memory->rights, "SUPER"))
		add_if_missing(p, definer_privilege(d));
	/* MariaDB has no narrower privilege for SET GLOBAL event_scheduler. */
	if (mariadb && version_at_least(d->version, 10, 5, 2) &&
	    strcmp(p->seen.in.event_scheduler, "OFF") == 0)
		add_if_missing(p, "SUPER");
}

void
read_event_list(struct probe *p, struct rows *r)
{
	struct instance *in = &p->seen.in;
	struct buf list = { 0 };

	if (p->memory->rights == NULL)
		return;
	while (rows_next(r)) {
		struct scheduled_event e = event_list_read_row(r, p->arena);

		event_list_add(&list, &e);
		in->event_scheduler =
		    arena_strdup(p->arena, rows_text(r, "scheduler"));
	}
	find_missing_rights(p);
	p->memory->lacks_event_rights =
	    in->missing_event_rights[0] != '\0' &&
	    (list.len > 0 || !dialect_is_granted(p->memory->rights, "EVENT"));
	/* Without that privilege, the server silently leaves events out. */
	in->events_listed = dialect_is_granted(p->memory->rights, "EVENT") &&
			    list.len <= EVENT_LIST_MAX;
	if (in->events_listed)
		in->scheduled_events = arena_strdup(p->arena, buf_text(&list));
	if (list.len > EVENT_LIST_MAX)
		probe_note(p,
		    "The list of scheduled events exceeds %d bytes, "
		    "so ScheduledEventsFollowPrimary has no effect",
		    EVENT_LIST_MAX);
	buf_fini(&list);
}
