/* SPDX-License-Identifier: Apache-2.0 */
/* The control actor's part in an upgrade; see control/feature.h. */
#include "config.h"

#include <string.h>

#include "actors/consensus/consensus.h"
#include "actors/state/control_state.h"

struct control *
control_with_imported(struct ctx *ctx, struct control *state)
{
	struct err err = ERR_INIT;
	struct control *next;
	struct buf b = { 0 };

	command_pack(
	    &b, import_records, .at = act_wall(ctx), .provisional = true);
	if (control_apply(state, (struct bin){ (uint8_t *)b.data, b.len },
		&next, NULL, &err) == ERR_NONE) {
		control_unref(state);
		state = next;
	} else {
		act_log(ctx, LOG_ERROR, "Cannot import the cluster records: %s",
		    err.text);
	}
	buf_fini(&b);
	return state;
}

void
control_upgrade_standalone(struct control_actor *ca, struct ctx *ctx)
{
	struct err err = ERR_INIT;
	struct buf b = { 0 };

	command_pack(&b, import_records, .at = act_wall(ctx));
	if (control_run_command(ca, ctx,
		(struct bin){ (uint8_t *)b.data, b.len }, true, NULL,
		&err) != ERR_NONE)
		act_log(ctx, LOG_ERROR, "Cannot import the cluster records: %s",
		    err.text);
	buf_fini(&b);
}

void
control_report_import(const struct control_actor *ca, struct ctx *ctx)
{
	size_t n = control_count(ca->now, CONTROL_cluster_record);
	const struct control_downtime *d;
	struct control_iter it;
	char text[KEY_TEXT_MAX];

	act_log(ctx, n > 0 ? LOG_NOTICE : LOG_DEBUG,
	    "Feature level %u is active. Cluster records imported from the "
	    "recovery history: %zu",
	    feature_level(ca->now), n);
	control_each(ca->now, CONTROL_downtime, &it);
	while ((d = control_next(&it)) != NULL)
		if (control_is_lost(ca->now, d->key) &&
		    record_of(ca->now, d->key) == NULL)
			act_log(ctx, LOG_WARNING,
			    "%s has a lost-in-recovery downtime, but its "
			    "recovery is no longer in the history, so the "
			    "server will not be fenced. Rejoin it, or set "
			    "read_only in its option file",
			    key_text(d->key, text));
}

bool
control_may_upgrade(const struct control_actor *ca, struct ctx *ctx)
{
	const struct raft_shared *r = raft_shared_ref(ctx);
	bool ready = r->healthy && r->upgrade_blocker[0] == '\0';

	shared_unref(r);
	return ready && app_of(ctx)->daemon && !app_of(ctx)->noop &&
	       feature_blocking_recovery(ca->now) == NULL;
}

const char *
control_upgrade_blocker(
    struct ctx *ctx, const struct control *c, struct arena *a)
{
	const struct raft_shared *r = raft_shared_ref(ctx);
	const char *why;

	if (feature_level(c) == FEATURE_SUPPORTED)
		why = "";
	else if (r != NULL && r->upgrade_blocker[0] != '\0')
		why = arena_strdup(a, r->upgrade_blocker);
	else if (r != NULL && feature_blocking_recovery(c) != NULL)
		why = "a failover or switchover is running. Wait until it has "
		      "ended";
	else
		why = "no daemon of this release has been active yet. Start "
		      "one without -noop";
	shared_unref(r);
	return why;
}

void
control_refuse_unavailable(
    const struct control_actor *ca, struct ctx *ctx, const struct msg *m)
{
	struct arena a;

	arena_init(&a);
	act_answer(ctx, ask_of(m), control_ran, .code = ERR_UNSUPPORTED,
	    .error = arena_printf(&a, "%s until the upgrade is complete: %s",
		strcmp(command_name(as_control_run(m)->command), "restore") == 0
		    ? "A backup cannot be restored"
		    : "Clusters cannot be paused or resumed",
		control_upgrade_blocker(ctx, ca->now, &a)));
	arena_fini(&a);
}
