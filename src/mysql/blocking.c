/* SPDX-License-Identifier: Apache-2.0 */
/* Blocking statements; see blocking.h. */
#include "config.h"

#include "mysql/blocking.h"

#include <errmsg.h>
#include <mysql.h>

static enum err_code
fail(MYSQL *m, struct text_table *result, struct err *err)
{
	unsigned errnum = mysql_errno(m);
	bool client = errnum >= CR_MIN_ERROR && errnum <= CR_MAX_ERROR;

	result->errnum = errnum;
	return err_set(err, client ? ERR_IO : ERR_SERVER, "%s", mysql_error(m));
}

enum err_code
blocking_query(struct st_mysql *m, const char *sql, dur_t limit,
    struct text_table *result, struct arena *a, struct err *err)
{
	MYSQL_RES *stored;
	MYSQL_ROW row;
	size_t n = 0;

	*result = (struct text_table){ 0 };
	connect_allow(limit);
	if (mysql_query(m, sql) != 0)
		return fail(m, result, err);
	stored = mysql_store_result(m);
	if (stored == NULL)
		return mysql_errno(m) != 0 ? fail(m, result, err) : ERR_NONE;
	result->rows = mysql_num_rows(stored);
	result->columns = mysql_num_fields(stored);
	result->cell = arena_alloc(
	    a, (result->rows * result->columns + 1) * sizeof(const char *));
	result->name =
	    arena_alloc(a, (result->columns + 1) * sizeof(const char *));
	for (unsigned i = 0; i < result->columns; i++)
		result->name[i] =
		    arena_strdup(a, mysql_fetch_field_direct(stored, i)->name);
	while ((row = mysql_fetch_row(stored)) != NULL)
		for (size_t i = 0; i < result->columns; i++)
			result->cell[n++] =
			    arena_strdup(a, row[i] != NULL ? row[i] : "");
	mysql_free_result(stored);
	return ERR_NONE;
}
