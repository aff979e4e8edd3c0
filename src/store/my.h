/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The connection to a MySQL server under db_mysql.c; inside src/store only.  It is
 * made anew when something begins after a loss; what is left of a transaction that
 * was broken is refused until it is rolled back.
 */
#ifndef ORC_STORE_MY_H
#define ORC_STORE_MY_H

#include <mysql.h>
#include <time.h>

#include "store/my_bulk.h"
#include "store/store.h"

struct my {
	MYSQL *m; /* NULL: not connected */
	struct store_server to; /* texts are ours */
	size_t send_max;
	time_t used;
	uint64_t changed; /* rows, by the last statement */
	bool broken; /* lost within a transaction, which was not ended yet */
	enum err_code code; /* of the last failure, and its words */
	unsigned errnum;
	char why[ERR_TEXT_MAX];
	struct my_bulk bulk;
};

/* Copies the texts; not connected yet. */
struct my *my_new(const struct store_server *to);
void my_free(struct my *my);
/* From now on like that; true: another server, or another account. */
bool my_move(struct my *my, const struct store_server *to);

/* Connect; with make the database is made when it is not there. */
bool my_reach(struct my *my, bool make);
/* Begin a statement, connected anew if need be; its answer is to be taken. */
bool my_run(struct my *my, const char *sql, size_t len);

/* Both false: what the library says, or other words. */
bool my_failed(struct my *my);
bool my_set_why(struct my *my, enum err_code code, unsigned errnum,
    const char *why);

bool my_in_transaction(const struct my *my); /* or in what is left of one */
/* Texts compare byte by byte, blanks at their end included. */
const char *my_collation(const struct my *my);

#endif
