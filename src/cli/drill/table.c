/* SPDX-License-Identifier: Apache-2.0 */
/* The table of a drill: it is created, compared with the clients' rows, and
 * dropped. */
#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "cli/drill/drill.h"

enum { ROWS_PER_QUERY = 10000 };

struct session {
	struct drill *drill;
	struct drill_connection connection;
	struct arena arena;
	struct text_table result;
	struct err *err;
};

static bool
query(struct session *s, const char *sql)
{
	return blocking_query(s->connection.mysql, sql,
		   s->drill->options.timeout, &s->result, &s->arena,
		   s->err) == ERR_NONE;
}

/* Tries each address once, starting with the one that has worked last. */
static enum err_code
on_primary(struct drill *d, bool (*work)(struct session *s), struct err *err)
{
	struct session s = { .drill = d,
		.connection.address = d->last_address };
	struct buf errors = { 0 };
	bool done = false;

	for (size_t i = 0; !done && i < d->options.addresses.n; i++) {
		size_t address = s.connection.address;
		struct err cause = ERR_INIT;
		char name[KEY_TEXT_MAX];
		unsigned errnum;

		s.err = &cause;
		done = drill_connect(d, &s.connection, &errnum, &cause) ==
			   ERR_NONE &&
		       work(&s);
		if (done)
			d->last_address = address;
		else
			buf_printf(&errors, "%s%s: %s", i > 0 ? "; " : "",
			    key_text(d->options.addresses.at[address], name),
			    cause.text);
		drill_give_up_address(d, &s.connection);
	}
	if (!done)
		err_set(err, ERR_SERVER, "%s", buf_text(&errors));
	buf_fini(&errors);
	arena_fini(&s.arena);
	return done ? ERR_NONE : ERR_SERVER;
}

static uint64_t
random_number(void)
{
	uint64_t number = 0;

	if (getrandom(&number, sizeof number, 0) != sizeof number)
		abort();
	return number >> 1;
}

/* ---- creating and dropping ---- */

static bool
create(struct session *s)
{
	return query(s,
	    arena_printf(&s->arena,
		"CREATE TABLE %s (id BIGINT NOT NULL AUTO_INCREMENT PRIMARY KEY, client "
		"INT NOT NULL, number BIGINT NOT NULL, KEY (client, number)) ENGINE=InnoDB",
		s->drill->table));
}

static bool
drop(struct session *s)
{
	return query(s, arena_printf(&s->arena, "DROP TABLE IF EXISTS %s",
			    s->drill->table));
}

enum err_code
drill_create_table(struct drill *d, struct err *err)
{
	struct buf schema = { 0 };

	for (const char *c = d->options.schema; *c != '\0'; c++)
		buf_pad(&schema, *c, *c == '`' ? 2 : 1);
	d->table =
	    arena_printf(&d->arena, "`%s`.`orchestrator_drill_%016" PRIx64 "`",
		buf_text(&schema), random_number());
	buf_fini(&schema);
	return on_primary(d, create, err);
}

enum err_code
drill_drop_table(struct drill *d, struct err *err)
{
	return on_primary(d, drop, err);
}

/* ---- verifying ---- */

static void
add_wrong_row(struct wrong_rows *rows, unsigned client, uint64_t number)
{
	struct row_range *last =
	    &rows->range[rows->ranges > 0 ? rows->ranges - 1 : 0];

	rows->count++;
	if (rows->ranges > 0 && last->client == client &&
	    last->last + 1 == number)
		last->last = number;
	else if (rows->ranges < DRILL_RANGES_MAX)
		rows->range[rows->ranges++] =
		    (struct row_range){ client, number, number };
}

static uint64_t
cell(const struct text_table *t, size_t row, size_t column)
{
	return strtoull(t->cell[(row * t->columns) + column], NULL, 10);
}

static bool
select_copies(struct session *s, unsigned client, uint64_t first)
{
	arena_fini(&s->arena);
	arena_init(&s->arena);
	if (!query(s,
		arena_printf(&s->arena,
		    "SELECT number, COUNT(*) FROM %s WHERE client = %u AND number BETWEEN %" PRIu64
		    " AND %" PRIu64 " GROUP BY number ORDER BY number",
		    s->drill->table, client, first,
		    first + ROWS_PER_QUERY - 1)))
		return false;
	if (s->result.columns != 2)
		err_set(
		    s->err, ERR_MALFORMED, "SELECT has returned other columns");
	return s->result.columns == 2;
}

static bool
compare_client(struct session *s, const struct drill_client *client)
{
	struct verification *v = &s->drill->verification;
	size_t row = 0, unknown = 0;

	/* The number after the last one has only been refused. */
	for (uint64_t number = 0; number <= client->rows; number++) {
		uint64_t copies = 0, expected = number < client->rows;

		if (number % ROWS_PER_QUERY == 0) {
			if (!select_copies(s, client->number, number))
				return false;
			row = 0;
		}
		if (row < s->result.rows && cell(&s->result, row, 0) == number)
			copies = cell(&s->result, row++, 1);
		if (unknown < client->unknowns &&
		    client->unknown[unknown] == number) {
			unknown++;
			v->unknown_present += copies > 0;
		} else if (copies < expected) {
			add_wrong_row(&v->lost, client->number, number);
		}
		if (copies > expected)
			add_wrong_row(&v->duplicated, client->number, number);
	}
	return true;
}

/*
 * A commit proves that this is the primary. A transaction that sees that commit
 * has all earlier ones too, wherever a proxy sends it.
 */
static bool
compare(struct session *s)
{
	struct drill *d = s->drill;
	uint64_t marker = random_number();

	memset(&d->verification, 0, sizeof d->verification);
	if (!query(s,
		arena_printf(&s->arena,
		    "INSERT INTO %s (client, number) VALUES (0, %" PRIu64 ")",
		    d->table, marker)) ||
	    !query(s, "BEGIN") || !select_copies(s, 0, marker))
		return false;
	if (s->result.rows == 0) {
		err_set(s->err, ERR_INVALID,
		    "a transaction does not see the previous commit");
		return false;
	}
	for (unsigned i = 0; i < d->options.clients; i++)
		if (!compare_client(s, &d->client[i]))
			return false;
	return query(s, "COMMIT");
}

void
drill_verify(struct drill *d)
{
	struct err err = ERR_INIT;

	if (on_primary(d, compare, &err) == ERR_NONE) {
		d->verification.complete = true;
		return;
	}
	memset(&d->verification, 0, sizeof d->verification);
	d->verification.error = err;
}
