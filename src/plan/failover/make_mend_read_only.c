/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A primary is read-only, and nobody can write: it is made writeable, if it is
 * the one head of its cluster beyond doubt.
 *
 * Whoever could be written to besides it, or may be another head, or has taken
 * its place, is a reason to leave it alone: a person can say set-writeable.
 * Everybody is read anew before it is decided.
 *
 * With a target it has taken that one's place, and restarted before anybody
 * followed it.  Alone it would be left as it is; but it is the primary, and
 * whoever was below the old one counts as being related.
 *
 * From: logic/topology_recovery.go, 3.2.6, checkAndRecoverNonWriteableMaster,
 * which looks at none of that.
 */
#include "config.h"

#include <string.h>

#include "plan/make.h"
#include "analysis/note.h"
#include "control/recovery_kind.h"

#define NO(m, ...) err_set((m)->err, ERR_INVALID, __VA_ARGS__)

/* ---- itself ---- */

static enum err_code
is_head(struct making *m, const struct member *a)
{
	const char *name = make_name(m, a->in->key);

	if (a->in->is_detached_source || key_is_detached(a->in->source_key))
		return NO(m, "%s is no primary: it was detached from its "
		    "source", name);
	if (instance_is_replica(a->in))
		return NO(m, "%s replicates from %s", name,
		    make_name(m, a->in->source_key));
	if (instance_is_group_member(a->in))
		return NO(m, "%s is a member of the replication group %s, "
		    "which decides who is written to", name,
		    a->in->group_name);
	if (make_is_bls(a))
		return NO(m, "%s is a binlog server", name);
	return ERR_NONE;
}

static bool
is_about_primary(const struct control_recovery *r)
{
	enum recovery_kind kind = recovery_kind_named(r->kind);

	return kind == RECOVERY_PRIMARY || kind == RECOVERY_CO_PRIMARY;
}

/* It took the target's place, and nobody has done that since. */
static enum err_code
is_successor(struct making *m, const struct member *a)
{
	const struct control *c = m->w->control;
	const char *name = make_name(m, a->in->key);

	if (key_is_none(m->r->target) || (c != NULL && strcmp(name,
		control_unseated(c, m->r->target, "")) == 0))
		return ERR_NONE;
	return NO(m, "%s has not taken the place of %s", name,
	    make_name(m, m->r->target));
}

/*
 * A recovery or takeover that runs there, or the latest one that has put
 * somebody in its place; NULL: neither.
 */
static const struct control_recovery *
recovery_against(const struct making *m, const struct member *a)
{
	const struct control_recovery *r, *last = NULL;
	struct control_iter it;
	char name[KEY_TEXT_MAX];

	key_text(a->in->key, name);
	for (control_each(m->w->control, CONTROL_recovery, &it);
	     (r = control_next(&it)) != NULL;) {
		if (!is_about_primary(r))
			continue;
		if (r->ended.us == 0 && (key_eq(r->failed, a->in->key) ||
			key_eq(r->failed, m->r->target) ||
			strcmp(r->cluster, a->in->cluster_name) == 0))
			return r;
		if (strcmp(r->successor, name) == 0)
			last = NULL;
		else if (r->successor[0] != '\0' &&
		    key_eq(r->failed, a->in->key))
			last = r;
	}
	return last;
}

/*
 * When the latest attempt to put somebody in its place ended without a successor;
 * unset: there was none.
 */
static wall_t
failed_attempt(const struct making *m, const struct member *a)
{
	const struct control_recovery *r;
	struct control_iter it;
	wall_t at = { 0 };

	if (m->w->control == NULL)
		return at;
	for (control_each(m->w->control, CONTROL_recovery, &it);
	     (r = control_next(&it)) != NULL;)
		if (is_about_primary(r) && key_eq(r->failed, a->in->key))
			at = r->successor[0] == '\0' ? r->ended : (wall_t){ 0 };
	return at;
}

/* Kept read-only on purpose. */
static enum err_code
is_held(struct making *m, const struct member *a)
{
	const char *name = make_name(m, a->in->key);
	const struct control_recovery *r;
	const struct control_downtime *d;

	if (m->w->control == NULL)
		return ERR_NONE;
	d = control_downtime(m->w->control, a->in->key);
	if (d != NULL && wall_sub(d->end, m->w->now).us > 0)
		return NO(m, "%s is in downtime: %.200s", name, d->reason);
	r = recovery_against(m, a);
	if (r != NULL && r->ended.us == 0)
		return NO(m, "the primary %s is being replaced",
		    make_name(m, r->failed));
	if (r != NULL)
		return NO(m, "%s was replaced by %.200s", name, r->successor);
	return ERR_NONE;
}

