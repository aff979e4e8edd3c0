/* SPDX-License-Identifier: Apache-2.0 */
/* Finds and stores outages; see incident.h. */
#include "config.h"

#include "status/incident.h"

#include <string.h>

#define WAIT_IS_NOTABLE DUR_S(1)
#define FAILOVER_IS_RECENT DUR_S(10)
/* So long a follower waits for the leader to store the outage of a failover. */
#define STORED_WITHIN DUR_S(60)

static wall_t
later(wall_t a, wall_t b)
{
	return a.us > b.us ? a : b;
}

static wall_t
earlier(wall_t a, wall_t b)
{
	return a.us < b.us ? a : b;
}

/* An outage that returns at once is the same one. */
static bool
is_over(const struct incident_watch *w, wall_t now)
{
	return w->seen.ended.us != 0 &&
	       wall_sub(now, w->seen.ended).us >= STATUS_SETTLES.us;
}

/* ---- observation ---- */

/* "failed" is the primary, or its predecessor if the failover is over already.
 */
static void
begin_outage(struct incident_watch *w, const struct summary *s,
    const struct primary_times *failed, wall_t detected)
{
	struct control_incident *i = &w->seen;

	arena_reset(&w->arena);
	*i = (struct control_incident){
		.cluster = s->cluster,
		.server = arena_strdup(&w->arena, failed->server),
		.last_healthy =
		    failed->unreachable ? failed->last_seen : w->last_healthy,
		.began = earlier(failed->failing_since, detected),
		.detected = detected,
		.wait_code = "",
	};
	i->began = later(i->began, earlier(i->last_healthy, detected));
	/* A probe of an earlier process does not show when the outage began. */
	if (i->last_healthy.us < s->started.us)
		i->last_healthy.us = 0;
	if (failed == &s->primary && s->outage == NULL) {
		i->code = concern_name(CONCERN_PRIMARY_DOWN);
		i->cause = arena_printf(&w->arena,
		    "%s has restarted while orchestrator was not running",
		    i->server);
	} else if (failed == &s->primary) {
		i->code = concern_name(s->outage->what);
		i->cause = arena_strdup(&w->arena, s->outage->message);
	} else {
		i->code = failed->unreachable
			      ? concern_name(CONCERN_PRIMARY_DOWN)
			      : "failover";
		i->cause = arena_printf(&w->arena, "%s %s", i->server,
		    failed->unreachable ? "is unreachable"
					: "is replaced by a failover");
	}
	w->failed_over = false;
	w->is_stored = false;
	w->leaderless.us = w->restarted.us = 0;
}

/* A cluster that was never seen writable, such as a standby, has no outage. */
static bool
was_in_service(const struct incident_watch *w, const struct summary *s)
{
	return w->last_healthy.us != 0 ||
	       (s->primary.unreachable && s->primary.last_seen.us != 0);
}

/*
 * A failover can end before the first summary of this process. An earlier one,
 * as in a restored record, is not a new outage.
 */
static bool
has_failed_over(
    const struct incident_watch *w, const struct summary *s, wall_t now)
{
	if (s->failover_began.us == 0)
		return false;
	if (w->epoch != 0)
		return s->epoch > w->epoch;
	return s->failover_began.us > s->started.us &&
	       wall_sub(now, s->failover_began).us < FAILOVER_IS_RECENT.us;
}

/*
 * A lost orchestrator node says nothing about the replicas. Planned work has a
 * server out of service, and hides the warnings about it.
 */
static bool
is_redundant(const struct summary *s)
{
	for (size_t i = 0; i < s->conditions; i++) {
		const struct merged_condition *c = &s->condition[i];

		if (c->what == CONCERN_PLANNED_WORK)
			return false;
		if (concern_row(c->what)->dimension == DIMENSION_REDUNDANT &&
		    c->severity >= SEVERITY_WARNING && !condition_is_global(c))
			return false;
	}
	return s->holds[DIMENSION_WRITABLE] && !s->awaits_probes;
}

void
incident_observe(struct incident_watch *w, const struct summary *s, wall_t now)
{
	bool failed_over = has_failed_over(w, s, now);
	struct control_incident *i = &w->seen;
	bool may_begin =
	    i->detected.us == 0 || (w->is_stored && is_over(w, now));
	bool missed_restart =
	    s->restarted.us != 0 && w->last_healthy.us < s->started.us;

	if (may_begin && failed_over)
		begin_outage(
		    w, s, &s->predecessor, earlier(s->failover_began, now));
	else if (may_begin && (missed_restart ||
				  (s->outage != NULL && was_in_service(w, s))))
		begin_outage(w, s, &s->primary, now);
	/* A follower may have seen the restart in an outdated record. */
	if (s->epoch != w->epoch)
		w->restarted.us = 0;
	if (missed_restart)
		w->restarted = s->restarted;
	/* The report that first showed the outage can be later than its
	 * failover. */
	if (failed_over && !w->is_stored) {
		i->detected = earlier(i->detected, s->failover_began);
		i->began = earlier(i->began, i->detected);
	}
	w->epoch = s->epoch;
	w->failed_over |= failed_over;

	if (s->accepts_commits)
		w->last_healthy = s->primary.last_seen;
	if (!is_redundant(s))
		w->redundant_since.us = 0;
	else if (w->redundant_since.us == 0)
		w->redundant_since = now;
	if (i->detected.us == 0)
		return;

	if (s->outage != NULL)
		i->ended.us = 0;
	else if (s->accepts_commits && i->ended.us == 0)
		i->ended = later(s->primary.last_seen, i->detected);
	if (strcmp(i->wait_code, s->wait_code) != 0) {
		i->wait_code = s->wait_code;
		i->wait_began = now;
	}
	if (strcmp(i->wait_code, WAIT_NO_LEADER) == 0 &&
	    wall_sub(now, i->wait_began).us >= WAIT_IS_NOTABLE.us)
		w->leaderless = i->wait_began;
}

