/* SPDX-License-Identifier: Apache-2.0 */
/* What a tenure says about a promoted server and its predecessor. */
#include "config.h"

#include "analysis/witness.h"

#include "base/mem.h"
#include "tap.h"
#include "unit/control_do.h"

static void
begin(const char *uid, struct key failed, const char *replicas)
{
	DO(begin_recovery, .at = AT(0), .uid = uid, .failed = failed,
	    .kind = "MasterRecovery", .code = "DeadMaster", .forced = true,
	    .cluster = uid, .alias = uid, .replicas = replicas, .node = "orc1",
	    .token = "t1", .period = DUR_S(60));
}

static void
promote(const char *uid, const char *successor)
{
	DO(amend_recovery, .at = AT(1), .uid = uid, .token = "t1",
	    .successor = successor);
}

/* Replaced at 0 s, and seen at 1000 s. */
static void
test_dubious(void)
{
	const struct control_cluster_tenure *r;
	struct instance in;
	struct member m = { .in = &in, .health.last_seen = AT(1000) };

	reset();
	begin("u1", DB(1), "db2:3306");
	promote("u1", "db2:3306");
	r = record_promotion(now_state, DB(2));
	instance_init(&in);
	in.version = "8.0.36";
	m.health.uptime = 1500;
	ok(tenure_can_verify(r, &m), "it has not restarted since");
	m.health.uptime = 500;
	ok(!tenure_can_verify(r, &m), "it has, and nothing tells who wrote");
	in.supports_oracle_gtid = true;
	ok(tenure_can_verify(r, &m), "GTID does");
	in.supports_oracle_gtid = false;
	in.version = "10.11.6-MariaDB";
	ok(tenure_can_verify(r, &m), "and the state of MariaDB's log");
}

/* db1 handed over to db2, which is missed; db1 is to follow it. */
static const struct {
	const char *what, *hint;
	enum err_code error;
	int64_t io, s;
	bool away, want;
} heirs[] = {
	{ "it was not started yet", "graceful-master-takeover", ERR_TIMEOUT,
	    THREAD_STOPPED, 9, false, true },
	{ "it tries, and cannot", "graceful-master-takeover", ERR_TIMEOUT,
	    THREAD_OTHER, 9, false, false },
	{ "it hears db2", "graceful-master-takeover", ERR_TIMEOUT,
	    THREAD_RUNNING, 9, false, false },
	{ "nothing listens there", "graceful-master-takeover", ERR_UNREACHABLE,
	    THREAD_STOPPED, 9, false, false },
	{ "it cannot be asked either", "graceful-master-takeover", ERR_TIMEOUT,
	    THREAD_STOPPED, 9, true, false },
	{ "that was a failover", "", ERR_TIMEOUT, THREAD_STOPPED, 9, false,
	    false },
	{ "a minute later it is meant", "graceful-master-takeover", ERR_TIMEOUT,
	    THREAD_STOPPED, 62, false, false },
};

static void
test_untried(void)
{
	static const uint32_t replica[] = { 0 };
	struct instance in[2];
	struct member m[2] = { { .in = &in[0] }, { .in = &in[1] } };

	for (size_t i = 0; i < MEM_COUNT(heirs); i++) {
		reset();
		DO(begin_recovery, .at = AT(0), .uid = "u1", .failed = DB(1),
		    .kind = "MasterRecovery", .code = "DeadMaster",
		    .forced = true, .cluster = "c", .hint = heirs[i].hint,
		    .node = "orc1", .token = "t1");
		promote("u1", "db2:3306");
		DO(end_recovery, .at = AT(2), .uid = "u1", .token = "t1",
		    .successful = false);
		instance_init(&in[0]);
		instance_init(&in[1]);
		in[0].key = DB(1);
		in[0].io_state = heirs[i].io;
		in[1].key = DB(2);
		m[0].health.failures = heirs[i].away;
		m[1].health.error_code = heirs[i].error;
		ok(witness_untried(now_state, &m[1], m, replica, 1,
		    AT(heirs[i].s)) == (heirs[i].want ? &m[0] : NULL), "%s",
		    heirs[i].what);
	}
}

/* What is known of it is from before it took the place, or it was seen since. */
static void
test_unseen(void)
{
	struct instance in;
	struct member m = { .in = &in };

	reset();
	DO(begin_recovery, .at = AT(0), .uid = "u1", .failed = DB(1),
	    .kind = "MasterRecovery", .code = "DeadMaster", .cluster = "c",
	    .node = "orc1", .token = "t1");
	instance_init(&in);
	in.key = DB(2);
	m.health.last_seen = AT(1);
	m.health.failures = 1;
	ok(!record_promoted_unseen(now_state, &m), "it took nobody's place yet");
	promote("u1", "db2:3306");
	DO(end_recovery, .at = AT(5), .uid = "u1", .token = "t1",
	    .successful = false);
	ok(record_promoted_unseen(now_state, &m), "missed since it took the place");
	begin("u2", DB(2), "db3:3306");
	promote("u2", "db3:3306");
	DO(end_recovery, .at = AT(5), .uid = "u2", .token = "t1",
	    .successful = false);
	ok(record_promoted_unseen(now_state, &m), "and who took it next was lost, too");
	begin("u3", DB(2), "db4:3306");
	promote("u3", "db4:3306");
	DO(end_recovery, .at = AT(5), .uid = "u3", .token = "t1",
	    .successful = true);
	ok(record_promoted_unseen(now_state, &m),
	    "its facts stay stale after a later promotion");
	reset();
	begin("u1", DB(1), "db2:3306");
	promote("u1", "db2:3306");
	DO(end_recovery, .at = AT(5), .uid = "u1", .token = "t1",
	    .successful = false);
	DO(update_cluster, .at = AT(6), .cluster = record_of(now_state, DB(2))->id,
	    .revision = record_of(now_state, DB(2))->revision,
	    .progress = PROGRESS_STABLE);
	m.health.last_seen = AT(6);
	ok(!record_promoted_unseen(now_state, &m), "seen since, and missed again");
	m.health = (struct health){ .last_seen = AT(1) };
	ok(!record_promoted_unseen(now_state, &m), "it is not missed");
}

int
main(void)
{
	buf_init(&result);
	test_dubious();
	test_untried();
	test_unseen();
	control_unref(now_state);
	buf_fini(&result);
	return tap_done();
}
