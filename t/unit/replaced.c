/* SPDX-License-Identifier: Apache-2.0 */
/* topology/replaced: may clients write to a primary that was replaced? */
#include "config.h"

#include "control/replaced.h"

#include "base/mem.h"
#include "tap.h"
#include "unit/control_do.h"

/* db1 handed over, or failed, at 1 s; that ended at 2 s, if at all. */
static const struct {
	const char *what;
	bool runs, down, read_only, replica;
	uint64_t uptime;
	int64_t s;
	enum replaced want;
} cases[] = {
	{ "others still move, and it stays read-only", true, false, true, false,
	    900, 2, REPLACED_QUIET },
	{ "it has restarted meanwhile, and takes writes", true, false, false,
	    false, 0, 2, REPLACED_LOOSE },
	{ "it is away, and may be back any moment", true, true, true, false,
	    900, 2, REPLACED_LOOSE },
	{ "it follows, and stays read-only", false, false, true, true, 900, 9,
	    REPLACED_QUIET },
	{ "it restarted as a replica, and takes writes", false, false, false,
	    true, 3, 9, REPLACED_LOOSE },
	{ "somebody made it writable long after its start", false, false, false,
	    true, 900, 9, REPLACED_QUIET },
	{ "it follows nobody: it is looked at in its downtime", false, false,
	    false, false, 3, 9, REPLACED_QUIET },
	{ "that is long ago", false, false, false, true, 3, 4000,
	    REPLACED_PAST },
};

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

static void
test_cases(void)
{
	struct instance in;
	struct member m = { .in = &in };

	for (size_t i = 0; i < MEM_COUNT(cases); i++) {
		reset();
		begin("u1", DB(1), "db2:3306");
		promote("u1", "db2:3306");
		if (!cases[i].runs)
			DO(end_recovery, .at = AT(2), .uid = "u1",
			    .token = "t1", .successful = true);
		instance_init(&in);
		in.read_only = cases[i].read_only;
		if (cases[i].replica) {
			in.source_key = DB(2);
			in.using_oracle_gtid = true;
		}
		m.health.failures = cases[i].down;
		m.health.uptime = cases[i].uptime;
		is_int(replaced_state(now_state,
			   control_recovery_uid(now_state, "u1"), &m,
			   AT(cases[i].s)), cases[i].want, "%s", cases[i].what);
	}
}

/* All take writes, and have just started. */
static enum replaced
of(const char *uid)
{
	struct instance in;
	struct member m = { .in = &in };

	instance_init(&in);
	in.source_key = DB(9);
	in.using_oracle_gtid = true;
	return replaced_state(now_state, control_recovery_uid(now_state, uid), &m,
	    AT(3));
}

static void
test_who(void)
{
	reset();
	begin("u1", DB(1), "db2:3306,db3:3306");
	is_int(of("u1"), REPLACED_PAST, "nobody took its place yet");
	promote("u1", "db2:3306");
	is_int(of("u1"), REPLACED_LOOSE, "somebody did");
	DO(end_recovery, .at = AT(2), .uid = "u1", .token = "t1",
	    .successful = true);
	is_int(of("u1"), REPLACED_LOOSE, "and it restarts later");
	begin("u2", DB(2), "db1:3306,db3:3306");
	is_int(of("u1"), REPLACED_PAST, "it may be promoted any moment");
	promote("u2", "db1:3306");
	is_int(of("u1"), REPLACED_PAST, "it is the primary again");
	is_int(of("u2"), REPLACED_LOOSE, "and the other one was replaced");
	is_int(replaced_state(now_state, control_recovery_uid(now_state, "u2"),
		   NULL, AT(3)), REPLACED_QUIET, "one that is not known");
}

