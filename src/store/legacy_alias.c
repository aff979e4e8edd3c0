/* SPDX-License-Identifier: Apache-2.0 */
/* Manual cluster aliases in the state of orchestrator 3; see legacy_source.h.
 */
#include "config.h"

#include <string.h>

#include "control/control.h"
#include "control/recovery_kind.h"
#include "store/legacy_source.h"

/* The name of the cluster that has this alias after all recorded failovers. */
static const char *
cluster_after_failovers(
    const struct control *state, const struct control_alias_override *row)
{
	const struct control_recovery *r;
	const char *cluster = row->cluster;
	struct control_iter it;

	control_each(state, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL) {
		/* Otherwise the alias was given to the failed server later. */
		bool had_alias = cluster != row->cluster ||
				 strcmp(r->alias, row->alias) == 0;

		if (had_alias && r->successful && r->successor[0] != '\0' &&
		    strcmp(r->cluster, cluster) == 0 &&
		    recovery_kind_promotes(recovery_kind_named(r->kind)))
			cluster = r->successor;
	}
	return cluster;
}

struct control *
legacy_move_aliases(struct control *state)
{
	struct control *moved = control_ref(state), *next;
	const struct control_alias_override *row;
	struct control_iter it;

	control_each(state, CONTROL_alias_override, &it);
	while ((row = control_next(&it)) != NULL) {
		const char *cluster = cluster_after_failovers(state, row);
		struct buf b = { 0 };

		if (control_alias_override(moved, cluster) != NULL)
			continue;
		command_pack(&b, set_alias_override, .cluster = cluster,
		    .alias = row->alias);
		if (control_apply(moved,
			(struct bin){ (uint8_t *)b.data, b.len }, &next, NULL,
			NULL) == ERR_NONE) {
			control_unref(moved);
			moved = next;
		}
		buf_fini(&b);
	}
	control_unref(state);
	return moved;
}
