/* SPDX-License-Identifier: Apache-2.0 */
/* The status of a cluster; see status.h. */
#include "config.h"

#include "status/status.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "analysis/note.h"
#include "analysis/primary_alert.h"
#include "analysis/rewind.h"
#include "base/mem.h"
#include "control/job.h"
#include "plan/make.h"
#include "plan/rules/applier_lock.h"
#include "plan/rules/preflight.h"
#include "topology/position/history.h"
#include "status/estimate.h"

/* A large event can take some seconds to arrive. */
#define STARVED_AFTER DUR_S(10)

/* A command waits for the lock of a shorter operation. */
#define LONG_LOCK DUR_S(2)

struct forecast_concern *
status_add(struct status *s, enum concern what, struct key server,
    const char *command, const char *format, ...)
{
	struct forecast_concern *c;
	struct buf why = { 0 };
	va_list arguments;

	va_start(arguments, format);
	buf_vprintf(&why, format, arguments);
	va_end(arguments);
	c = forecast_add(s->f, what, server, buf_text(&why), command);
	c->status_only = c->severity < SEVERITY_CRITICAL;
	buf_fini(&why);
	return c;
}

/* ---- members ---- */

const struct status_member *
status_find(const struct status *s, struct key key)
{
	for (size_t i = 0; i < s->members; i++)
		if (key_eq(s->member[i].key, key))
			return &s->member[i];
	return NULL;
}

bool
status_is_writable(const struct status_member *member)
{
	return member != NULL && member->reachable && !member->m->in->read_only;
}

bool
status_is_from_store(const struct status *s)
{
	return s->primary != NULL && s->primary->reachable &&
	       s->primary->m->health.last_seen.us < s->c.world->started.us;
}

/* On MariaDB, a higher GTID that the primary has replicated would hide them. */
bool
status_has_writes_of(
    struct status *s, const struct instance *in, const struct instance *writer)
{
	struct arena *a = &s->f->arena;
	const char *origin = server_identity(writer, a);

	return history_lacks(
	    history_of_origin(history_logged(s->primary->m->in, a), origin, a),
	    history_of_origin(history_executed(in, a), origin, a));
}

/* The primary's own transactions can be newer than its last probe. */
bool
status_has_extra(struct status *s, const struct instance *in)
{
	const struct instance *primary = s->primary->m->in;
	const struct control_cluster_member *row =
	    record_member(s->c.world->control, in->key);
	struct arena *a = &s->f->arena;

	/* On MariaDB, a higher sequence number does not contain an errant GTID.
	 */
	if (row != NULL && row->role == ROLE_REPLICA && !row->demoted &&
	    !in->is_co_primary && status_has_writes_of(s, in, in))
		return true;
	for (size_t i = 1; i < s->members; i++)
		if (s->member[i].role == ROLE_RELEASED &&
		    s->member[i].m != NULL &&
		    status_has_writes_of(s, in, s->member[i].m->in))
			return true;
	return history_lacks(history_executed(primary, a),
	    history_without_origin(
		history_executed(in, a), server_identity(primary, a), a));
}

bool
status_takes_writes(const struct status_member *member)
{
	return member->role == ROLE_REPLICA && status_is_writable(member) &&
	       instance_is_replica(member->m->in) &&
	       !member->m->in->is_co_primary &&
	       member->m->in->gtid_errant[0] != '\0';
}

/* Among co-primaries and in a group, the writable server has the role. */
static struct key
primary_key(const struct status_case *c)
{
	const struct member *recorded =
	    c->record != NULL ? world_find(c->world, c->record->primary) : NULL;

	if (c->record == NULL)
		return c->root != NULL ? c->root->in->key : KEY_NONE;
	if (c->root != NULL && recorded != NULL &&
	    (instance_is_group_member(recorded->in) ||
		(recorded->in->is_co_primary && recorded->in->read_only &&
		    rewind_of(c->world->control, recorded->in->key) == NULL &&
		    !c->root->in->read_only)))
		return c->root->in->key;
	return c->record->primary;
}

