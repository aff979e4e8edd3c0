/* SPDX-License-Identifier: Apache-2.0 */
/* Cluster records and observed clusters; see record_view.h. */
#include "config.h"

#include "ops/record_view.h"

#include <stdlib.h>
#include <string.h>

const struct control_cluster_record *
view_record(struct op_call *c, const struct cluster_snap *snap)
{
	if (snap->n == 0)
		return NULL;
	return record_of(view_control(c), snap->members[0].in->key);
}

const struct control_cluster_record *
view_primary_record(struct op_call *c, const struct cluster_snap *snap)
{
	const struct control_cluster_record *r = view_record(c, snap);

	for (size_t i = 0; r != NULL && i < snap->n; i++)
		if (key_eq(snap->members[i].in->key, r->primary))
			return r;
	return NULL;
}

const struct control_cluster_record *
view_record_by_id(struct op_call *c, const char *hint)
{
	const char *digits;

	if (strncmp(hint, "id:", strlen("id:")) != 0)
		return NULL;
	digits = hint + strlen("id:");
	if (digits[strspn(digits, "0123456789")] != '\0')
		return NULL;
	return record_by_id(view_control(c), strtoull(digits, NULL, 10));
}

static void
reply_no_record(struct op_call *c, const char *name)
{
	reply_error(c,
	    "%s has no cluster record yet. The daemon creates the record "
	    "after it has connected to the primary",
	    name);
}

const struct control_cluster_record *
view_record_required(struct op_call *c, struct key key)
{
	const struct control_cluster_record *r =
	    record_of(view_control(c), key);
	char text[KEY_TEXT_MAX];

	if (r == NULL)
		reply_no_record(c, key_text(key, text));
	return r;
}

const struct control_cluster_record *
view_record_arg(struct op_call *c)
{
	const char *hint = op_arg(c, "clusterHint");
	const struct control_cluster_record *r = NULL;
	const struct cluster_snap *snap;

	/* These two forms also work for servers that are no longer observed. */
	if (hint != NULL) {
		r = record_of(view_control(c), key_of_text(hint, &c->arena));
		if (r == NULL)
			r = view_record_by_id(c, hint);
	}
	if (r != NULL)
		return r;
	snap = view_cluster_arg(c);
	if (snap == NULL)
		return NULL;
	r = view_record(c, snap);
	if (r == NULL)
		reply_no_record(c, snap->name);
	return r;
}

struct cluster_info
view_record_info(struct op_call *c, const struct control_cluster_record *r)
{
	const struct cluster_snap unobserved = {
		.name = r->name, .suggested = "", .domain = ""
	};
	struct found f;
	const struct cluster_snap *snap =
	    view_find(c, r->primary, &f) ? f.snap : &unobserved;

	return (struct cluster_info){ .id = r->id,
		.name = snap->name,
		.alias = view_alias(c, snap),
		.domain = view_domain(c, snap) };
}

void
view_warn_of_release(struct op_call *c, struct key key)
{
	char name[KEY_TEXT_MAX];

	if (!record_has_role(view_control(c), key, ROLE_FORMER_PRIMARY))
		return;
	c->warning = arena_printf(&c->arena,
	    "%s%sFormer primary %s is no longer fenced: orchestrator will not "
	    "stop it from accepting writes",
	    c->warning != NULL ? c->warning : "",
	    c->warning != NULL ? ". " : "", key_text(key, name));
}
