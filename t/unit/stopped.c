/* SPDX-License-Identifier: Apache-2.0 */
/* plan/stopped: what becomes of a replica that an operation left stopped. */
#include "config.h"

#include "plan/exec/stopped.h"

#include "base/mem.h"
#include "tap.h"
#include "unit/control_do.h"

/* db1 followed db2 or db3, and was left at 10 s. */
#define SINCE "2026-11-23T01:02:13Z"
#define VALUE SINCE ",db2:3306,db3:3306,read-only"

enum sight { SEEN, DOWN, UNKNOWN };

static const struct {
	const char *what;
	enum sight is, source;
	int64_t seen_s;
	int io, sql;
	const char *error;
	bool writable;
	uint32_t follows; /* port */
	const char *value;
	int64_t s;
	enum stopped want;
} cases[] = {
	{ "it stands still", SEEN, SEEN, 20, 0, 0, "", false, 3306, VALUE, 21,
	    STOPPED_START },
	{ "it applies nothing", SEEN, SEEN, 20, 1, 0, "", false, 3306, VALUE,
	    21, STOPPED_START },
	{ "it replicates", SEEN, SEEN, 20, 1, 1, "", false, 3306, VALUE, 21,
	    STOPPED_OVER },
	{ "it is still away", DOWN, SEEN, 20, 0, 0, "", false, 3306, VALUE, 21,
	    STOPPED_AWAY },
	{ "nothing is known of it yet", UNKNOWN, SEEN, 20, 0, 0, "", false, 3306,
	    VALUE, 21, STOPPED_AWAY },
	{ "it was not looked at since", SEEN, SEEN, 9, 0, 0, "", false, 3306,
	    VALUE, 21, STOPPED_AWAY },
	{ "its source is away", SEEN, DOWN, 20, 0, 0, "", false, 3306, VALUE, 21,
	    STOPPED_AWAY },
	{ "it has an error", SEEN, SEEN, 20, 0, 0, "duplicate key", false, 3306,
	    VALUE, 21, STOPPED_OVER },
	{ "it was made writable", SEEN, SEEN, 20, 0, 0, "", true, 3306, VALUE,
	    21, STOPPED_OVER },
	{ "it always was", SEEN, SEEN, 20, 0, 0, "", true, 3306,
	    SINCE ",db2:3306", 21, STOPPED_START },
	{ "it was given another source", SEEN, SEEN, 20, 0, 0, "", false, 3307,
	    VALUE, 21, STOPPED_OVER },
	{ "that is long ago", SEEN, SEEN, 99999, 0, 0, "", false, 3306, VALUE,
	    100000, STOPPED_OVER },
	{ "somebody's own tag", SEEN, SEEN, 20, 0, 0, "", false, 3306, "yes", 21,
	    STOPPED_OVER },
};

static enum stopped
state(size_t i)
{
	const struct control_tag t = { .key = DB(1), .name = STOPPED_TAG,
		.value = cases[i].value };
	struct instance in, above;
	struct member m = { .in = &in }, source = { .in = &above };

	instance_init(&in);
	instance_init(&above);
	in.source_key = (struct key){ "db2", cases[i].follows };
	in.io_state = cases[i].io;
	in.sql_state = cases[i].sql;
	in.last_sql_error = cases[i].error;
	in.read_only = !cases[i].writable;
	m.health.last_seen = AT(cases[i].seen_s);
	m.health.failures = cases[i].is == DOWN;
	source.health.failures = cases[i].source == DOWN;
	return stopped_state(now_state, &t, cases[i].is == UNKNOWN ? NULL : &m,
	    &source, AT(cases[i].s));
}

int
main(void)
{
	reset();
	for (size_t i = 0; i < MEM_COUNT(cases); i++)
		is_int(state(i), cases[i].want, "%s", cases[i].what);
	DO(begin_maintenance, .at = AT(20), .key = DB(1), .owner = "ann",
	    .reason = "disk", .duration = DUR_S(60));
	is_int(state(0), STOPPED_AWAY, "somebody works on it");
	reset();
	DO(begin_downtime, .at = AT(20), .key = DB(1), .owner = "ann",
	    .reason = "disk", .duration = DUR_S(60));
	is_int(state(0), STOPPED_AWAY, "or does not want it to be touched");
	control_unref(now_state);
	buf_fini(&result);
	return tap_done();
}
