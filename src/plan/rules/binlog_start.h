/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Where the binary logs of a MariaDB server begin. MariaDB has no gtid_purged,
 * so the first events of its oldest binary log are read.
 */
#ifndef ORC_PLAN_RULES_BINLOG_START_H
#define ORC_PLAN_RULES_BINLOG_START_H

#include "topology/instance.h"
#include "topology/position/gtid_mariadb.h"

/*
 * How many events to read for the header and the first GTID. The statement
 * after that GTID can contain a password, so a reader begins with the minimum,
 * and adds one event at a time while binlog_start_needs_more() is true.
 */
enum { BINLOG_START_EVENTS_MIN = 4, BINLOG_START_EVENTS_MAX = 6 };
#define BINLOG_START_LIMIT DUR_S(2)

/* Further domains are not checked. */
enum { BINLOG_START_DOMAINS = 8 };

/* For each domain, the first sequence number that the binary logs have. */
struct binlog_start {
	unsigned domains;
	uint32_t domain[BINLOG_START_DOMAINS];
	uint64_t sequence[BINLOG_START_DOMAINS];
	/* The server id of that GTID, or of the last purged one. */
	uint32_t server[BINLOG_START_DOMAINS];
};

/* The binary logs begin after the GTID, or with it if "logged"; or later. */
void binlog_start_advance(
    struct binlog_start *start, struct mariadb_gtid gtid, bool logged);
/* Takes each row of the query in order. "start" must begin zeroed. */
void binlog_start_add_event(
    struct binlog_start *start, const char *type, const char *info);
/* Whether to repeat a query for so many events that has returned "rows". */
bool binlog_start_needs_more(
    const struct binlog_start *start, size_t rows, unsigned events);
/* Called after the last row, with the server that was queried. */
void binlog_start_finish(struct binlog_start *start, const struct instance *in);
/* Whether a replica at that GTID position needs purged transactions. */
bool
binlog_start_is_after(const struct binlog_start *start, const char *position);
/*
 * Whether the binary logs begin before the GTID, with another server's. Earlier
 * GTIDs of its own server prove nothing: the import of a dump creates them.
 */
bool binlog_start_precedes(
    const struct binlog_start *start, struct mariadb_gtid gtid);

#endif
