/* SPDX-License-Identifier: Apache-2.0 */
/* See member_ahead.h. */
#include "config.h"

#include "authority/member_ahead.h"

#include "analysis/rewind.h"
#include "topology/position/history.h"

bool
member_has_own_writes(
    const struct instance *in, const struct instance *primary, struct arena *a)
{
	return history_lacks(history_executed(primary, a),
	    history_of_origin(
		history_committed(in, a), server_identity(in, a), a));
}

const char *
member_surplus(
    const struct member *m, const struct member *primary, struct arena *a)
{
	struct history has = history_executed(primary->in, a);

	/* On MariaDB, its sequence numbers then continue the primary's. */
	if (history_contains(
		history_received(m->in, a), member_data(primary, a)))
		has.server_id = 0;
	return history_missing(member_data(m, a), has, a).text;
}

const struct member *
most_advanced_below(
    const struct world *w, const struct member *primary, struct arena *a)
{
	const char *origin = server_identity(primary->in, a);
	const struct member *best = primary;

	for (size_t i = 0; !world_is_fresh(w, primary) && i < w->n; i++)
		if (key_eq(w->at[i]->in->source_key, primary->in->key) &&
		    history_lacks(history_executed(best->in, a),
			history_of_origin(
			    history_committed(w->at[i]->in, a), origin, a)))
			best = w->at[i];
	return best;
}
