/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Joins consecutive executions of a single-row INSERT into multi-row INSERTs.
 * An error in a row is reported by the call that sends it.
 */
#ifndef ORC_STORE_MY_BULK_H
#define ORC_STORE_MY_BULK_H

#include "store/fill.h"

struct my;

struct my_bulk {
	bool enabled;
	struct buf statement; /* with parameters; empty when no row waits */
	struct buf sql;	      /* its beginning and the waiting rows */
};

bool my_bulk_accepts(const struct my *my, const char *statement);
/* The next two return false on failure, with the reason in my. */
bool my_bulk_add(
    struct my *my, const char *statement, const struct fill_value *values);
bool my_bulk_flush(struct my *my);
/* Discards the waiting rows and disables joining. */
void my_bulk_end(struct my *my);

#endif