static void
add_member(struct status *s, struct key key, bool is_primary)
{
	const struct world *w = s->c.world;
	const struct control_cluster_member *row =
	    s->c.record != NULL ? record_member(w->control, key) : NULL;
	const struct control_downtime *downtime =
	    control_downtime(w->control, key);
	struct status_member *member = &s->member[s->members++];

	*member = (struct status_member){ .key = key,
		.role = is_primary ? ROLE_PRIMARY : ROLE_REPLICA,
		.detail = "",
		.m = world_find(w, key),
		.downtimed = downtime != NULL && downtime->end.us > w->now.us };
	member->reachable = member->m != NULL && world_is_fresh(w, member->m);
	if (row != NULL && !is_primary && row->role != ROLE_PRIMARY) {
		member->role = (enum member_role)row->role;
		member->divergence = (enum divergence)row->divergence;
		member->detail = row->detail;
	}
}

static int
member_order(const void *x, const void *y)
{
	const struct status_member *a = x, *b = y;

	if ((a->role == ROLE_PRIMARY) != (b->role == ROLE_PRIMARY))
		return a->role == ROLE_PRIMARY ? -1 : 1;
	return key_cmp(a->key, b->key);
}

/* The members of the record, and servers that are about to join it. */
static void
collect_members(struct status *s)
{
	const struct world *w = s->c.world;
	const struct control_cluster_member *row;
	struct key primary = primary_key(&s->c);
	uint64_t id = s->c.record != NULL ? s->c.record->id : 0;
	struct control_iter it;
	size_t capacity = w->n + 1;

	for (record_members(w->control, id, &it); control_next(&it) != NULL;)
		capacity++;
	s->member = arena_alloc(&s->f->arena, capacity * sizeof *s->member);
	record_members(w->control, id, &it);
	while ((row = control_next(&it)) != NULL)
		add_member(s, row->key, key_eq(row->key, primary));
	for (size_t i = 0; s->c.root != NULL && i < w->n; i++) {
		const struct instance *in = w->at[i]->in;

		if ((id == 0 || record_of(w->control, in->key) == NULL) &&
		    strcmp(in->cluster_name, s->c.root->in->cluster_name) == 0)
			add_member(s, in->key, key_eq(in->key, primary));
	}
	qsort(s->member, s->members, sizeof *s->member, member_order);
	if (s->members > 0 && s->member[0].role == ROLE_PRIMARY)
		s->primary = &s->member[0];
}

/* ---- redundant ---- */

static bool
needs_purged_logs(struct status *s, const struct status_member *member)
{
	return preflight_has_purged(
	    s->c.world, s->primary->m, member->m->in, &s->f->arena);
}

/* Why the rejoin of a server without divergence would be refused; or NULL. */
static const char *
why_no_rejoin(struct status *s, const struct status_member *member)
{
	struct err err = ERR_INIT;

	if (member->m->health.rewind != NULL &&
	    rewind_lacks(member->m->in, member->m->health.rewind->history) &&
	    history_is_empty(history_executed(member->m->in, &s->f->arena)))
		return "it has lost its transactions";
	if (make_is_below(s->c.world, s->primary->m, member->m) &&
	    !member->m->in->is_co_primary)
		return "the primary replicates from it";
	if (needs_purged_logs(s, member))
		return "the primary has purged binary logs that it needs";
	if (may_replicate(s->c.world, member->m, s->primary->m, NULL, &err) ==
		ERR_NONE &&
	    make_check_copy(member->m->in, s->primary->m->in, &err) == ERR_NONE)
		return NULL;
	return arena_strdup(&s->f->arena, err.text);
}