/* Replaced at 0 s, and seen at 1000 s. */
static void
test_dubious(void)
{
	const struct control_recovery *r;
	struct instance in;
	struct member m = { .in = &in, .health.last_seen = AT(1000) };

	reset();
	begin("u1", DB(1), "db2:3306");
	r = control_recovery_uid(now_state, "u1");
	instance_init(&in);
	in.version = "8.0.36";
	m.health.uptime = 1500;
	ok(!replaced_is_dubious(r, &m), "it has not restarted since");
	m.health.uptime = 500;
	ok(replaced_is_dubious(r, &m), "it has, and nothing tells who wrote");
	in.supports_oracle_gtid = true;
	ok(!replaced_is_dubious(r, &m), "GTID does");
	in.supports_oracle_gtid = false;
	in.version = "10.11.6-MariaDB";
	ok(!replaced_is_dubious(r, &m), "and the state of MariaDB's log");
}

/* db2 took over and hung; db1 has its place again, and db2 wakes up. */
static void
test_vain(void)
{
	struct instance in;
	struct member m = { .in = &in, .health = { .uptime = 900 } };

	reset();
	begin("u1", DB(1), "db2:3306");
	promote("u1", "db2:3306");
	DO(end_recovery, .at = AT(2), .uid = "u1", .token = "t1");
	begin("u2", DB(2), "db1:3306");
	promote("u2", "db1:3306");
	DO(end_recovery, .at = AT(3), .uid = "u2", .token = "t1",
	    .successful = true);
	instance_init(&in);
	in.source_key = DB(1);
	in.using_oracle_gtid = true;
	is_int(replaced_state(now_state, control_recovery_uid(now_state, "u2"),
		   &m, AT(4)), REPLACED_LOOSE, "it was promoted in vain, and "
	    "still takes writes");
}

static bool
is_vain(struct key old, struct key heir)
{
	const struct control_recovery *r = replaced_in_vain(now_state, old);

	return r != NULL && replaced_by_heir(now_state, heir) == r;
}

