/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Statements that outlive whoever sent them.
 */
#include "config.h"

#include "model/model.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"

struct model_left {
	struct model_left *next;
	uint32_t server;
	uint32_t incarnation;
	struct model_session session;
	bool waits; /* at the server, for something */
	char *text;
};

void
model_leave(struct model *m, const struct model_server *s,
    const struct model_session *ss, const char *text)
{
	struct model_left *l = mem_zalloc(sizeof *l), **at = &m->left;

	*l = (struct model_left){ .server = s->origin,
		.incarnation = s->incarnation, .session = *ss,
		.text = mem_strdup(text) };
	while (*at != NULL)
		at = &(*at)->next;
	*at = l;
}

static void
drop(struct model_left **at)
{
	struct model_left *l = *at;

	*at = l->next;
	mem_free(l->text);
	mem_free(l);
}

void
model_forget_left(struct model *m)
{
	while (m->left != NULL)
		drop(&m->left);
}

/* Statements before it say how long to wait. */
static const char *
last_of(const char *text)
{
	const char *next;

	while ((next = strstr(text, "\n;\n")) != NULL)
		text = next + 3;
	return text;
}

static bool
only_asks(const char *text)
{
	return strncasecmp(text, "SELECT", 6) == 0 ||
	    strncasecmp(text, "SHOW", 4) == 0;
}

/* It only hurries what the next order says. */
static bool
is_kill(const char *text)
{
	return strncmp(text, "BEGIN NOT ATOMIC DECLARE i", 26) == 0;
}

void
model_ordered(struct model *m, struct model_server *s, uint64_t plan,
    const char *text)
{
	unsigned i = 0;

	text = last_of(text);
	if (s->plan[0] == plan || only_asks(text))
		return;
	while (i < MODEL_PLANS_MAX - 1 && s->plan[i] != plan)
		i++;
	if (s->plan[i] == plan) {
		if (m->superseded++ == 0)
			snprintf(m->stale, sizeof m->stale, "%.60s: %.180s",
			    s->address[0].host, text);
		return;
	}
	if (is_kill(text))
		return;
	memmove(s->plan + 1, s->plan, sizeof s->plan - sizeof s->plan[0]);
	s->plan[0] = plan;
}

bool
model_is_behind(const struct model *m, const struct model_server *s)
{
	for (const struct model_left *l = m->left; l != NULL &&
	     l != m->carried; l = l->next)
		if (l->waits && l->server == s->origin &&
		    l->incarnation == s->incarnation)
			return true;
	return false;
}

/* true: it is done with, or refused. */
static bool
carry_out(struct model *m, struct model_left *l, mono_t now)
{
	struct model_server *s = m->server[l->server];
	struct model_result res;
	struct buf out;
	char *rest;

	if (s->incarnation != l->incarnation || s->fault == MODEL_REFUSES)
		return true;
	if (s->fault != MODEL_UP || s->deaf)
		return false;
	buf_init(&out);
	m->carried = l;
	model_query(m, s, &l->session, now, l->text, &out, &res);
	m->carried = NULL;
	buf_fini(&out);
	l->waits = res.rest != NULL;
	if (res.rest != NULL) {
		rest = mem_strdup(res.rest);
		mem_free(l->text);
		l->text = rest;
		return false;
	}
	if (res.errnum == 0) {
		m->came_late++;
		if (l->session.plan != 0)
			model_ordered(m, s, l->session.plan, l->text);
		snprintf(m->late, sizeof m->late, "%.60s: %.180s",
		    s->address[0].host, l->text);
	}
	return true;
}

void
model_catch_up(struct model *m, mono_t now)
{
	for (struct model_left **at = &m->left; *at != NULL;)
		if (carry_out(m, *at, now))
			drop(at);
		else
			at = &(*at)->next;
}
