/* SPDX-License-Identifier: Apache-2.0 */
/* When a statement's answer is not waited for any more. */
#include "config.h"

#include "plan/exec/watch.h"

#include <stddef.h>
#include <string.h>

#include "base/mem.h"
#include "mysql/rows.h"
#include "tap.h"

/*
 * What is seen, in order: x the server is not reached; and where it is, how its
 * connection stands there: w at work, s idle, g gone, - nobody tells.
 */
static const struct {
	const char *what, *seen;
	unsigned gives_up; /* with that one; 0: it waits on */
} row[] = {
	{ "it works", "wwwwwwww", 0 },
	{ "it is gone", "xx", 2 },
	{ "a probe is lost now and then", "xwxwxw", 0 },
	{ "an answer may be on its way", "sw", 0 },
	{ "the answer was lost", "ss", 2 },
	{ "after a long time of work", "wwwwsws-ss", 10 },
	{ "the server ended the connection, or has restarted", "gg", 2 },
	{ "idle, and not reached: nothing is known twice", "sxsx", 0 },
	{ "a server that does not tell is waited for", "------", 0 },
};

static void
put_row(struct buf *b, const char *id, const char *command)
{
	rows_put_value(b, id, strlen(id));
	rows_put_value(b, command, strlen(command));
}

/* The connection, and 17 that always works. */
static enum watch_next
list(struct watch *w, uint64_t connection, char seen)
{
	static const char *const columns[] = { "Id", "Command" };
	enum watch_next next;
	struct buf b;

	buf_init(&b);
	if (seen != '-')
		rows_put_result(&b, columns, 2, seen == 'g' ? 1 : 2);
	if (seen != '-')
		put_row(&b, "17", "Query");
	if (seen == 'w' || seen == 's')
		put_row(&b, "7", seen == 'w' ? "Query" : "Sleep");
	next = watch_listed(w, connection, (struct bin){ (uint8_t *)b.data, b.len });
	buf_fini(&b);
	return next;
}

static unsigned
gives_up(uint64_t connection, const char *seen)
{
	struct watch w = { 0 };

	for (unsigned i = 0; seen[i] != '\0'; i++) {
		enum watch_next next = watch_probed(&w, seen[i] != 'x');

		if (next == WATCH_ASK)
			next = list(&w, connection, seen[i]);
		if (next == WATCH_GIVE_UP)
			return i + 1;
	}
	return 0;
}

static void
test_connection(void)
{
	static const char *const columns[] = { "me" };
	struct buf b;

	buf_init(&b);
	rows_put_ok(&b);
	ok(watch_connection((struct bin){ (uint8_t *)b.data, b.len }) ==
	    WATCH_NAMELESS, "a greeting that tells no number");
	rows_put_result(&b, columns, 1, 1);
	rows_put_value(&b, "7", 1);
	is_int((int)watch_connection((struct bin){ (uint8_t *)b.data, b.len }),
	    7, "one that does");
	buf_fini(&b);
}

int
main(void)
{
	for (size_t i = 0; i < MEM_COUNT(row); i++)
		is_int((int)gives_up(7, row[i].seen), (int)row[i].gives_up,
		    "%s", row[i].what);
	is_int((int)gives_up(WATCH_NAMELESS, "ssssssss"), 0,
	    "a connection without a number is waited for");
	is_int((int)gives_up(0, "gg"), 2, "a greeting without an answer");
	test_connection();
	return tap_done();
}
