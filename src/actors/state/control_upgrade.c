/* SPDX-License-Identifier: Apache-2.0 */
/* The control actor's part in an upgrade; see control/feature.h. */
#include "config.h"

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