/* ---- the others ---- */

/* Of its cluster, or of what was its cluster before a failure. */
static bool
is_related(const struct making *m, const struct member *a,
    const struct member *b)
{
	const char *alias = a->in->suggested_cluster_alias;
	const struct member *old = key_is_none(m->r->target) ? NULL :
	    world_find(m->w, m->r->target);

	return a != b && (strcmp(a->in->cluster_name, b->in->cluster_name) ==
		0 ||
	    (old != NULL && strcmp(old->in->cluster_name,
		b->in->cluster_name) == 0) ||
	    (alias[0] != '\0' &&
		strcmp(alias, b->in->suggested_cluster_alias) == 0));
}

/*
 * It was replaced, and neither is written to now nor will be: by a, or by one whose place
 * that took in turn.
 */
static bool
is_past(const struct making *m, const struct member *a, const struct member *b)
{
	if (key_is_none(m->r->target) ||
	    (!b->in->read_only && note_is_valid(&b->health)))
		return false;
	return key_eq(b->in->key, m->r->target) || (m->w->control != NULL &&
		key_eq(control_replaced_by(m->w->control, b->in->key,
			&m->p->arena), a->in->key));
}

static enum err_code
is_alone(struct making *m, const struct member *a)
{
	const char *name = make_name(m, a->in->key);
	wall_t attempt = failed_attempt(m, a);

	for (size_t i = 0; i < m->w->n; i++) {
		const struct member *b = m->w->at[i];
		const char *other;

		if (!is_related(m, a, b) || is_past(m, a, b))
			continue;
		other = make_name(m, b->in->key);
		if (!b->in->read_only && !make_is_bls(b))
			return NO(m, "%s stays read-only: %s %s writeable",
			    name, other, note_is_valid(&b->health) ? "is" :
			    "cannot be reached, and was");
		if (!instance_is_replica(b->in))
			return NO(m, "%s stays read-only: %s replicates from "
			    "nobody either", name, other);
		/* Its first write may have been on the way when it was lost. */
		if (m->stage > 0 && b->health.last_seen.us < attempt.us)
			return NO(m, "%s stays read-only: %s was not reached "
			    "since it was last to be replaced, and may be "
			    "writeable", name, other);
	}
	return ERR_NONE;
}

/* Whose applier was stopped listens to it all the same. */
static enum err_code
is_followed(struct making *m, const struct member *a)
{
	if (!key_is_none(m->r->target))
		return ERR_NONE;
	for (size_t i = 0; i < m->w->n; i++)
		if (make_is_source(a, m->w->at[i]) &&
		    world_is_fresh(m->w, m->w->at[i]) &&
		    m->w->at[i]->in->io_running)
			return ERR_NONE;
	return NO(m, "%s stays read-only: nobody replicates from it",
	    make_name(m, a->in->key));
}

/* ---- the operation ---- */

static void
look(struct making *m, const struct member *a)
{
	const struct member *old = key_is_none(m->r->target) ? NULL :
	    world_find(m->w, m->r->target);

	/* Another attempt to replace that one would promote somebody else. */
	if (old != NULL)
		make_held(m, old);
	make_step(m, (struct step){ .verb = DO_READ,
		.server = make_held(m, a), .to = PLAN_NOBODY,
		.needs = MUST(NO_REPLICA),
		.why = "it may be writeable by now" });
	for (size_t i = 0; i < m->w->n; i++) {
		const struct member *b = m->w->at[i];

		if (is_related(m, a, b) && note_is_valid(&b->health))
			make_look_at(m, b, "nobody else may be writeable");
	}
	make_bulk(m, MAKE_BULK_MAX);
	m->p->stage = 1;
}

static enum err_code
check(struct making *m, const struct member *a)
{
	enum err_code code = is_successor(m, a);

	if (code == ERR_NONE)
		code = is_held(m, a);
	if (code == ERR_NONE)
		code = is_alone(m, a);
	return code == ERR_NONE ? is_followed(m, a) : code;
}

enum err_code
make_mend_read_only(struct making *m)
{
	const struct member *a;
	enum err_code code = make_fresh(m, m->r->server, &a);

	if (code == ERR_NONE)
		code = is_head(m, a);
	if (code == ERR_NONE && a->in->read_only) {
		code = check(m, a);
		if (code == ERR_NONE && m->stage > 0)
			code = make_writable(m);
		else if (code == ERR_NONE)
			look(m, a);
	}
	m->p->title = plan_text(m->p, "make the read-only primary %s writeable",
	    make_name(m, m->r->server));
	return code;
}
