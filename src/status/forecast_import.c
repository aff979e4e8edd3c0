/* SPDX-License-Identifier: Apache-2.0 */
/* What a promotion would do, or has done, with an import channel. */
#include "config.h"

#include <string.h>

#include "plan/outcome.h"
#include "plan/rules/import.h"
#include "status/forecast_review.h"

/* A former primary has its import channels until it rejoins. NULL: none has. */
static const struct member *
find_former_importer(
    const struct review *v, const struct control_cluster_record *r)
{
	const struct control_cluster_member *row;
	struct control_iter it;

	for (record_members(v->w->control, r->id, &it);
	     (row = control_next(&it)) != NULL;) {
		const struct member *m = world_find(v->whole, row->key);

		if (row->role == ROLE_FORMER_PRIMARY && m != NULL &&
		    import_exists(v->whole, m->in))
			return m;
	}
	return NULL;
}

/* The primary has no import channel. The reconciler completes a switchover. */
static void
review_ended_import(struct review *v, const struct member *primary)
{
	const struct control *c = v->w->control;
	const struct control_cluster_record *r = record_of(c, primary->in->key);
	const struct control_cluster_tenure *t;
	const struct control_recovery *recovery;
	const struct control_outcome *o;
	const struct member *former;
	char source[KEY_TEXT_MAX];
	struct forecast_concern *added = NULL;

	if (r == NULL || r->recovery != 0 ||
	    !key_eq(r->primary, primary->in->key))
		return;
	t = record_tenure(c, r);
	recovery = control_recovery(c, t->recovery);
	o = control_outcome(c, t->recovery);
	former = find_former_importer(v, r);
	if (former != NULL && t->cause != CAUSE_SWITCHOVER) {
		added = ADD(v, IMPORT_NOT_RUNNING, primary,
		    import_advice(former->in, primary->in, &v->f->arena),
		    "is the primary and does not import from %s: "
		    "a failover does not move the channel '%s' of %s. "
		    "If that server has diverged only by imported transactions, "
		    "it can rejoin once the primary has imported them too",
		    key_text(former->in->source_key, source),
		    former->in->channel_name, name_of(v, former));
		added->severity = SEVERITY_WARNING;
	} else if (recovery != NULL && !recovery->acknowledged && o != NULL &&
		   strcmp(o->code, OUTCOME_IMPORT_NOT_RUNNING) == 0) {
		added = ADD(v, IMPORT_NOT_RUNNING, primary, o->action,
		    "is the primary and does not import: %s", o->cause);
	}
	if (added != NULL)
		added->status_only = true;
}

void
review_import(struct review *v)
{
	const struct member *m = v->c->primary;
	char source[KEY_TEXT_MAX];
	const char *obstacle;

	if (m == NULL || !world_is_fresh(v->w, m) || m->in->read_only)
		return;
	if (!import_exists(v->w, m->in)) {
		review_ended_import(v, m);
		return;
	}
	key_text(m->in->source_key, source);
	obstacle = import_obstacle(v->w, m->in, &v->f->arena);
	if (!import_is_running(m->in))
		ADD(v, IMPORT_CHANNEL, m,
		    "start the channel, or remove it if the import has ended",
		    "has a stopped import channel from %s", source);
	else if (obstacle != NULL)
		ADD(v, IMPORT_CHANNEL, m, "",
		    "imports from %s. A failover does not move that channel, "
		    "and a switchover is refused: %s",
		    source, obstacle);
	else
		ADD(v, IMPORT_CHANNEL, m, "",
		    "imports from %s. A switchover moves that channel, but a failover does not",
		    source);
}
