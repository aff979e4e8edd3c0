/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Imports what orchestrator 3 last read from each server, so that a server
 * that is down during the switch keeps its place in its cluster.
 */
#include "config.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"
#include "store/legacy_source.h"

/* Our column, and the old columns as instance_read_field() expects them. */
static const char *const fields[][2] = {
	{ "source", "master_host master_port" },
	{ "self_binlog", "binary_log_file binary_log_pos -" },
	{ "read_binlog", "master_log_file read_master_log_pos -" },
	{ "exec_binlog", "relay_master_log_file exec_master_log_pos -" },
	{ "instance_alias", "instance_alias" },
	{ "server_id", "server_id" },
	{ "server_uuid", "server_uuid" },
	{ "source_uuid", "master_uuid" },
	{ "version", "version" },
	{ "version_comment", "version_comment" },
	{ "read_only", "read_only" },
	{ "binlog_format", "binlog_format" },
	{ "binlog_row_image", "binlog_row_image" },
	{ "log_bin", "log_bin" },
	{ "log_replica_updates", "log_slave_updates" },
	{ "sql_running", "slave_sql_running" },
	{ "io_running", "slave_io_running" },
	{ "sql_state", "replication_sql_thread_state" },
	{ "io_state", "replication_io_thread_state" },
	{ "has_filters", "has_replication_filters" },
	{ "gtid_mode", "gtid_mode" },
	{ "supports_oracle_gtid", "supports_oracle_gtid" },
	{ "using_oracle_gtid", "oracle_gtid" },
	{ "using_mariadb_gtid", "mariadb_gtid" },
	{ "using_pseudo_gtid", "pseudo_gtid" },
	{ "last_sql_error", "last_sql_error" },
	{ "last_io_error", "last_io_error" },
	{ "seconds_behind", "seconds_behind_master" },
	{ "lag_seconds", "slave_lag_seconds" },
	{ "sql_delay", "sql_delay" },
	{ "executed_gtid_set", "executed_gtid_set" },
	{ "gtid_purged", "gtid_purged" },
	{ "cluster_alias_query", "suggested_cluster_alias" },
	{ "data_center", "data_center" },
	{ "region", "region" },
	{ "physical_environment", "physical_environment" },
	{ "has_replication_credentials", "has_replication_credentials" },
	{ "allow_tls", "allow_tls" },
	{ "semi_sync_available", "semi_sync_available" },
	{ "semi_sync_priority", "semi_sync_enforced" },
	{ "semi_sync_source_enabled", "semi_sync_master_enabled" },
	{ "semi_sync_replica_enabled", "semi_sync_replica_enabled" },
	{ "semi_sync_source_timeout_ms", "semi_sync_master_timeout" },
	{ "semi_sync_wait_count", "semi_sync_master_wait_for_slave_count" },
	{ "semi_sync_source_status", "semi_sync_master_status" },
	{ "semi_sync_source_clients", "semi_sync_master_clients" },
	{ "semi_sync_replica_status", "semi_sync_replica_status" },
	{ "group_name", "replication_group_name" },
	{ "group_member_state", "replication_group_member_state" },
	{ "group_member_role", "replication_group_member_role" },
};

#define LEADING_COLUMNS "hostname port last_checked last_seen"
enum { FIRST_FIELD = 4 };

struct copy {
	struct store *store;
	const struct control *before;
	const struct instance_field *field[MEM_COUNT(fields)];
	enum err_code code;
	struct err *err;
};

static const struct instance_field *
field_of_column(const char *column)
{
	size_t i = 0;

	while (strcmp(instance_fields[i].column, column) != 0)
		i++;
	assert(i < instance_field_count);
	return &instance_fields[i];
}

static struct health
read_health(struct db_stmt *row)
{
	struct health h = { .last_checked = legacy_time(row, 2),
		.last_seen = legacy_time(row, 3),
		.error = "" };

	h.last_attempted = h.last_checked;
	h.first_known = h.last_seen.us != 0 ? h.last_seen : h.last_checked;
	if (h.last_checked.us > h.last_seen.us) {
		h.failures = 1;
		h.error = "unreachable when orchestrator 3 last checked it";
		h.error_code = ERR_IO;
	}
	return h;
}

static enum err_code
copy_server(void *arg, struct db_stmt *row, struct err *err)
{
	struct copy *copy = arg;
	struct health health = read_health(row);
	struct instance in;
	struct arena arena;
	enum err_code code;
	int at = FIRST_FIELD;

	instance_init(&in);
	in.key = db_key(row, 0);
	if (!key_valid(in.key) || control_knows(copy->before, in.key))
		return ERR_NONE;
	arena_init(&arena);
	for (size_t i = 0; i < MEM_COUNT(fields); i++)
		at = instance_read_field(row, at, copy->field[i], &in, &arena);
	if (in.source_key.port == 0 || strcmp(in.source_key.host, "_") == 0)
		in.source_key = KEY_NONE;
	code = store_put_instance(copy->store, &in, &health, err);
	arena_fini(&arena);
	return code;
}

static void
forget_removed(
    void *arg, enum control_table table, const void *was, const void *is)
{
	const struct control_server *server = was;
	struct copy *copy = arg;

	if (table == CONTROL_server && is == NULL && copy->code == ERR_NONE)
		copy->code = store_forget(copy->store, server->key, copy->err);
}

enum err_code
legacy_copy_servers(struct store *s, struct store *old,
    const struct control *before, const struct control *after, struct err *err)
{
	struct copy copy = { .store = s, .before = before, .err = err };
	struct legacy_query query = { .table = "database_instance" };
	struct buf columns = { 0 };

	buf_str(&columns, LEADING_COLUMNS);
	for (size_t i = 0; i < MEM_COUNT(fields); i++) {
		copy.field[i] = field_of_column(fields[i][0]);
		buf_printf(&columns, " %s", fields[i][1]);
	}
	query.columns = buf_text(&columns);
	copy.code = legacy_select(old, &query, copy_server, &copy, err);
	buf_fini(&columns);
	control_diff(before, after, forget_removed, &copy);
	return copy.code;
}
