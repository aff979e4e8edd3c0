/* SPDX-License-Identifier: Apache-2.0 */
/* import_records: from the state of feature level 1 to cluster records. */
#include "config.h"

#include "control/control_table.h"

#include "tap.h"
#include "unit/record_do.h"

/* The roles after a provisional import, which can be repeated. */
static const char *
imported_at(int seconds)
{
	return DO(import_records, .at = AT(seconds), .provisional = true) ==
		       ERR_NONE
		   ? roles()
		   : err.text;
}

static void
tag_former_primary(const char *value)
{
	DO(put_tag, .at = AT(9), .key = DB(1), .name = CONTROL_OLD_PRIMARY,
	    .value = value);
}

static void
test_failover(void)
{
	reset();
	fail_over("db3:3306");
	downtime_as_lost(DB(3));
	tag_former_primary("diverged: 0-1-7");
	is_str(imported_at(10), "former-primary primary lost", "a failover");
	is_str(
	    phase_of(DB(2)), "stable", "a successful recovery is not resumed");
	is_str(
	    record_of(now_state, DB(2))->name, "db2:3306", "the cluster name");
	ok(record_member(now_state, DB(1))->marked, "the downtime is noted");
	is_str(divergence_name(record_member(now_state, DB(1))->divergence),
	    "diverged", "the tag gives the divergence");
	ok(record_is_imported_former(
	       now_state, record_member(now_state, DB(1))),
	    "it is not discovered again, because it may have been forgotten");
	DO(end_downtime, .at = AT(99), .key = DB(1));
	DO(end_downtime, .at = AT(99), .key = DB(3));
	is_str(imported_at(100), "replica primary replica",
	    "rejoined or released servers are not fenced");
}

static void
test_co_primary_alias(void)
{
	struct instance in[] = {
		{ .key = DB(1),
		    .cluster_name = "db1:3306",
		    .is_co_primary = true },
		{ .key = DB(2),
		    .cluster_name = "db1:3306",
		    .is_co_primary = true },
	};
	struct member members[] = { { .in = &in[0] }, { .in = &in[1] } };
	struct arena a;

	reset();
	arena_init(&a);
	DO(set_alias_override, .at = AT(1), .cluster = "db2:3306",
	    .alias = "shop");
	is_str(record_imported_name(now_state, members, members, 2, &a),
	    "db2:3306",
	    "a record of co-primaries begins with the name that has the alias");
	arena_fini(&a);
}

static void
test_replaced_downtime(void)
{
	reset();
	fail_over("");
	DO(begin_downtime, .at = AT(30), .key = DB(1), .owner = "ann",
	    .reason = "disk");
	is_str(imported_at(100), "former-primary primary replica",
	    "the downtime was replaced before a rejoin was possible");
	DO(begin_downtime, .at = AT(90), .key = DB(1), .owner = "ann",
	    .reason = "disk");
	is_str(imported_at(100), "replica primary replica",
	    "a later downtime proves nothing");
	tag_former_primary("rejoinable");
	is_str(imported_at(100), "former-primary primary replica",
	    "the tag shows that the server never rejoined");
}

static void
test_unfinished(void)
{
	reset();
	begin_failover(DB(1), "db2:3306,db3:3306");
	is_str(imported_at(1), "primary replica replica", "a running recovery");
	is_str(phase_of(DB(1)), "preparing", "its phase");
	is_int(DO(import_records, .at = AT(1), .owner = "t"), ERR_BUSY,
	    "a leader does not raise the level during a failover");
	name_successor(DB(2), "");
	is_str(imported_at(1), "former-primary primary replica",
	    "a running recovery with a successor");
	end_failover(false);
	is_str(imported_at(3599), "former-primary primary replica",
	    "an interrupted promotion");
	is_str(phase_of(DB(1)), "promoting", "a recent one is resumed");
	imported_at(3600);
	is_str(phase_of(DB(1)), "stable", "an old one is not");
}

static void
test_second_failover(void)
{
	reset();
	fail_over("");
	begin_failover(DB(2), "db3:3306");
	name_successor(DB(3), "");
	downtime_as_lost(DB(2));
	end_failover(true);
	is_str(imported_at(9), "former-primary former-primary primary",
	    "two failovers in a row");
	ok(record_of(now_state, DB(1))->epoch == 3, "each started an epoch");

	reset();
	fail_over("");
	begin_failover(DB(3), "db2:3306");
	name_successor(DB(2), "");
	downtime_as_lost(DB(3));
	end_failover(true);
	is_str(imported_at(9), "former-primary primary former-primary",
	    "a manual switchover to db3 between two failovers");
	ok(control_count(now_state, CONTROL_cluster_record) == 1,
	    "it is one cluster");

	reset();
	fail_over("");
	begin_failover(DB(3), "db4:3306");
	name_successor(DB(4), "");
	end_failover(true);
	is_str(imported_at(9), "former-primary primary replica",
	    "the failover of a detached replica leaves db2 the primary");
}

