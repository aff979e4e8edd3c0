/* SPDX-License-Identifier: Apache-2.0 */
/* See watch.h. */
#include "config.h"

#include "plan/exec/watch.h"

#include <stdlib.h>
#include <strings.h>

#include "mysql/rows.h"

/*
 * Once is not enough: a probe may be lost, and an answer may be on its way.
 */
enum { TIMES = 2 };

enum watch_next
watch_probed(struct watch *w, bool reached)
{
	if (reached) {
		w->missed = 0;
		return WATCH_ASK;
	}
	w->idle = 0;
	return ++w->missed >= TIMES ? WATCH_GIVE_UP : WATCH_ON;
}

static uint64_t
number(const char *text)
{
	return text != NULL ? strtoull(text, NULL, 10) : 0;
}

/* The server has something to do for it.  One that is gone has nothing. */
static bool
is_at_work(struct rows *r, uint64_t connection)
{
	while (rows_next(r)) {
		const char *command = rows_get(r, "Command");

		if (number(rows_get(r, "Id")) == connection)
			return command == NULL ||
			    strcasecmp(command, "Sleep") != 0;
	}
	return false;
}

enum watch_next
watch_listed(struct watch *w, uint64_t connection, struct bin answer)
{
	struct rows r;

	rows_init(&r, answer);
	if (connection == WATCH_NAMELESS || !rows_next_result(&r) ||
	    !rows_has(&r, "Id") || is_at_work(&r, connection) || !rows_ok(&r)) {
		w->idle = 0;
		return WATCH_ON;
	}
	return ++w->idle >= TIMES ? WATCH_GIVE_UP : WATCH_ON;
}

static uint64_t
greeting_column(struct bin answer, const char *column)
{
	struct rows r;
	uint64_t n = 0;

	rows_init(&r, answer);
	while (rows_next_result(&r))
		while (rows_next(&r))
			n = number(rows_get(&r, column));
	return n;
}

uint64_t
watch_connection(struct bin answer)
{
	uint64_t n = greeting_column(answer, "me");

	return n != 0 ? n : WATCH_NAMELESS;
}

uint64_t
watch_server_id(struct bin answer)
{
	return greeting_column(answer, "server_id");
}
