/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Without GTID: up to which place in the log of an old primary has the one that is
 * primary now all of it?  What was logged behind that is lost.
 *
 * It was noted where a successor stood when it was promoted, and where when it forgot
 * its source, for it may have restarted in between and got more.  The latest note is
 * right.  When that one was replaced, too, the next one has as much as it had of its
 * log, and so on.
 */
#include "config.h"

#include <string.h>

#include "plan/make.h"
#include "topology/position/coord.h"

#define FOR_EVER ((wall_t){ INT64_MAX })

/* Notes about the log of one server, and where another one had all of it. */
struct notes {
	struct key log;
	const char *who;     /* host:port */
	wall_t from, before; /* made in that time: its log was another one, say */
	bool own;	     /* those only that name a place in the log of who, too */
};

static struct coord
place(const struct control_equivalence *e)
{
	return (struct coord){ e->file, (int64_t)e->pos, false };
}

static struct coord
own_place(const struct control_equivalence *e)
{
	return (struct coord){ e->target_file, (int64_t)e->target_pos, false };
}

/* The latest; of those that were made at once, the furthest.  NULL: none. */
static const struct control_equivalence *
last_note(const struct control *c, const struct notes *n,
    const struct coord *like)
{
	const struct control_equivalence *e, *last = NULL;
	struct control_iter it;
	struct coord at, most = { "", 0, false };

	for (control_equivalences(c, n->log, &it);
	     (e = control_next(&it)) != NULL;) {
		at = place(e);
		if (strcmp(e->target, n->who) != 0 ||
		    e->registered.us < n->from.us ||
		    e->registered.us >= n->before.us ||
		    (n->own && e->target_file[0] == '\0') ||
		    !coord_comparable(&at, like) || (last != NULL &&
			(e->registered.us < last->registered.us ||
			    (e->registered.us == last->registered.us &&
				coord_cmp(&at, &most) <= 0))))
			continue;
		last = e;
		most = at;
	}
	return last;
}

/* ---- who took whose place ---- */

static void
tenures_of(const struct control *c, struct key key, struct control_iter *it)
{
	const struct control_cluster_record *r = record_of(c, key);

	record_tenures(c, r != NULL ? r->id : 0, it);
}

/*
 * When the server's latest term as primary ended, or else began. Notes from its own
 * promotion name positions on servers that may have been rebuilt since.
 */
static wall_t
replaced_since(const struct control *c, struct key key)
{
	const struct control_cluster_tenure *t;
	struct control_iter it;
	wall_t since = { 0 };
	bool ended = false;

	for (tenures_of(c, key, &it); (t = control_next(&it)) != NULL;) {
		if (key_eq(t->primary, key)) {
			since = t->began;
			ended = false;
		} else if (!ended && key_eq(t->predecessor, key)) {
			since = t->began;
			ended = true;
		}
	}
	return since;
}

/* Its log was another one before: it was built anew since, or replicated. */
static wall_t
primary_since(const struct control *c, struct key key)
{
	const struct control_cluster_tenure *t = record_promotion(c, key);

	return t != NULL ? t->began : (wall_t){ 0 };
}

/* How the reign of a server ended. */
struct end {
	const struct control_cluster_tenure *by; /* NULL: it did not */
	wall_t again;			   /* it was promoted once more */
};

/* after: NULL for its latest reign; else that in which it replaced somebody. */
static struct end
end_of(const struct control *c, struct key key,
    const struct control_cluster_tenure *after)
{
	struct end end = { NULL, FOR_EVER };
	const struct control_cluster_tenure *r;
	struct control_iter it;

	for (tenures_of(c, key, &it); (r = control_next(&it)) != NULL;) {
		if (after != NULL && r->epoch <= after->epoch)
			continue;
		if (key_eq(r->primary, key)) {
			if (after != NULL) {
				end.again = r->began;
				break;
			}
			end.by = NULL;
		} else if (key_eq(r->predecessor, key))
			end.by = r;
	}
	return end;
}