static void
test_intermediate(void)
{
	reset();
	DO(begin_recovery, .at = AT(0), .uid = "1",
	    .kind = "IntermediateMasterRecovery", .failed = DB(4),
	    .cluster = "db1:3306", .token = "t");
	name_successor(DB(2), "db3:3306");
	downtime_as_lost(DB(3));
	end_failover(true);
	is_str(imported_at(9), "primary - lost",
	    "the successor of an intermediate source is no primary");
}

static void
test_purged(void)
{
	reset();
	fail_over("");
	DO(expire, .at = AT(9000), .history = DUR_S(1));
	is_str(imported_at(9000), "- - -", "a downtime alone names no primary");
}

static size_t
records_in_snapshot(void)
{
	struct buf b = { 0 };
	struct control *copy;
	size_t n;

	control_pack(&b, now_state);
	copy = control_unpack((struct bin){ (uint8_t *)b.data, b.len }, NULL);
	n = control_count(copy, CONTROL_cluster_record);
	control_unref(copy);
	buf_fini(&b);
	return n;
}

static void
test_level(void)
{
	struct control *before;

	reset();
	fail_over("");
	imported_at(1);
	is_int(feature_level(now_state), 1,
	    "a provisional import keeps the level");
	ok(records_in_snapshot() == 0,
	    "snapshots leave provisional records out");
	begin_failover(DB(2), "");
	is_int(begin_failover(DB(3), ""), ERR_NONE,
	    "provisional records do not decide a replicated command");

	reset();
	fail_over("");
	DO(import_records, .at = AT(2));
	is_int(feature_level(now_state), 2, "the import raises the level");
	ok(records_in_snapshot() == 1 && record_by_id(now_state, 1) != NULL,
	    "the record is replicated, with a permanent id");
	DO(release_member, .at = AT(3), .key = DB(1));
	before = control_ref(now_state);
	DO(import_records, .at = AT(4));
	imported_at(4);
	ok(now_state == before, "further imports change nothing");
	control_unref(before);
}

static void
test_raise(void)
{
	struct buf b = { 0 }, backup = { 0 };

	reset();
	fail_over("");
	control_pack(&backup, now_state);
	is_int(DO(raise_level, .at = AT(1), .level = 3), ERR_INVALID,
	    "level 3 needs the cluster records");
	DO(import_records, .at = AT(2));
	is_int(DO(raise_level, .at = AT(3), .level = FEATURE_SUPPORTED + 1),
	    ERR_UNSUPPORTED, "a level of a later release is refused");
	DO(raise_level, .at = AT(3), .level = 3);
	DO(raise_level, .at = AT(4), .level = 2);
	is_int(feature_level(now_state), 3, "the level only rises");
	is_int(DO(restore, .at = AT(6), .taken = AT(5),
		   .state = { (uint8_t *)backup.data, backup.len }),
	    ERR_NONE, "a backup of level 1 is restored");
	ok(feature_level(now_state) == 3 && records_in_snapshot() == 1,
	    "with records, and the level stays");

	pack_array(&b, 2);
	pack_uint(&b, 1);
	pack_array(&b, 2);
	pack_cstr(&b, "unknown_table");
	pack_array(&b, 0);
	ok(control_unpack((struct bin){ (uint8_t *)b.data, b.len }, NULL) ==
		NULL,
	    "rows of an unknown table are not skipped");
	buf_fini(&b);
	buf_fini(&backup);
}

/* Nodes of a released level must agree on its tables and commands. */
static void
test_released_levels(void)
{
	unsigned columns[FEATURE_SUPPORTED + 1] = { 0 };
	unsigned fields[FEATURE_SUPPORTED + 1] = { 0 };

	for (unsigned i = 0; i < CONTROL_TABLES; i++)
		columns[control_schema(i)->level] += control_schema(i)->n;
	for (unsigned i = 0; i < COMMANDS; i++)
		if (i != COMMAND_raise_level)
			fields[command_schema(i)->level] +=
			    command_schema(i)->n;
	is_int(columns[1], 118, "columns of level 1");
	is_int(columns[2], 50, "columns of level 2");
	is_int(fields[1], 185, "command fields of level 1");
	is_int(fields[2], 77, "command fields of level 2");
}

int
main(void)
{
	test_failover();
	test_co_primary_alias();
	test_replaced_downtime();
	test_unfinished();
	test_second_failover();
	test_intermediate();
	test_purged();
	test_level();
	test_raise();
	test_released_levels();
	control_unref(now_state);
	buf_fini(&result);
	return tap_done();
}