/* The next step for a server whose comparison or rejoin has failed. */
static const char *
advise_on_failed_rejoin(struct status *s, const struct status_member *member)
{
	struct arena *a = &s->f->arena;
	const char *rebuild;

	if (may_is_older(member->m->in, s->primary->m->in) &&
	    !s->c.world->policy->lower_version_allowed)
		return arena_printf(a,
		    "Upgrade the server to the version of the primary, %s, and "
		    "run %s afterwards. Or stop it for good, and forget it",
		    s->primary->m->in->version,
		    forecast_command(s->f, "rejoin", member->key));
	rebuild = forecast_command(s->f, "rebuild", member->key);
	if (needs_purged_logs(s, member))
		return arena_printf(a,
		    "The primary has purged binary logs that the server needs. "
		    "%s its data: %s",
		    alert_commits_blocked(s->primary->m->in)
			? "Resolve the condition commits-blocked first, and "
			  "then replace"
			: "Replace",
		    rebuild);
	return arena_printf(a,
	    "Remove the cause that the message names, and run %s afterwards. "
	    "If "
	    "that is impossible, replace its data: %s",
	    forecast_command(s->f, "rejoin", member->key), rebuild);
}

/* MariaDB does not expose the password of a channel. */
static bool
can_supply_credentials(
    const struct status *s, const struct status_member *member)
{
	const struct world *w = s->c.world;
	bool can = policy_has_credentials(w->policy) ||
		   member->m->in->has_replication_credentials ||
		   !may_is_mariadb(member->m->in);

	for (size_t i = 0; !can && i < w->n; i++)
		can = w->at[i]->in->replication_credentials_available;
	return can;
}

/* What kept the server from following the last promotion; or NULL. */
static const char *
error_at_promotion(const struct status *s, const struct status_member *member)
{
	const struct control *c = s->c.world->control;
	const struct control_outcome *outcome =
	    control_outcome(c, record_tenure(c, s->c.record)->recovery);
	char name[KEY_TEXT_MAX];

	return outcome != NULL && outcome->replica_error[0] != '\0' &&
		       strcmp(outcome->replica, key_text(member->key, name)) ==
			   0
		   ? outcome->replica_error
		   : NULL;
}

static void
add_left_behind_unreachable(struct status *s,
    const struct status_member *member, enum concern what, const char *noun)
{
	const char *error = member->m != NULL ? member->m->health.error : "";

	status_add(s, what, member->key, "", "is %s and is unreachable%s%s",
	    noun, error[0] != '\0' ? ": " : "", error)
	    ->fix = member->m != NULL
			? forecast_unreachable_fix(s->f, s->c.world, member->m)
			: NULL;
}

static void
check_left_behind(struct status *s, const struct status_member *member)
{
	bool former = member->role == ROLE_FORMER_PRIMARY;
	enum concern what = former ? CONCERN_FORMER : CONCERN_LOST;
	const char *noun = former ? "a former primary" : "a lost replica";
	const char *command = "", *detail = member->detail, *refusal;
	struct forecast_concern *c;

	if (member->divergence >= DIVERGENCE_POSSIBLE) {
		status_add_diverged(s, member, noun);
		return;
	}
	if (member->m != NULL && preflight_disk_full(s->c.world, member->m)) {
		status_add(s, what, member->key, "",
		    "is %s, and cannot rejoin while its disk is full", noun)
		    ->fix = concern_row(CONCERN_DISK_FULL)->fix;
		return;
	}
	if (!member->reachable) {
		add_left_behind_unreachable(s, member, what, noun);
		return;
	}
	if (!former && !member->m->in->read_only) {
		status_add(s, what, member->key,
		    forecast_command(s->f, "set-read-only", member->key),
		    "is %s, and cannot rejoin while it is writable", noun);
		return;
	}
	if (status_is_writable(s->primary) && member->m->in->sql_running &&
	    preflight_is_long_delay(s->c.world, member->m->in) &&
	    preflight_has_purged_unapplied(
		s->c.world, s->primary->m, member->m->in, &s->f->arena)) {
		status_add(s, what, member->key, "",
		    "is %s. It is delayed, and the primary has purged "
		    "transactions that it has not applied",
		    noun)
		    ->fix =
		    may_is_mariadb(member->m->in)
			? "It rejoins once it has applied its relay log. Do "
			  "not "
			  "stop its SQL thread until then, because MariaDB "
			  "would discard that log. Or rebuild the server"
			: "It rejoins once it has applied its relay log. Or "
			  "rebuild the server";
		return;
	}
	if (member->m->in->sql_lock_wait[0] != '\0') {
		status_add(s, what, member->key, "",
		    "is %s, and cannot rejoin while its SQL thread is in the "
		    "state \"%s\"",
		    noun, member->m->in->sql_lock_wait)
		    ->fix = concern_row(CONCERN_SQL_LOCKED)->fix;
		return;
	}
	if (detail[0] == '\0' && status_is_writable(s->primary) &&
	    (refusal = why_no_rejoin(s, member)) != NULL)
		detail = refusal;
	else if (member->divergence == DIVERGENCE_NONE &&
		 status_is_writable(s->primary) && member->m->in->read_only &&
		 !key_eq(member->m->in->source_key, s->primary->key) &&
		 !needs_purged_logs(s, member) &&
		 !status_has_extra(s, member->m->in))
		command = forecast_command(s->f, "rejoin", member->key);
	c = status_add(s, what, member->key, command,
	    "is %s and has not rejoined%s%.400s", noun,
	    detail[0] != '\0' ? ": " : "", detail);
	if (detail[0] == '\0' && error_at_promotion(s, member) != NULL) {
		c->why = arena_printf(&s->f->arena,
		    "%s: the last promotion reported \"%.400s\"", c->why,
		    error_at_promotion(s, member));
		c->fix = "Remove the cause of that error first, if it persists";
	}
	if (command[0] != '\0' && !can_supply_credentials(s, member)) {
		c->cure = arena_printf(&s->f->arena,
		    "Set MySQLReplicationUser and MySQLReplicationPassword, "
		    "reload "
		    "the configuration, and run %s",
		    command);
		c->remedy = REMEDY_MANUAL;
		c->command = "";
	}
	if (command[0] == '\0' && status_is_writable(s->primary) &&
	    (detail[0] != '\0' || needs_purged_logs(s, member)))
		c->cure = advise_on_failed_rejoin(s, member);
}

