/* SPDX-License-Identifier: Apache-2.0 */
/* The size of a replica's backlog, the speed of its applier, and their trend.
 */
#include "config.h"

#include <stdio.h>

#include "tap.h"
#include "topology/backlog.h"

#define UUID "00000000-0000-0000-0000-000000000001"

struct replica {
	struct instance in;
	struct backlog_meter meter;
	char received[64], executed[64];
	wall_t now;
};

/* A probe one second after the previous one. Each transaction has 500 bytes. */
static struct backlog_trend
probe(struct replica *r, int received, int executed)
{
	snprintf(r->received, sizeof r->received, UUID ":1-%d", received);
	snprintf(r->executed, sizeof r->executed, UUID ":1-%d", executed);
	instance_init(&r->in);
	r->in.version = "8.4.2";
	r->in.using_oracle_gtid = r->in.sql_running = true;
	r->in.retrieved_gtid_set = r->received;
	r->in.executed_gtid_set = r->executed;
	r->in.read_coord =
	    (struct coord){ .file = "binlog.000001", .pos = received * 500L };
	r->in.exec_coord =
	    (struct coord){ .file = "binlog.000001", .pos = executed * 500L };
	r->now = wall_add(r->now, DUR_S(1));
	backlog_measure(&r->meter, &r->in, r->now);
	return r->meter.trend;
}

static void
test_speed(void)
{
	struct replica r = { 0 };
	struct backlog_trend trend = probe(&r, 5000, 1000);

	is_int((int64_t)backlog_count(&r.in), 4000,
	    "the backlog is counted by GTIDs");
	is_int(backlog_transaction_bytes(&r.in), 500,
	    "with the size of a transaction");
	is_int(trend.per_transaction.us, 0, "one probe shows no speed");
	trend = probe(&r, 5000, 2000);
	is_int(backlog_time(trend, trend.transactions).us / DUR_S(1).us, 3,
	    "3,000 transactions take 3 s at 1,000 a second");
	trend = probe(&r, 5000, 5000);
	is_int((int64_t)trend.transactions, 0,
	    "a replica that has caught up has no trend");
}

static void
test_growth(void)
{
	struct replica r = { 0 };
	struct backlog_trend trend = { 0 };

	for (int second = 1; second <= 21; second++)
		trend = probe(&r, 2000 * second, 1000 * second);
	is_int(
	    trend.growing_for.us, DUR_S(20).us, "a growing backlog is timed");
	for (int second = 22; second <= 26; second++)
		trend = probe(&r, 42000, 1000 * second);
	is_int(trend.growing_for.us, 0, "until it shrinks");
}

static void
test_stall(void)
{
	struct replica r = { 0 };
	struct backlog_trend trend = { 0 };

	probe(&r, 5000, 1000);
	for (int second = 0; second < 10; second++)
		trend = probe(&r, 5000, 2000);
	ok(trend.stalled && trend.per_transaction.us == 0,
	    "a stalled applier has no speed");
	probe(&r, 5000, 2001);
	trend = probe(&r, 5000, 3001);
	is_int(trend.per_transaction.us / 100, 10,
	    "and the stall does not count afterwards");
}

int
main(void)
{
	test_speed();
	test_growth();
	test_stall();
	return tap_done();
}
