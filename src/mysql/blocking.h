/* SPDX-License-Identifier: Apache-2.0 */
/* One statement on a connection of connect.h, for a thread that may block. */
#ifndef ORC_MYSQL_BLOCKING_H
#define ORC_MYSQL_BLOCKING_H

#include "base/arena.h"
#include "mysql/connect.h"

struct text_table {
	const char **cell; /* row by row; NULL is "" */
	const char **name; /* of each column */
	size_t rows, columns;
	unsigned errnum; /* of a statement that failed */
};

/* The result is allocated in a. ERR_IO: the connection must be dropped. */
enum err_code blocking_query(struct st_mysql *m, const char *sql, dur_t limit,
    struct text_table *result, struct arena *a, struct err *err);

#endif