const char *
status_relocate_command(struct status *s, struct key replica)
{
	const struct status_member *member = status_find(s, replica);
	struct history has = history_executed(member->m->in, &s->f->arena);

	/* After a reset of its GTIDs, it would apply all transactions again. */
	if (history_is_empty(has) &&
	    history_lacks(
		has, history_committed(s->primary->m->in, &s->f->arena)))
		return "";
	if (why_no_rejoin(s, member) != NULL ||
	    rewind_of(s->c.world->control, s->primary->key) != NULL)
		return "";
	return arena_printf(&s->f->arena, "%s -d %s",
	    forecast_command(s->f, "relocate", replica),
	    alert_server_text(s->primary->key, &s->f->arena));
}

/* A restored record can name a primary that was replaced after the backup. */
static bool
check_primary_is_behind(struct status *s, const struct status_member *member)
{
	const struct instance *in = member->m->in, *primary = s->primary->m->in;
	struct arena *a = &s->f->arena;
	struct history has = history_executed(in, a);
	struct history_gap gap = history_missing(
	    history_without_origin(has, server_identity(in, a), a),
	    history_executed(primary, a), a);

	if (gap.count == 0 || primary->replicas.n > 0 ||
	    !instance_is_replica(in) ||
	    !history_contains(has, history_committed(primary, a)))
		return false;
	status_add(s, CONCERN_LOST_TRANSACTIONS, primary->key, "",
	    "is the recorded primary, but has no replica. %s has all its "
	    "transactions, and also %.100s",
	    alert_server_text(in->key, a), gap.text)
	    ->fix = arena_printf(a,
	    "Check which server the clients used last. If that was %s, choose "
	    "it with promote. If it is lost, promote %s",
	    alert_server_text(in->source_key, a),
	    alert_server_text(in->key, a));
	return true;
}

