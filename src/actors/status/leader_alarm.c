/* SPDX-License-Identifier: Apache-2.0 */
/* The alarm of a node without a leader; see leader_alarm.h. */
#include "config.h"

#include "actors/status/leader_alarm.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "actors/consensus/consensus.h"
#include "base/mem.h"

/* An ordinary election is much shorter. */
#define ELECTION_MAX DUR_S(10)
/* The nodes of a group are often started one after the other. */
#define START_MAX DUR_S(60)

/* The ids of the event log are times in milliseconds, and so are far higher. */
enum { ID_MAX = 1000000000 };

static void
describe(struct leader_alarm *a, struct ctx *ctx, const struct raft_shared *r)
{
	const char *node, *message;

	arena_reset(&a->arena);
	node = arena_strdup(
	    &a->arena, r->by_lease ? app_of(ctx)->hostname : r->address);
	if (!a->raised)
		message = arena_printf(&a->arena,
		    "The orchestrator node %s has a leader again", node);
	else if (r->by_lease)
		message = arena_printf(&a->arena,
		    "The orchestrator node %s has no leader, and no failover is possible without one. "
		    "Fix: Check the shared backend database",
		    node);
	else
		message = arena_printf(&a->arena,
		    "The orchestrator node %s has no raft leader, and no failover is "
		    "possible without one. Fix: Start the other nodes, or restore the network to them. "
		    "Run orchestrator-client -c raft-status on each node",
		    node);
	a->notification = (struct notification){
		.alias = "",
		.event = {
			.id = 1 + act_random(ctx) % ID_MAX,
			.at = act_wall(ctx),
			.kind = a->raised ? EVENT_CONDITION_BEGAN : EVENT_CONDITION_ENDED,
			.severity = SEVERITY_CRITICAL,
			.code = WAIT_NO_LEADER,
			.server = node,
			.message = message,
		},
	};
}

void
leader_alarm_update(struct leader_alarm *a, struct ctx *ctx)
{
	const struct raft_shared *r = raft_shared_ref(ctx);
	dur_t limit = a->has_had_leader ? ELECTION_MAX : START_MAX;
	bool was_raised = a->raised;

	if (r == NULL)
		return;
	/*
	 * The time counts from the first update without a leader, because this
	 * process may have hung. A group that is still being formed has no
	 * failover to lose.
	 */
	if (a->was_healthy ||
	    (!r->by_lease && r->group == 0 && !a->has_had_leader))
		a->leaderless_since = act_now(ctx);
	a->was_healthy = r->healthy;
	a->has_had_leader |= r->healthy;
	a->raised =
	    !r->healthy &&
	    (was_raised ||
		mono_sub(act_now(ctx), a->leaderless_since).us >= limit.us);
	if (a->raised != was_raised || a->notification.alias == NULL)
		describe(a, ctx, r);
	shared_unref(r);
}

void
leader_alarm_remember(struct leader_alarm *a, struct ctx *ctx, bool awaited)
{
	int result;

	if (a->marker == NULL || awaited == a->remembered)
		return;
	a->remembered = awaited;
	result = awaited ? open(a->marker, O_WRONLY | O_CREAT | O_CLOEXEC,
			       S_IRUSR | S_IWUSR)
			 : unlink(a->marker);
	if (result < 0)
		act_log(ctx, LOG_WARNING, "Cannot %s %s: %m",
		    awaited ? "create" : "remove", a->marker);
	else if (awaited)
		close(result);
}

void
leader_alarm_init(struct leader_alarm *a, struct ctx *ctx)
{
	const struct config_shared *c = config_ref(ctx);
	struct buf path = { 0 };

	*a = (struct leader_alarm){ .leaderless_since = act_now(ctx) };
	if (in_raft_group(app_of(ctx))) {
		buf_printf(
		    &path, "%s/no-leader-reported", c->config->raft_data_dir);
		a->marker = mem_strdup(buf_text(&path));
		a->raised = a->remembered = access(a->marker, F_OK) == 0;
	}
	buf_fini(&path);
	shared_unref(c);
}

void
leader_alarm_fini(struct leader_alarm *a)
{
	mem_free(a->marker);
	arena_fini(&a->arena);
}
