/* SPDX-License-Identifier: Apache-2.0 */
/* alone_judge(): one row per answer, and what parts it from the next. */
#include "config.h"

#include "analysis/alone.h"

#include "tap.h"

#define LOST_AT 1000 /* s: this node was last among others */

struct seen {
	bool replica, read_only, co_primary, grouped;
	int seen;	/* s: last time that it answered */
	int failures;
	bool hangs;	/* asked, no answer yet */
};

static const struct {
	const char *what;
	struct seen s[3];
	enum alone want;
} row[] = {
	{ "a replica went away with the others",
	    { { .seen = 1002 }, { .replica = true, .seen = 1002 },
		{ .replica = true, .seen = 999, .failures = 1 } },
	    ALONE_FENCE },
	{ "one that hangs is away, too",
	    { { .seen = 1002 }, { .replica = true, .seen = 999, .hangs = true } },
	    ALONE_FENCE },
	{ "all are here: only the daemons lost each other",
	    { { .seen = 1002 }, { .replica = true, .seen = 1002 },
		{ .replica = true, .seen = 1001 } },
	    ALONE_WHOLE },
	{ "one that was dead long before is nobody's candidate",
	    { { .seen = 1002 }, { .replica = true, .seen = 900, .failures = 9 } },
	    ALONE_WHOLE },
	{ "without replicas nobody can replace it",
	    { { .seen = 1002 } }, ALONE_WHOLE },
	{ "read-only as it is",
	    { { .seen = 1002, .read_only = true },
		{ .replica = true, .seen = 999, .failures = 1 } },
	    ALONE_READ_ONLY },
	{ "not looked at since",
	    { { .seen = 998 }, { .replica = true, .seen = 999, .failures = 1 } },
	    ALONE_UNREACHED },
	{ "out of reach itself",
	    { { .seen = 1001, .failures = 1 },
		{ .replica = true, .seen = 999, .failures = 1 } },
	    ALONE_UNREACHED },
	{ "a replica is none of our business",
	    { { .replica = true, .seen = 1002 },
		{ .replica = true, .seen = 999, .failures = 1 } },
	    ALONE_NO_PRIMARY },
	{ "a writable co-primary is",
	    { { .replica = true, .co_primary = true, .seen = 1002 },
		{ .replica = true, .seen = 999, .failures = 1 } },
	    ALONE_FENCE },
	{ "group replication fences by itself",
	    { { .grouped = true, .seen = 1002 },
		{ .replica = true, .seen = 999, .failures = 1 } },
	    ALONE_NO_PRIMARY },
};

static enum alone
judge(const struct seen *s)
{
	struct instance in[3];
	struct member m[3];
	const struct member *lost;

	for (size_t i = 0; i < 3; i++) {
		instance_init(&in[i]);
		in[i].key = (struct key){ "db", 3306 + (uint32_t)i };
		in[i].read_only = s[i].read_only;
		in[i].is_co_primary = s[i].co_primary;
		if (s[i].replica) {
			in[i].source_key = (struct key){ "db", 3300 };
			in[i].read_coord.file = "bin.1";
		}
		if (s[i].grouped) {
			in[i].group_name = "g";
			in[i].group_member_role = "PRIMARY";
			in[i].group_member_state = "ONLINE";
		}
		m[i] = (struct member){ .in = &in[i], .health = {
			.last_seen = { s[i].seen * INT64_C(1000000) },
			.last_checked = { 1 }, .error = "",
			.last_attempted = { s[i].hangs ? 2 : 1 },
			.failures = (uint32_t)s[i].failures } };
	}
	return alone_judge(m, 3, 0, (wall_t){ LOST_AT * INT64_C(1000000) },
	    &lost);
}

int
main(void)
{
	for (size_t i = 0; i < sizeof row / sizeof row[0]; i++)
		is_int(judge(row[i].s), row[i].want, "%s", row[i].what);
	return tap_done();
}