/* A replica of a former primary or of a detached server. */
static void
add_other_source(struct status *s, const struct status_member *member)
{
	const struct instance *in = member->m->in;
	struct arena *a = &s->f->arena;
	const char *command = "", *refusal;
	bool in_conflict = s->c.record != NULL && s->c.record->conflict;

	/* The condition multiple-primaries covers it. */
	if (in_conflict && status_is_writable(member) &&
	    !instance_is_replica(in))
		return;
	if (!member->reachable || !status_is_writable(s->primary)) {
		status_add(s, CONCERN_STOPPED, member->key, "",
		    "does not replicate from the primary")
		    ->fix = member->reachable
				? "Give the cluster a writable "
				  "primary first"
				: "Start the server or restore its network";
		return;
	}
	if (in_conflict && instance_is_replica(in)) {
		status_add(s, CONCERN_STOPPED, member->key, "",
		    "replicates from %s instead of the recorded primary",
		    alert_server_text(in->source_key, a))
		    ->fix = "End the split brain first; see multiple-primaries";
		return;
	}
	if (check_primary_is_behind(s, member))
		return;
	if ((refusal = why_no_rejoin(s, member)) != NULL) {
		status_add(s, CONCERN_STOPPED, member->key, "",
		    "does not replicate from the primary: %.400s", refusal)
		    ->fix = advise_on_failed_rejoin(s, member);
		return;
	}
	if (history_contains(history_executed(s->primary->m->in, a),
		history_received(in, a)) &&
	    !status_has_extra(s, in))
		command =
		    instance_is_running(in) &&
			    may_speak(in, s->primary->m->in) != MAY_NO_GTID
			? status_relocate_command(s, member->key)
			: forecast_command(s->f, "rejoin", member->key);
	if (!instance_is_replica(in)) {
		status_add(s, CONCERN_STOPPED, member->key,
		    in->read_only ? command : "",
		    "does not replicate from the primary")
		    ->fix =
		    "Make it read-only and rejoin it, or rebuild it if it "
		    "has transactions that the primary lacks";
		return;
	}
	if (applier_blocks_repoint(in)) {
		status_add(s, CONCERN_STOPPED, member->key, "",
		    "cannot be repointed to the primary while its SQL thread "
		    "is in the state \"%s\"",
		    in->sql_lock_wait)
		    ->fix = concern_row(CONCERN_SQL_LOCKED)->fix;
		return;
	}
	status_add(s, CONCERN_STOPPED, member->key, command,
	    "has the source %s, which does not replicate from the primary",
	    alert_server_text(in->source_key, a))
	    ->fix = "Make it a replica of the primary, or rebuild it if it "
		    "has transactions that the primary lacks";
}

/* MariaDB replicates without an error from a source that has no GTIDs. */
static bool
has_data_of_empty_primary(struct status *s, const struct instance *in)
{
	struct arena *a = &s->f->arena;
	const struct instance *primary;
	struct history has;

	if (!status_is_writable(s->primary))
		return false;
	primary = s->primary->m->in;
	if (instance_is_replica(primary) || primary->wsrep_on ||
	    !key_eq(in->source_key, primary->key) ||
	    !history_is_empty(history_executed(primary, a)))
		return false;
	has = history_without_origin(
	    history_executed(in, a), server_identity(in, a), a);
	return history_lacks(history_executed(primary, a),
	    history_without_origin(has, server_identity(primary, a), a));
}

/* The position of an idle replica can be out of date, so GTIDs must confirm it.
 */
bool
status_receives_nothing(const struct status *s, const struct member *replica)
{
	const struct instance *in = replica->in;
	const struct member *source = world_find(s->c.world, in->source_key);
	struct arena *a = &s->f->arena;

	return replica->health.io_starved_for.us >= STARVED_AFTER.us &&
	       instance_is_running(in) && !in->io_waits_for_disk &&
	       source != NULL && world_is_fresh(s->c.world, source) &&
	       rewind_of(s->c.world->control, in->source_key) == NULL &&
	       history_lacks(
		   history_received(in, a), history_committed(source->in, a));
}

static const char *
unrecorded_gtids(struct status *s, const struct instance *in)
{
	struct arena *a = &s->f->arena;

	return history_text(history_unrecorded(in, s->c.root->in, a), a);
}

static void
add_lag(struct status *s, const struct instance *in)
{
	if (note_heartbeat_is_stale(s->c.root->in, s->c.world->policy->lag))
		status_add(s, CONCERN_LAG, in->key,
		    "Start the heartbeat writer, such as pt-heartbeat",
		    "shows a lag of %" PRId64 " s, but the heartbeat that "
		    "ReplicationLagQuery reads is stale on the primary too",
		    in->lag_seconds.v);
	else
		status_add(s, CONCERN_LAG, in->key, "",
		    "is %" PRId64 " s behind its source", in->lag_seconds.v);
}

