/* SPDX-License-Identifier: Apache-2.0 */
/* stall_next(): one row for each fact that changes the action. */
#include "config.h"

#include "analysis/stall.h"
#include "base/mem.h"
#include "tap.h"
#include "unit/control_do.h"

enum fact {
	WANTED = 1 << 0,
	COMMITS_HANG = 1 << 1,
	PROBE_FAILED = 1 << 2,
	UNAVAILABLE = 1 << 3,
	RECOVERING = 1 << 4,
	REPLACED = 1 << 5,
	READ_ONLY = 1 << 6,
};

static const struct row {
	const char *what;
	enum stall_state state;
	unsigned facts;
	enum stall_action want;
} rows[] = {
	{ "the failover is due", STALL_PENDING, WANTED | COMMITS_HANG,
	    STALL_ISOLATE },
	{ "the failover is forbidden", STALL_PENDING, COMMITS_HANG,
	    STALL_WAIT },
	{ "the probe has failed", STALL_PENDING, PROBE_FAILED, STALL_WAIT },
	{ "the server is unavailable", STALL_PENDING, UNAVAILABLE, STALL_WAIT },
	{ "the stall is over", STALL_PENDING, 0, STALL_RESTORE },
	{ "the failover is due", STALL_ISOLATED, WANTED, STALL_SWEEP },
	{ "commits still hang", STALL_ISOLATED, COMMITS_HANG, STALL_SWEEP },
	{ "the failover runs", STALL_ISOLATED, RECOVERING, STALL_SWEEP },
	{ "replaced, but not fenced", STALL_ISOLATED, REPLACED, STALL_SWEEP },
	{ "replaced and fenced", STALL_ISOLATED, REPLACED | READ_ONLY,
	    STALL_REVOKE },
	{ "no failover has followed", STALL_ISOLATED, 0, STALL_REVOKE },
};

static void
check(const struct row *row)
{
	struct instance in = { .key = DB(1),
		.read_only = (row->facts & READ_ONLY) != 0 };
	struct member m = { .in = &in };

	m.health.commits_hang = (row->facts & COMMITS_HANG) != 0;
	m.health.failures = (row->facts & PROBE_FAILED) != 0;
	if (row->facts & UNAVAILABLE)
		m.health.unavailable_since = AT(1);
	reset();
	DO(create_cluster, .at = AT(0), .primary = DB(1), .name = "db1:3306",
	    .members = { .at = &DB(2), .n = 1 });
	DO(put_tag, .at = AT(1), .key = DB(1), .name = STALL_TAG,
	    .value = stall_state_name(row->state));
	if (row->facts & RECOVERING)
		DO(begin_recovery, .at = AT(2), .uid = "uid",
		    .kind = "MasterRecovery", .failed = DB(1),
		    .cluster = "db1:3306", .token = "me");
	if (row->facts & REPLACED)
		DO(promote, .at = AT(2), .primary = DB(2), .epoch = 1,
		    .cause = CAUSE_OPERATOR, .fence = true);
	is_int(stall_next(now_state, &m, (row->facts & WANTED) != 0), row->want,
	    "%s: %s", stall_state_name(row->state), row->what);
}

int
main(void)
{
	for (size_t i = 0; i < MEM_COUNT(rows); i++)
		check(&rows[i]);
	ok(stall_disconnects(STALL_ISOLATE, false, ""),
	    "isolation ends an idle client");
	ok(!stall_disconnects(STALL_SWEEP, false, ""), "a sweep does not");
	ok(!stall_disconnects(STALL_ISOLATE, true, "init"),
	    "the topology account stays connected");
	ok(stall_disconnects(STALL_ISOLATE, true, "Commit"),
	    "unless it writes");
	return tap_done();
}
