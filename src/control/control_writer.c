/* SPDX-License-Identifier: Apache-2.0 */
/* The command that says where clients write. */
#include "config.h"

#include <string.h>

#include "control/control_change.h"

struct turn {
	const struct command_set_writer *c;
	uint64_t number;
};

static void
take(struct control_writer *w, const struct turn *t)
{
	w->primary = t->c->primary;
	w->ipv4 = t->c->ipv4;
	w->ipv6 = t->c->ipv6;
	w->number = t->number;
	w->since = t->c->at;
}

/* Names that stood for who was replaced: a cluster's former one, say. */
static bool
follow(void *arg, void *row)
{
	const struct turn *t = arg;
	struct control_writer *w = row;

	if (!key_eq(w->primary, t->c->instead))
		return false;
	take(w, t);
	return true;
}

static bool
says_so(const struct control_writer *w, const struct command_set_writer *c)
{
	return w != NULL && key_eq(w->primary, c->primary) &&
	    strcmp(w->ipv4, c->ipv4) == 0 && strcmp(w->ipv6, c->ipv6) == 0;
}

enum err_code
control_do_set_writer(struct change *ch, const struct command_set_writer *c)
{
	struct control_writer w = { .alias = c->alias };
	struct turn t = { .c = c };
	enum err_code code = change_check_owner(ch, c->owner);
	size_t changed;

	if (code != ERR_NONE)
		return code;
	if (c->alias[0] == '\0' || !key_valid(c->primary))
		return err_set(ch->err, ERR_INVALID,
		    "a writer record requires a cluster and a server");
	if (!c->again && says_so(control_writer(ch->c, c->alias), c))
		return change_result_uint(ch, 0);
	code = change_next_id(ch, SETTING_WRITER_NUMBER, c->at,
	    (uint64_t)c->at.us, &t.number);
	if (code == ERR_NONE && key_valid(c->instead))
		code = change_each(ch, CONTROL_writer, follow, &t, &changed);
	take(&w, &t);
	if (code == ERR_NONE)
		code = change_put(ch, CONTROL_writer, &w);
	return code == ERR_NONE ? change_result_uint(ch, t.number) : code;
}