/* The forecast has checked the servers in the topology of the primary. */
static void
check_replica(struct status *s, const struct status_member *member)
{
	const struct instance *in = member->m != NULL ? member->m->in : NULL;

	if (in == NULL)
		status_add(s, CONCERN_UNREACHABLE, member->key, "",
		    "is in the cluster record, but has not been discovered");
	else if (s->c.root == NULL)
		return;
	else if (strcmp(in->cluster_name, s->c.root->in->cluster_name) != 0)
		add_other_source(s, member);
	else if (member->reachable && has_data_of_empty_primary(s, in))
		status_add(s, CONCERN_DIVERGED, member->key,
		    "Check whether the primary has lost its data. If so, "
		    "choose the most advanced replica with promote",
		    "has transactions of another server, but the primary has "
		    "no transactions");
	else if (member->reachable && unrecorded_gtids(s, in)[0] != '\0')
		status_add(s, CONCERN_GTID_GAP, member->key, "",
		    "replicates by position, and its GTID set lacks %.300s",
		    unrecorded_gtids(s, in));
	else if (member->reachable &&
		 rewind_has_skipped(s->c.world->control, in, &s->f->arena))
		status_add(s, CONCERN_DIVERGED, member->key,
		    arena_printf(&s->f->arena, "Replace its data: %s",
			forecast_command(s->f, "rebuild", member->key)),
		    "replicates, but has skipped earlier transactions, as an "
		    "emptied server does with those of its own server_id");
	else if (member->reachable && status_receives_nothing(s, member->m))
		status_add(s, CONCERN_STOPPED, member->key, "",
		    "is connected to its source, but receives none of its new "
		    "transactions")
		    ->fix = arena_printf(&s->f->arena,
		    "Check the network between the two, and "
		    "relay_log_space_limit. Then run %s",
		    forecast_command(s->f, "restart-replica", member->key));
	else if (member->reachable && in->lag_seconds.v > 0 &&
		 note_is_behind(
		     in->lag_seconds, in->sql_delay, s->c.world->policy->lag))
		add_lag(s, in);
}

static bool
is_working_replica(const struct status_member *member)
{
	const struct instance *in;

	if (member->role != ROLE_REPLICA || !member->reachable)
		return false;
	in = member->m->in;
	if (instance_is_group_member(in))
		return strcmp(in->group_member_state, "ONLINE") == 0;
	return in->io_running && in->sql_running;
}

/* A released server that could rejoin. */
static void
check_released(struct status *s, const struct status_member *member)
{
	struct arena *a = &s->f->arena;
	struct history has;

	if (member->role != ROLE_RELEASED || !member->reachable ||
	    !member->m->in->read_only ||
	    !key_is_none(member->m->in->source_key) ||
	    !status_is_writable(s->primary))
		return;
	has = history_executed(member->m->in, a);
	if (history_is_empty(has) || status_has_extra(s, member->m->in) ||
	    !history_contains(history_executed(s->primary->m->in, a), has))
		return;
	if (why_no_rejoin(s, member) != NULL)
		add_other_source(s, member);
	else
		status_add(s, CONCERN_STOPPED, member->key,
		    forecast_command(s->f, "rejoin", member->key),
		    "has no source, and has no transaction that the primary "
		    "lacks")
		    ->fix = "Make it a replica of the primary again";
}

/*
 * Clients may have used a released server, as after a promotion by hand. While
 * it is writable, it is reported as a second primary.
 */
static void
check_released_data(struct status *s, const struct status_member *member)
{
	struct arena *a = &s->f->arena;

	if (!member->reachable || !member->m->in->read_only ||
	    instance_is_replica(member->m->in) ||
	    !status_is_writable(s->primary) ||
	    !status_has_extra(s, member->m->in))
		return;
	status_add(s, CONCERN_DIVERGED, member->key,
	    arena_printf(a,
		"Check that no client uses it. If it is a test copy, run %s to "
		"keep it as a separate cluster. Otherwise save those "
		"transactions and replace its data: %s",
		forecast_command(s->f, "split-cluster", member->key),
		forecast_command(s->f, "rebuild", member->key)),
	    "is read-only, has no source, and has transactions that the "
	    "primary lacks");
}

