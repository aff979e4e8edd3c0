/* SPDX-License-Identifier: Apache-2.0 */
/* The rules of ScheduledEventsFollowPrimary; see rules/event_handover.h. */
#include "config.h"

#include <string.h>

#include "analysis/primary_alert.h"
#include "control/scheduled_events.h"
#include "plan/rules/event_handover.h"
#include "reconcile/reconcile_pass.h"

/* A server's actor reads the policy at a requested probe, and not at a poll. */
static void
request_list(struct pass *p, const struct subject *s)
{
	struct attempt *a = s->seen ? pass_attempt(p, s) : NULL;

	if (a == NULL)
		return;
	if (!s->in->events_listed && !a->events_requested)
		pass_add(p, ACTION_PROBE, s->key);
	a->events_requested = !s->in->events_listed;
}

static bool
has_serving_primary(const struct pass *p)
{
	return pass_primary_writable(p) && p->primary.row != NULL &&
	       p->primary.in->events_listed && p->record->recovery == 0 &&
	       !p->undecided;
}

bool
rule_note_events(struct pass *p)
{
	const struct control_scheduled_events *row =
	    record_scheduled_events(p->c, p->primary.key);
	struct event_handover h;
	bool pending;

	/* An outdated list must not apply when the key is set again. */
	if (!events_follow_primary(p->w)) {
		if (row != NULL && p->primary.seen)
			PASS_COMMAND(p, note_scheduled_events,
			    .key = p->primary.key,
			    .revision = p->record->revision, .list = "",
			    .owner = p->in->owner);
		return false;
	}
	request_list(p, &p->primary);
	for (size_t i = 0; i < p->others; i++)
		request_list(p, &p->other[i]);
	if (!has_serving_primary(p))
		return false;
	h = event_handover(p->w, p->primary.m, p->arena);
	pending = h.changes[0] != '\0';
	if (row == NULL
		? h.list[0] == '\0'
		: strcmp(row->list, h.list) == 0 && row->pending == pending &&
		      row->tenure == p->record->tenure &&
		      !server_restarted(p->primary.m, row->booted))
		return false;
	if (h.unknown[0] != '\0')
		pass_log(p, LOG_WARNING,
		    "Scheduled events stay disabled on %s, because they were created or altered after "
		    "the last poll of the former primary. "
		    "Run ALTER EVENT ... ENABLE if they should run: %s",
		    p->primary.name, h.unknown)
		    ->audit_type = "scheduled-events";
	PASS_COMMAND(p, note_scheduled_events, .key = p->primary.key,
	    .revision = p->record->revision,
	    .server_id = p->primary.in->server_id,
	    .booted = server_booted(p->primary.m), .pending = pending,
	    .list = h.list, .owner = p->in->owner);
	return false;
}

bool
rule_disable_events(struct pass *p, const struct subject *s)
{
	if (!events_follow_primary(p->w) || !s->seen || !s->in->read_only ||
	    s->in->super_read_only || p->undecided ||
	    events_to_disable(p->w, s->in, p->arena)[0] == '\0' ||
	    events_obstacle(s->in, p->arena).cause != NULL ||
	    pass_operate(p, s, FOR_EVENTS, "disable-events", KEY_NONE) == NULL)
		return false;
	pass_log(p, LOG_NOTICE,
	    "Disabling the scheduled events on former primary %s", s->name);
	return true;
}

/* A co-primary that stays writable keeps its events. */
static bool
are_running_on_other_writer(struct pass *p, const char *events)
{
	for (size_t i = 0; i < p->others; i++) {
		const struct subject *s = &p->other[i];

		if (s->seen && !s->in->read_only &&
		    s->row->role != ROLE_RELEASED &&
		    events_running(s->in, events, p->arena)[0] != '\0')
			return true;
	}
	return false;
}

/*
 * Under super_read_only, only replication can disable an event. But a logged
 * ALTER EVENT stops a replica that lacks the event, as after a mysqldump
 * without
 * --events. So it is logged only if one member needs it, and all can apply it.
 */
static bool
should_log(struct pass *p, const char *changes)
{
	struct event_list list = event_list_parse(changes, p->arena);
	bool needed = false;

	for (size_t i = 0; i < p->others; i++) {
		const struct subject *s = &p->other[i];
		struct event_list theirs = event_list_parse(
		    s->in != NULL ? s->in->scheduled_events : "", p->arena);

		for (size_t k = 0; k < list.n; k++) {
			const struct scheduled_event *e =
			    event_list_find(&theirs, list.at[k].name);

			if (list.at[k].status != SCHEDULED_ENABLED ||
			    s->row->role == ROLE_RELEASED)
				continue;
			if (e == NULL)
				return false;
			needed |= e->status == SCHEDULED_ENABLED;
		}
	}
	return needed;
}

bool
rule_enable_events(struct pass *p)
{
	struct action *action;
	const char *changes;

	if (!events_follow_primary(p->w) || !has_serving_primary(p) ||
	    alert_commits_blocked(p->primary.in) ||
	    events_obstacle(p->primary.in, p->arena).cause != NULL)
		return false;
	changes = event_handover(p->w, p->primary.m, p->arena).changes;
	if (changes[0] == '\0' || are_running_on_other_writer(p, changes))
		return false;
	action =
	    pass_operate(p, &p->primary, FOR_EVENTS, "enable-events", KEY_NONE);
	if (action == NULL)
		return false;
	action->number = should_log(p, changes);
	pass_log(p, LOG_NOTICE,
	    "Restoring the status of the scheduled events on primary %s",
	    p->primary.name);
	return false;
}
