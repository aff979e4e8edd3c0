/* SPDX-License-Identifier: Apache-2.0 */
/* The summary of a cluster status; see summary.h. */
#include "config.h"

#include "status/summary.h"

#include <string.h>

/* Conditions that can be merged are adjacent, because the status sorts them. */
static void
merge_condition(struct summary *sum, const struct status *s,
    const struct forecast_concern *c, struct arena *a)
{
	struct merged_condition *last =
	    sum->conditions > 0 ? &sum->condition[sum->conditions - 1] : NULL;
	char server[KEY_TEXT_MAX] = "";

	if (c->severity > SEVERITY_NOTICE && !key_is_none(c->server))
		key_text(c->server, server);
	if (last != NULL && last->what == c->what &&
	    last->severity == c->severity &&
	    strcmp(last->server, server) == 0) {
		last->count++;
		return;
	}
	sum->condition[sum->conditions++] = (struct merged_condition){
		.what = c->what,
		.severity = c->severity,
		.server = arena_strdup(a, server),
		.message = arena_strdup(a, status_message(s, c)),
		.count = 1,
	};
}

struct summary
summary_make(const struct status *s, struct arena *a)
{
	struct summary sum = {
		.cluster = s->c.record != NULL ? s->c.record->id : 0,
		.alias = arena_strdup(a, s->f->alias),
		.servers = s->members,
		.severity = s->severity,
		.condition =
		    arena_alloc(a, s->conditions * sizeof *sum.condition),
	};

	memcpy(sum.holds, s->holds, sizeof sum.holds);
	for (size_t i = 0; i < s->conditions; i++)
		merge_condition(&sum, s, &s->condition[i], a);
	return sum;
}