/* It may have been detached on purpose, so another replica makes it a notice.
 */
static void
mention_released(struct status *s)
{
	size_t first = s->f->concerns;

	for (size_t i = 0; i < s->members; i++)
		check_released(s, &s->member[i]);
	for (size_t i = first; i < s->f->concerns; i++)
		s->f->concern[i].severity = SEVERITY_NOTICE;
}

static void
check_redundancy(struct status *s)
{
	bool has_replica = false, has_unreachable = false;

	for (size_t i = 0; i < s->members; i++) {
		const struct status_member *member = &s->member[i];

		has_unreachable |=
		    member->role == ROLE_REPLICA && !member->reachable;
		has_replica |= is_working_replica(member) &&
			       server_incomplete(
				   s->c.world->control, member->m->in) == NULL;
		if (status_check_held(s, member))
			continue;
		if (member->role == ROLE_FORMER_PRIMARY ||
		    member->role == ROLE_LOST)
			check_left_behind(s, member);
		else if (member->role == ROLE_REPLICA)
			check_replica(s, member);
		else if (member->role == ROLE_RELEASED)
			check_released_data(s, member);
		if (status_takes_writes(member))
			status_add_replica_writes(s, member);
	}
	if (has_replica) {
		mention_released(s);
		return;
	}
	status_add(s, CONCERN_NO_REPLICA, KEY_NONE, "",
	    "No %sreplica is replicating", has_unreachable ? "reachable " : "")
	    ->fix = s->members > 1 && s->primary != NULL &&
			    !s->primary->reachable &&
			    !(s->c.analysis != NULL &&
				analysis_is_heard(&s->c.analysis->facts)) &&
			    !(s->primary->m != NULL &&
				s->primary->m->health.commits_hang)
			? "Start or replace the primary first. No replica can "
			  "replicate while it is down"
			: NULL;
	for (size_t i = 0; i < s->members; i++)
		check_released(s, &s->member[i]);
}

/* A successor that would lack a semi-sync replica may get one that can rejoin.
 */
static void
recommend_rejoin(struct status *s)
{
	const struct forecast_concern *rejoinable = status_find_rejoinable(s);

	for (size_t i = 0; rejoinable != NULL && i < s->f->concerns; i++) {
		struct forecast_concern *c = &s->f->concern[i];

		if (c->what != CONCERN_NO_COMMITS || !c->lacks_replica ||
		    key_eq(c->server, rejoinable->server))
			continue;
		c->remedy = REMEDY_CLIENT;
		c->cure = c->command = rejoinable->command;
		c->fix = arena_printf(&s->f->arena,
		    "Bring %s back as a replica, or add a semi-sync replica",
		    alert_server_text(rejoinable->server, &s->f->arena));
	}
}

/* ---- the whole ---- */

static int
condition_order(const void *x, const void *y)
{
	const struct forecast_concern *a = x, *b = y;
	int dimensions = (int)concern_row(a->what)->dimension -
			 (int)concern_row(b->what)->dimension;

	if (a->severity != b->severity)
		return (int)b->severity - (int)a->severity;
	if (dimensions != 0)
		return dimensions;
	if (a->what != b->what)
		return (int)a->what - (int)b->what;
	return key_cmp(a->server, b->server);
}

/* Primaries, past and present, have their own conditions for being down. */
static bool
is_duplicate(const struct forecast_concern *c, const struct status_member *of)
{
	return c->what == CONCERN_UNREACHABLE && of != NULL &&
	       of->role != ROLE_REPLICA;
}

/* What has to happen before the advice of a condition can work; or NULL. */
static const char *
precondition_of(const struct status *s, const struct forecast_concern *c)
{
	if (s->c.no_leader &&
	    (c->remedy == REMEDY_CLIENT || c->what == CONCERN_PRIMARY_DOWN))
		return "Start a majority of the orchestrator nodes. Without a "
		       "raft leader, orchestrator does not fail over and "
		       "refuses commands";
	/* A stored probe does not show that a command on the servers can work.
	 */
	if (c->severity >= SEVERITY_CRITICAL && status_is_from_store(s))
		return "Wait for the first health check of the primary";
	return NULL;
}

