/* SPDX-License-Identifier: Apache-2.0 */
/* The commands of cluster records. record_sequences.c combines them. */
#include "config.h"

#include "control/owner.h"
#include "tap.h"
#include "unit/record_do.h"

#define RECORD record_by_id(now_state, 1)
#define PROMOTE(n, ...) DO(promote, .at = AT(0), .primary = DB(n), __VA_ARGS__)
#define UPDATE(...)                                   \
	DO(update_cluster, .at = AT(0), .cluster = 1, \
	    .revision = RECORD->revision, __VA_ARGS__)

static void
test_membership(void)
{
	reset_to_cluster();
	is_str(roles(), "primary replica replica", "a new cluster");
	DO(create_cluster, .at = AT(0), .primary = DB(3));
	ok(res_id() == 1, "a member gets no second record");
	DO(create_cluster, .at = AT(0), .primary = DB(3), .split = true);
	is_str(roles(), "primary replica primary", "a member is split off");
	DO(join_cluster, .at = AT(0), .cluster = 2, .members = { servers, 1 });
	is_str(roles(), "replica replica primary",
	    "a primary joins another cluster");
	ok(RECORD == NULL && record_of(now_state, DB(2))->id == 2,
	    "its members follow, and its record is retired");
	for (size_t i = 0; i < SERVERS; i++)
		DO(leave_cluster, .at = AT(0), .key = servers[i]);
	ok(control_count(now_state, CONTROL_cluster_record) == 0 &&
		control_count(now_state, CONTROL_cluster_tenure) == 0,
	    "the record goes with the last member");
	DO(create_cluster, .at = AT(0), .primary = DB(1));
	ok(res_id() == 3, "cluster ids are not reused");
}

static void
test_phases(void)
{
	reset_to_cluster();
	is_int(PROMOTE(2, .epoch = 1, .cause = CAUSE_FAILOVER), ERR_BUSY,
	    "a failover needs a running recovery");
	begin_failover(DB(1), "");
	is_str(phase_of(DB(1)), "preparing", "a recovery begins");
	is_int(begin_failover(DB(3), ""), ERR_EXISTS,
	    "it blocks the recovery of any other member");
	is_int(PROMOTE(2, .epoch = 1, .cause = CAUSE_OPERATOR), ERR_EXISTS,
	    "it blocks an operator's choice");
	end_failover(false);
	is_str(phase_of(DB(1)), "blocked", "it fails without a promotion");
	begin_failover(DB(1), "");
	is_int(PROMOTE(2, .epoch = 0, .cause = CAUSE_FAILOVER), ERR_BUSY,
	    "a stale epoch is refused");
	PROMOTE(2, .epoch = 1, .cause = CAUSE_FAILOVER, .fence = true);
	is_str(phase_of(DB(1)), "promoting", "the next recovery promotes");
	name_successor(DB(2), "db3:3306");
	ok(RECORD->epoch == 2, "naming the successor starts no second epoch");
	UPDATE(.progress = PROGRESS_CONVERGING);
	end_failover(true);
	is_str(roles(), "former-primary primary lost", "the recovery ends");
	is_str(phase_of(DB(1)), "converging", "members are still to follow");
	is_int(DO(abort_promotion, .at = AT(0), .primary = DB(2), .epoch = 2),
	    ERR_BUSY, "a promotion is final once the primary was writable");
	UPDATE(.progress = PROGRESS_STABLE);
	is_int(UPDATE(.progress = PROGRESS_CONVERGING), ERR_INVALID,
	    "a finished promotion is never resumed");
	is_int(DO(update_cluster, .at = AT(0), .cluster = 1, .revision = 1),
	    ERR_BUSY, "a stale revision is refused");
}

static void
test_conflict(void)
{
	reset_to_cluster();
	UPDATE(.writers = "db2:3306,db3:3306", .conflict = true);
	is_str(phase_of(DB(1)), "conflict", "three writable roots");
	PROMOTE(2, .epoch = 1, .cause = CAUSE_OPERATOR, .fence = true,
	    .established = true);
	is_str(roles(), "former-primary primary former-primary",
	    "an operator's choice demotes the other writers");
	is_str(phase_of(DB(1)), "stable", "the conflict is resolved");
}

static void
test_release(void)
{
	reset_to_cluster();
	fail_over("");
	DO(begin_downtime, .at = AT(1), .key = DB(1), .owner = "ann",
	    .reason = "disk");
	DO(end_downtime, .at = AT(2), .key = DB(1));
	is_str(roles(), "former-primary primary replica",
	    "an operator's own downtime releases nothing");
	downtime_as_lost(DB(1));
	DO(expire, .at = AT(200000), .history = DUR_S(1));
	ok(control_count(now_state, CONTROL_recovery) == 0 &&
		control_downtime(now_state, DB(1)) == NULL,
	    "history and downtime expire");
	is_str(roles(), "former-primary primary replica",
	    "the roles outlast them");
	downtime_as_lost(DB(1));
	DO(end_downtime, .at = AT(2), .key = DB(1));
	is_str(roles(), "released primary replica",
	    "at level 2, ending a lost-in-recovery downtime releases the server");

	reset_to_cluster();
	DO(raise_level, .at = AT(0), .level = FEATURE_4_1);
	fail_over("db3:3306");
	downtime_as_lost(DB(1));
	downtime_as_lost(DB(3));
	DO(end_downtime, .at = AT(2), .key = DB(1));
	DO(end_downtime, .at = AT(2), .key = DB(3));
	is_str(roles(), "former-primary primary released",
	    "from level 3 on, it releases only a lost replica");
}

static void
test_pause(void)
{
	reset_to_cluster();
	is_int(DO(pause_cluster, .at = AT(0), .key = DB(2), .owner = "ann",
		   .duration = DUR_S(9)),
	    ERR_INVALID, "a pause needs a reason");
	DO(pause_cluster, .at = AT(0), .key = DB(2), .owner = "ann",
	    .reason = "restore", .duration = DUR_S(9));
	ok(record_is_paused(RECORD, AT(8)) && !record_is_paused(RECORD, AT(9)),
	    "a pause lasts for its duration");
	DO(resume_cluster, .at = AT(1), .key = DB(3));
	ok(res_id() == 1 && !record_is_paused(RECORD, AT(1)),
	    "resuming ends it");
	is_int(DO(resume_cluster, .at = AT(1), .key = DB(4)), ERR_NOT_FOUND,
	    "an unknown server is refused");
}

static void
test_former_leader(void)
{
	char former[OWNER_MAX], current[OWNER_MAX];

	reset_to_cluster();
	owner_name(former, "aa", 1);
	DO(lead, .at = AT(0), .owner = owner_name(current, "bb", 2));
	is_int(PROMOTE(2, .epoch = 1, .cause = CAUSE_ADOPTION, .owner = former),
	    ERR_DENIED, "a former leader cannot promote");
	is_int(UPDATE(.owner = former), ERR_DENIED,
	    "a former leader cannot update");
	is_int(UPDATE(.owner = current), ERR_NONE, "the current leader can");
}

int
main(void)
{
	test_membership();
	test_phases();
	test_conflict();
	test_release();
	test_pause();
	test_former_leader();
	control_unref(now_state);
	buf_fini(&result);
	return tap_done();
}
