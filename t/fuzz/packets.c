/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz target: packets_decode() stays inside any bytes, and the client library
 * reads the same results from every response that it accepts.
 */
#include "config.h"

#include <assert.h>
#include <string.h>

#include "fuzz/fuzz.h"
#include "unit/peer.h"

static void
compare(struct peer *library, struct bin response)
{
	const struct conn *c = &library->conn;
	struct buf rows = { 0 };
	struct bin start = response;

	if (packets_decode(&c->expected, response, &rows) != PACKETS_COMPLETE) {
		assert(rows.len == 0);
		buf_fini(&rows);
		return;
	}
	peer_poll(library, response, SIZE_MAX, SIZE_MAX);
	assert(c->outcome.code == ERR_NONE && !c->bypassed);
	assert(c->rows.len == rows.len);
	assert(memcmp(c->rows.data, rows.data, rows.len) == 0);
	for (size_t cut = 1; cut < response.len; cut *= 2) {
		start.len = response.len - cut;
		assert(packets_decode(&c->expected, start, &rows) ==
		       PACKETS_INCOMPLETE);
	}
	buf_fini(&rows);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	static struct peer mysql, mariadb;

	if (mysql.conn.m == NULL) {
		peer_open(&mysql, false, false);
		peer_open(&mariadb, true, false);
	}
	compare(&mysql, (struct bin){ data, n });
	compare(&mariadb, (struct bin){ data, n });
	return 0;
}