static void
withhold_commands(struct status *s)
{
	for (size_t i = 0; i < s->f->concerns; i++) {
		struct forecast_concern *c = &s->f->concern[i];
		const char *first = precondition_of(s, c);

		if (first == NULL)
			continue;
		c->remedy = REMEDY_MANUAL;
		c->command = c->cure = "";
		c->fix = first;
	}
}

/* A command is refused while an operation holds the lock of its server. */
static void
withhold_from_locked(struct status *s)
{
	for (size_t i = 0; i < s->f->concerns; i++) {
		struct forecast_concern *c = &s->f->concern[i];
		const struct control_maintenance *lock =
		    control_maintenance(s->c.world->control, c->server);
		const struct member *m = world_find(s->c.world, c->server);

		if (c->remedy != REMEDY_CLIENT || m == NULL || lock == NULL ||
		    lock->holder[0] == '\0' ||
		    wall_sub(s->c.world->now, lock->begin).us < LONG_LOCK.us)
			continue;
		c->remedy = REMEDY_MANUAL;
		c->command = c->cure = "";
		c->fix = m->in->sql_lock_wait[0] != '\0'
			     ? concern_row(CONCERN_SQL_LOCKED)->fix
			     : arena_printf(&s->f->arena,
				   "Wait for the running operation (%.200s)",
				   lock->reason);
	}
}

/*
 * Whether the condition contradicts "transactions are preserved". With
 * running-alone and semi-sync-inactive, the description says so already.
 */
static bool
contradicts_promise(const struct forecast *f, const struct forecast_concern *c)
{
	return concern_row(c->what)->dimension == DIMENSION_DURABLE &&
	       c->severity >= SEVERITY_WARNING && !f->asynchronous &&
	       c->what != CONCERN_RUNNING_ALONE &&
	       c->what != CONCERN_SEMI_SYNC_INACTIVE;
}

static void
summarize(struct status *s)
{
	const struct forecast *f = s->f;

	s->condition =
	    arena_alloc(&s->f->arena, (f->concerns + 1) * sizeof *s->condition);
	for (int d = 0; d < DIMENSIONS; d++)
		s->holds[d] = true;
	for (size_t i = 0; i < f->concerns; i++) {
		struct forecast_concern c = f->concern[i];
		const struct status_member *of = status_find(s, c.server);
		enum dimension dimension = concern_row(c.what)->dimension;

		if (c.inherent || is_duplicate(&c, of) ||
		    status_job_explains(s, &c))
			continue;
		/* An operator has announced the outage of this replica. */
		if (dimension == DIMENSION_REDUNDANT && of != NULL &&
		    of->role == ROLE_REPLICA && of->downtimed)
			c.severity = SEVERITY_NOTICE;
		s->holds[dimension] &= c.severity < SEVERITY_WARNING;
		s->condition[s->conditions++] = c;
		if (contradicts_promise(f, &c))
			s->f->promise = arena_printf(&s->f->arena,
			    "semi-sync, but not durable: see %s",
			    concern_name(c.what));
	}
	qsort(
	    s->condition, s->conditions, sizeof *s->condition, condition_order);
	s->severity =
	    s->conditions > 0 ? s->condition[0].severity : SEVERITY_OK;
}

void
status_make(struct status *s, struct forecast *f, const struct status_case *c)
{
	*s = (struct status){ .f = f, .c = *c };
	collect_members(s);
	status_check_failover(s);
	check_redundancy(s);
	withhold_from_locked(s);
	if (status_is_writable(s->primary))
		recommend_rejoin(s);
	status_check_hooks(s);
	status_check_rebuild(s);
	status_check_failed_job(s);
	status_check_primary(s);
	status_check_hold(s);
	withhold_commands(s);
	if (status_is_writable(s->primary))
		estimate_check_duration(f);
	summarize(s);
}
