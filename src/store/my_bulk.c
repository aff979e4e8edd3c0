/* SPDX-License-Identifier: Apache-2.0 */
/* Multi-row INSERTs; see my_bulk.h. */
#include "config.h"

#include "store/my_bulk.h"

#include <string.h>

#include "store/my.h"

enum { STATEMENT_BYTES = 256 * 1024 };

static const char values_keyword[] = ") VALUES ";

/* The parenthesized list of parameters. */
static const char *
row_begin(const char *statement)
{
	return strstr(statement, values_keyword) + strlen(values_keyword);
}

static const char *
row_end(const char *statement)
{
	return strchr(row_begin(statement), ')') + 1;
}

bool
my_bulk_accepts(const struct my *my, const char *statement)
{
	return my->bulk.enabled && strncmp(statement, "INSERT INTO", 11) == 0 &&
	       strstr(statement, values_keyword) != NULL;
}

bool
my_bulk_flush(struct my *my)
{
	struct my_bulk *b = &my->bulk;
	bool sent;

	if (b->statement.len == 0)
		return true;
	buf_str(&b->sql, row_end(b->statement.data));
	sent = my_run(my, b->sql.data, b->sql.len);
	buf_reset(&b->sql);
	buf_reset(&b->statement);
	return sent;
}

static bool
has_room(const struct my *my, const char *statement, size_t bytes)
{
	size_t total = my->bulk.sql.len + bytes + strlen(statement);

	return total < STATEMENT_BYTES && total < my->send_max / 2 &&
	       strcmp(buf_text(&my->bulk.statement), statement) == 0;
}

bool
my_bulk_add(
    struct my *my, const char *statement, const struct fill_value *values)
{
	struct my_bulk *b = &my->bulk;
	const char *begin = row_begin(statement);
	struct buf parameters = { 0 }, row = { 0 };
	bool good;

	buf_add(&parameters, begin, (size_t)(row_end(statement) - begin));
	fill(&row, buf_text(&parameters), values);
	good = has_room(my, statement, row.len) || my_bulk_flush(my);
	if (good) {
		if (b->statement.len == 0) {
			buf_str(&b->statement, statement);
			buf_add(
			    &b->sql, statement, (size_t)(begin - statement));
		} else
			buf_chr(&b->sql, ',');
		buf_add(&b->sql, row.data, row.len);
	}
	buf_fini(&parameters);
	buf_fini(&row);
	return good;
}

void
my_bulk_end(struct my *my)
{
	buf_fini(&my->bulk.statement);
	buf_fini(&my->bulk.sql);
	my->bulk = (struct my_bulk){ 0 };
}
