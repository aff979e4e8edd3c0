/* SPDX-License-Identifier: Apache-2.0 */
/* cluster-status: the status of one cluster, or a list for all. */
#include "config.h"

#include <string.h>

#include "actors/outlook.h"
#include "ops/record_view.h"

/* A piece of a long list ends after this many servers. */
enum { PIECE_SERVERS = 250 };

struct listing {
	struct outlook_subject *subject;
	size_t n, next;
	bool as_text;
};

/* Returns the number of members. */
static size_t
write_status(struct op_call *c, struct json *w, struct outlook_subject subject,
    bool as_text)
{
	struct buf text = { 0 };
	struct outlook o;
	size_t members;

	if (!outlook_open_subject(&o, op_ctx(c), subject))
		return 0;
	if (as_text) {
		status_text(&o.status, &text);
		text.data[--text.len] = '\0'; /* the client ends the line */
		json_str(w, buf_text(&text));
	} else {
		status_json(&o.status, w);
	}
	members = o.status.members;
	buf_fini(&text);
	outlook_close(&o);
	return members;
}

static bool
write_piece(struct op_call *c)
{
	struct listing *l = c->memo;
	struct json *w = &c->json;
	size_t servers = 0;

	while (l->next < l->n && servers < PIECE_SERVERS)
		servers +=
		    write_status(c, w, l->subject[l->next++], l->as_text);
	if (l->next == l->n)
		json_end(w);
	return l->next < l->n;
}

static void
reply_all(struct op_call *c, bool as_text)
{
	const struct control *control = view_control(c);
	struct listing *l = arena_alloc(&c->arena, sizeof *l);
	const struct control_cluster_record *r;
	struct control_iter it;
	const struct duplicate_aliases *aliases =
	    duplicate_aliases_find(op_ctx(c), &c->arena);
	size_t trees;
	const struct cluster_snap **tree = view_clusters(c, &trees);

	*l = (struct listing){ .as_text = as_text };
	l->subject = arena_alloc(&c->arena,
	    (trees + control_count(control, CONTROL_cluster_record) + 1) *
		sizeof *l->subject);
	control_each(control, CONTROL_cluster_record, &it);
	while ((r = control_next(&it)) != NULL)
		l->subject[l->n++] =
		    (struct outlook_subject){ .id = r->id, .aliases = aliases };
	for (size_t i = 0; i < trees; i++)
		if (tree[i]->n > 0 && view_record(c, tree[i]) == NULL)
			l->subject[l->n++] =
			    (struct outlook_subject){ .snap = tree[i] };
	c->memo = l;
	json_arr(reply_raw(c));
	reply_pieces(c, write_piece, l->n * sizeof *l->subject);
}

/* false: the error was answered. */
static bool
find_subject(struct op_call *c, const char *hint, struct outlook_subject *out)
{
	const struct control_cluster_record *r = view_record_by_hint(c, hint);
	const struct cluster_snap *snap = NULL;

	if (r == NULL) {
		snap = view_cluster_arg(c);
		if (snap == NULL)
			return false;
		r = view_record(c, snap);
	}
	*out = (struct outlook_subject){ r != NULL ? r->id : 0, snap,
		duplicate_aliases_find(op_ctx(c), &c->arena) };
	return true;
}

void
op_run_cluster_status(struct op_call *c)
{
	const char *hint = op_arg(c, "clusterHint");
	struct outlook_subject subject;
	bool as_text;

	if (!view_format_arg(c, &as_text))
		return;
	if (hint == NULL) {
		reply_all(c, as_text);
	} else if (!find_subject(c, hint, &subject)) {
		return;
	} else if (write_status(c, reply_raw(c), subject, as_text) > 0) {
		reply_sent(c, 200);
	} else {
		reply_error(c, "The cluster %s has just been removed", hint);
	}
}