/*
 * A failback notes no position, because the predecessor never replicated from the
 * promoted server. The position from the incomplete promotion then still applies.
 */
static wall_t
noted_since(const struct control *c, const struct control_cluster_tenure *by)
{
	const struct control_cluster_tenure *t, *before = NULL;
	struct control_iter it;

	for (record_tenures(c, by->cluster, &it);
	     (t = control_next(&it)) != NULL && t->epoch < by->epoch;)
		before = t;
	return before != NULL && !before->completed &&
	    key_eq(before->primary, by->predecessor) &&
	    key_eq(before->predecessor, by->primary) ? before->began : by->began;
}

/*
 * From the old one to its successor, and on to now.  false: something on the way is
 * not known, or somebody had less than the one before.
 */
static bool
by_successors(struct making *m, const struct member *old, const char *now,
    struct make_level *out)
{
	const struct control *c = m->w->control;
	const struct coord *like = &old->in->self_coord;
	struct key log = old->in->key;
	struct end end = end_of(c, log, NULL);
	struct coord at = { "", 0, false };

	for (bool first = true; end.by != NULL; first = false) {
		const char *successor = make_name(m, end.by->primary);
		bool is_last = strcmp(successor, now) == 0;
		struct notes n = { log, successor, noted_since(c, end.by),
			end.again, false };
		const struct control_equivalence *all = last_note(c, &n, like),
		    *e = all;
		struct coord there;

		n.own = !is_last;
		if (n.own)
			e = last_note(c, &n, like);
		if (e == NULL)
			return false;
		there = place(e);
		if (first) {
			out->until = there;
			out->sure = e == all;
		} else if (coord_cmp(&there, &at) < 0)
			return false;
		if (is_last)
			return true;
		at = own_place(e);
		like = &at;
		log = end.by->primary;
		end = end_of(c, log, end.by);
	}
	return false;
}

/* ---- for others ---- */

bool
make_is_note_stale(const struct making *m, const struct instance *r, struct key to)
{
	const struct control *c = m->w->control;
	const struct control_equivalence *e = c == NULL ? NULL :
	    control_equivalent(c, r->source_key, r->exec_coord.file,
		(uint64_t)r->exec_coord.pos, to);

	return e != NULL && e->registered.us < replaced_since(c, r->source_key).us;
}

bool
make_last_spot(const struct making *m, struct key log, struct key now,
    const struct coord *like, struct make_spot *spot)
{
	const struct control *c = m->w->control;
	const struct control_equivalence *e;
	char who[KEY_TEXT_MAX];

	if (c == NULL)
		return false;
	e = last_note(c, &(struct notes){ log, key_text(now, who),
		replaced_since(c, log), FOR_EVER, true },
	    like);
	if (e == NULL)
		return false;
	spot->in_old = place(e);
	spot->own = own_place(e);
	return true;
}

void
make_level(struct making *m, const struct member *old,
    const struct member *now, struct make_level *out)
{
	const struct coord *like = &old->in->self_coord;
	const struct control *c = m->w->control;
	const struct control_equivalence *e;
	char who[KEY_TEXT_MAX];
	struct notes n;

	*out = (struct make_level){ .until.file = "", .own.file = "" };
	if (c == NULL)
		return;
	key_text(now->in->key, who);
	if (!by_successors(m, old, who, out)) {
		n = (struct notes){ old->in->key, who, replaced_since(c,
		    old->in->key), FOR_EVER, false };
		e = last_note(c, &n, like);
		out->sure = false;
		out->until = e != NULL ? place(e) : (struct coord){ .file = "" };
	}
	if (coord_is_none(&out->until))
		return;
	/* What the old one wrote after that it leaves out when that comes back. */
	n = (struct notes){ old->in->key, who, primary_since(c, now->in->key),
		FOR_EVER, true };
	e = last_note(c, &n, like);
	if (e != NULL && coord_cmp(&(struct coord){ e->file, (int64_t)e->pos,
		false }, &out->until) <= 0)
		out->own = own_place(e);
}
