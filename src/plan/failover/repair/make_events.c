/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of ScheduledEventsFollowPrimary; see rules/event_handover.h. */
#include "config.h"

#include "plan/make.h"
#include "plan/rules/event_handover.h"

static void
add_step(struct making *m, const struct member *server, struct step s)
{
	if (s.text[0] == '\0')
		return;
	s.server = make_held(m, server);
	s.to = PLAN_NOBODY;
	s.limit = MAKE_HASTE;
	make_step(m, s);
}

void
make_hand_over_events(
    struct making *m, const struct member *primary, bool disable)
{
	struct arena *a = &m->p->arena;

	if (!events_follow_primary(m->w) || !primary->in->events_listed ||
	    !record_has_role(m->w->control, primary->in->key, ROLE_PRIMARY) ||
	    !world_is_fresh(m->w, primary) || primary->in->read_only)
		return;
	m->p->scheduled_events = (struct plan_events){
		.list = event_handover(m->w, primary, a).list,
		.primary = make_server(m, primary),
		.server_id = primary->in->server_id,
		.booted = server_booted(primary),
	};
	if (disable && events_are_handed_over(m->w, primary->in))
		add_step(m, primary,
		    (struct step){ .verb = DO_DISABLE_EVENTS,
			.text = events_running(primary->in, NULL, a),
			.spare = true,
			.why = "they will run on the new primary" });
}

void
make_warn_event_obstacle(struct making *m, const struct member *server)
{
	struct event_obstacle obstacle =
	    events_obstacle(server->in, &m->p->arena);
	struct event_obstacle hidden = events_hidden(server->in, &m->p->arena);

	if (events_follow_primary(m->w) && hidden.cause != NULL)
		plan_warn(m->p, "%s %s. %s", make_name(m, server->in->key),
		    hidden.cause, hidden.fix);
	if (events_follow_primary(m->w) && obstacle.cause != NULL &&
	    events_are_in_use(m->w, server->in, &m->p->arena))
		plan_warn(m->p,
		    "%s %s, so scheduled events cannot follow the primary. %s",
		    make_name(m, server->in->key), obstacle.cause,
		    obstacle.fix);
}

/* Finds the server of the request, which must have listed its events. */
static enum err_code
find_server(struct making *m, bool is_primary, const struct member **server)
{
	const char *name = make_name(m, m->r->server);
	enum err_code code = make_seen(m, m->r->server, server);

	if (code != ERR_NONE)
		return code;
	m->p->brief = true;
	m->p->title = plan_text(m->p, "%s the scheduled events on %s",
	    is_primary ? "enable" : "disable", name);
	if (!events_follow_primary(m->w) || !(*server)->in->events_listed ||
	    record_has_role(m->w->control, m->r->server, ROLE_PRIMARY) !=
		is_primary)
		return err_set(m->err, ERR_INVALID,
		    "the role, privileges or policy of %s have changed, "
		    "so its scheduled events were not altered",
		    name);
	return ERR_NONE;
}

/* The number of the request is that of the step. */
enum err_code
make_enable_events(struct making *m)
{
	const struct member *primary;
	enum err_code code = find_server(m, true, &primary);

	if (code != ERR_NONE)
		return code;
	add_step(m, primary,
	    (struct step){ .verb = DO_ENABLE_EVENTS,
		.text = event_handover(m->w, primary, &m->p->arena).changes,
		.number = m->r->number,
		.needs = MUST(WRITABLE),
		.why = "ScheduledEventsFollowPrimary" });
	return ERR_NONE;
}

enum err_code
make_disable_events(struct making *m)
{
	const struct member *former;
	enum err_code code = find_server(m, false, &former);

	if (code != ERR_NONE)
		return code;
	add_step(m, former,
	    (struct step){ .verb = DO_DISABLE_EVENTS,
		.text = events_to_disable(m->w, former->in, &m->p->arena),
		.needs = MUST(READ_ONLY),
		.why = "it is no longer the primary" });
	return ERR_NONE;
}