/* ---- storage ---- */

/* Its outage counts, however little of it this process has seen. */
static bool
has_unrecorded_restart(
    const struct incident_watch *w, const struct control_incident *latest)
{
	return w->restarted.us != 0 &&
	       (latest == NULL || latest->ended.us < w->restarted.us);
}

/* The short pause of a switchover is not an incident. */
static bool
is_new_incident(const struct incident_watch *w,
    const struct control_incident *latest, wall_t now)
{
	wall_t end = w->seen.ended.us != 0 ? w->seen.ended : now;

	if (w->seen.detected.us == 0 ||
	    (latest != NULL && w->seen.ended.us != 0 &&
		latest->ended.us >= w->seen.detected.us))
		return false;
	return w->failed_over || has_unrecorded_restart(w, latest) ||
	       wall_sub(end, w->seen.detected).us >= STATUS_SETTLES.us;
}

static struct control_incident
new_incident(
    const struct incident_watch *w, const struct control_incident *latest)
{
	struct control_incident i = w->seen;

	i.number = 1;
	i.ended.us = i.wait_began.us = 0;
	i.wait_code = "";
	if (latest != NULL) {
		i.number = latest->number + 1;
		i.began = later(i.began, latest->ended);
		i.earlier_us =
		    latest->earlier_us +
		    (uint64_t)incident_outage(latest, latest->ended).us;
	}
	return i;
}

static bool
has_new_wait(const struct incident_watch *w, const struct summary *s,
    const struct control_incident *open, wall_t now)
{
	return w->seen.detected.us != 0 && s->wait_code[0] != '\0' &&
	       strcmp(s->wait_code, open->wait_code) != 0 &&
	       strcmp(s->wait_code, open->code) != 0 &&
	       wall_sub(now, w->seen.wait_began).us >= WAIT_IS_NOTABLE.us;
}

/* Returns false if the stored incident, which may be NULL, is up to date. */
static bool
next_version(const struct incident_watch *w, const struct summary *s,
    const struct control_incident *latest, wall_t now,
    struct control_incident *next)
{
	bool open = latest != NULL && latest->ended.us == 0;

	if (!open && is_new_incident(w, latest, now)) {
		*next = new_incident(w, latest);
		return true;
	}
	if (latest == NULL)
		return false;
	*next = *latest;
	if (open && w->seen.detected.us != 0 &&
	    w->leaderless.us > latest->wait_began.us) {
		/* No node could store this wait while it lasted. */
		next->wait_code = WAIT_NO_LEADER;
		next->wait = "orchestrator had no leader";
		next->wait_began = w->leaderless;
	} else if (open && is_over(w, now)) {
		next->ended = later(w->seen.ended, latest->detected);
	} else if (open && w->seen.detected.us == 0 && s->accepts_commits) {
		/* It has ended while this node was not running. */
		next->ended = later(s->primary.last_seen, latest->detected);
	} else if (open && has_new_wait(w, s, latest, now)) {
		next->wait_code = s->wait_code;
		next->wait = s->wait;
		next->wait_began = w->seen.wait_began;
	} else if (!open && latest->redundant.us == 0 &&
		   w->redundant_since.us != 0) {
		next->redundant = later(w->redundant_since, latest->ended);
	} else {
		return false;
	}
	return true;
}

/*
 * A leader can fail between a promotion and the storing of its outage. The
 * server is compared too, because the clocks of the nodes can differ.
 */
static bool
awaits_storage(const struct incident_watch *w,
    const struct control_incident *latest, wall_t now)
{
	bool unrecorded_failover =
	    w->failed_over &&
	    (latest == NULL || strcmp(latest->server, w->seen.server) != 0);

	return (unrecorded_failover || has_unrecorded_restart(w, latest)) &&
	       is_new_incident(w, latest, now) &&
	       wall_sub(now, w->seen.ended).us < STORED_WITHIN.us;
}

bool
incident_write(struct incident_watch *w, const struct summary *s,
    const struct control *stored, wall_t now, struct event_batch *out)
{
	const struct control_incident *latest =
	    incident_latest(stored, s->cluster);
	struct control_incident next;

	w->is_stored =
	    latest != NULL &&
	    (latest->ended.us == 0 || latest->ended.us >= w->seen.detected.us);
	if (out != NULL && next_version(w, s, latest, now, &next)) {
		if (out->n < EVENT_BATCH_MAX)
			event_batch_add_incident(out, next);
		return false;
	}
	if (is_over(w, now) && (latest == NULL || latest->ended.us != 0) &&
	    !awaits_storage(w, latest, now))
		w->seen = (struct control_incident){ 0 };
	return w->seen.detected.us == 0;
}

void
incident_watch_fini(struct incident_watch *w)
{
	arena_fini(&w->arena);
}