/* db2 took the place of db1; who has it since? */
static void
test_place(void)
{
	reset();
	begin("u1", DB(1), "db2:3306");
	promote("u1", "db2:3306");
	ok(!is_vain(DB(1), DB(2)), "it is not over");
	DO(end_recovery, .at = AT(2), .uid = "u1", .token = "t1");
	ok(is_vain(DB(1), DB(2)), "the place is db2's, whatever became of it");
	ok(replaced_in_vain(now_state, DB(2)) == NULL &&
	    replaced_by_heir(now_state, DB(1)) == NULL, "not db1's");
	DO(begin_recovery, .at = AT(2), .uid = "u3", .failed = DB(4),
	    .kind = "IntermediateMasterRecovery", .cluster = "u1",
	    .code = "DeadIntermediateMaster", .node = "orc1", .token = "t1");
	promote("u3", "db1:3306");
	DO(end_recovery, .at = AT(2), .uid = "u3", .token = "t1",
	    .successful = true);
	ok(is_vain(DB(1), DB(2)), "also when db1 took the replicas of db4");
	begin("u2", DB(2), "");
	promote("u2", "db1:3306");
	DO(end_recovery, .at = AT(3), .uid = "u2", .token = "t1",
	    .successful = true);
	ok(replaced_in_vain(now_state, DB(1)) == NULL &&
	    replaced_by_heir(now_state, DB(2)) == NULL, "db1 has it again");
	ok(is_vain(DB(2), DB(1)), "and replaced db2");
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
		ok(replaced_untried(now_state, &m[1], m, replica, 1,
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
	ok(!replaced_unseen(now_state, &m), "it took nobody's place yet");
	promote("u1", "db2:3306");
	DO(end_recovery, .at = AT(5), .uid = "u1", .token = "t1",
	    .successful = false);
	ok(replaced_unseen(now_state, &m), "missed since it took the place");
	begin("u2", DB(2), "db3:3306");
	promote("u2", "db3:3306");
	DO(end_recovery, .at = AT(5), .uid = "u2", .token = "t1",
	    .successful = false);
	ok(replaced_unseen(now_state, &m), "and who took it next was lost, too");
	begin("u3", DB(2), "db4:3306");
	promote("u3", "db4:3306");
	DO(end_recovery, .at = AT(5), .uid = "u3", .token = "t1",
	    .successful = true);
	ok(!replaced_unseen(now_state, &m), "somebody has its place");
	reset();
	begin("u1", DB(1), "db2:3306");
	promote("u1", "db2:3306");
	DO(end_recovery, .at = AT(5), .uid = "u1", .token = "t1",
	    .successful = false);
	m.health.last_seen = AT(6);
	ok(!replaced_unseen(now_state, &m), "seen since, and missed again");
	m.health = (struct health){ .last_seen = AT(1) };
	ok(!replaced_unseen(now_state, &m), "it is not missed");
}

/* db3 replicates from db2, and that from db1. */
static void
test_feeds(void)
{
	static const struct key db[] = { DB(1), DB(2), DB(3) };
	struct instance in[3];
	struct member m[3];

	reset();
	for (int i = 0; i < 3; i++) {
		instance_init(&in[i]);
		in[i].key = db[i];
		in[i].source_key = i > 0 ? db[i - 1] : KEY_NONE;
		in[i].io_state = in[i].sql_state = i > 0 ? THREAD_RUNNING :
							   THREAD_NONE;
		in[i].replication_depth = (uint32_t)i;
		in[i].using_oracle_gtid = true;
		m[i] = (struct member){ .in = &in[i] };
	}
	ok(!replaced_feeds(now_state, m, 3, &m[2]), "nobody is lost");
	DO(begin_downtime, .at = AT(0), .key = DB(2), .owner = "orchestrator",
	    .reason = CONTROL_LOST_IN_RECOVERY, .duration = DUR_S(60));
	ok(!replaced_feeds(now_state, m, 3, &m[2]),
	    "db2 was, and replicates again");
	in[1].io_state = THREAD_STOPPED;
	ok(replaced_feeds(now_state, m, 3, &m[2]),
	    "it does not: db3 gets what db2 has, and nothing else");
	ok(!replaced_feeds(now_state, m, 3, &m[1]), "db2 itself gets nothing");
	in[1].io_state = THREAD_RUNNING;
	DO(begin_downtime, .at = AT(0), .key = DB(1), .owner = "orchestrator",
	    .reason = CONTROL_LOST_IN_RECOVERY, .duration = DUR_S(60));
	ok(replaced_feeds(now_state, m, 3, &m[2]), "db1 is lost, and all below it");
}

/* db1 was replaced; db3, which was away, replicates from it. */
static void
test_listens(void)
{
	struct instance in;
	struct member m = { .in = &in };

	reset();
	instance_init(&in);
	in.key = DB(3);
	in.source_key = DB(1);
	in.io_state = THREAD_OTHER;
	ok(!replaced_listens(now_state, DB(1), &m), "it acknowledges nothing");
	in.semi_sync_replica_enabled = true;
	ok(replaced_listens(now_state, DB(1), &m), "it would, once db1 is back");
	ok(!replaced_listens(now_state, DB(2), &m), "not to another one");
	begin("u1", DB(1), "db3:3306");
	ok(!replaced_listens(now_state, DB(1), &m), "a recovery sees to it");
	promote("u1", "db2:3306");
	DO(end_recovery, .at = AT(2), .uid = "u1", .token = "t1");
	ok(replaced_listens(now_state, DB(1), &m), "which is over");
	in.io_state = THREAD_STOPPED;
	ok(!replaced_listens(now_state, DB(1), &m), "it was turned away");
}

int
main(void)
{
	buf_init(&result);
	test_cases();
	test_who();
	test_dubious();
	test_vain();
	test_place();
	test_untried();
	test_unseen();
	test_feeds();
	test_listens();
	control_unref(now_state);
	buf_fini(&result);
	return tap_done();
}
