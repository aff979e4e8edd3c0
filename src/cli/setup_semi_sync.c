/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lossless semi-sync on running servers, and the consent to a failover without
 * it; see setup.h.
 *
 * setup only prepares the servers. DurabilityPolicy turns semi-sync on when the
 * replicas have caught up. It also sets the timeout and the wait point of each
 * new or restarted primary, which MariaDB cannot persist.
 */
#include "config.h"

#include "cli/setup.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "plan/rules/durability.h"

#define ASYNC_LOSS                                                           \
	"Without semi-sync, a failover loses the acknowledged commits that " \
	"no replica has received"

/* ---- the servers ---- */

enum side { SOURCE_SIDE, REPLICA_SIDE, SIDES };

static const struct {
	const char *name, *old_name;
} sides[SIDES] = { { "source", "master" }, { "replica", "slave" } };

static const char *
variable_name(struct setup *s, const char *side, const char *suffix)
{
	return arena_printf(&s->arena, "rpl_semi_sync_%s_%s", side, suffix);
}

static bool
has_plugin(struct setup *s, const struct setup_server *server, const char *side)
{
	return setup_variable(server, variable_name(s, side, "enabled")) !=
	       NULL;
}

/* A plugin that is installed under one name excludes the other. */
static const char *
side_name(struct setup *s, const struct setup_server *server, enum side side)
{
	if (has_plugin(s, server, sides[side].old_name) ||
	    !setup_has_new_names(server))
		return sides[side].old_name;
	return sides[side].name;
}

static bool
lacks_plugin(struct setup *s, const struct setup_server *server, enum side side)
{
	return !has_plugin(s, server, side_name(s, server, side));
}

static bool
is_enabled(struct setup *s, const struct setup_server *server, enum side side)
{
	return setup_has_value(server,
	    variable_name(s, side_name(s, server, side), "enabled"), "ON");
}

static bool
can_persist(const struct setup_server *server)
{
	return setup_has_value(server, "persisted_globals_load", "ON");
}

/*
 * The my.cnf lines that the server lacks for lossless semi-sync. mysqld
 * --initialize loads no plugin, and accepts their options only as loose_.
 */
static void
list_options(
    struct setup *s, const struct setup_server *server, struct buf *out)
{
	const char *source = side_name(s, server, SOURCE_SIDE);
	const char *prefix = server->is_mariadb ? "" : "loose_";
	const char *wait_point = variable_name(s, source, "wait_point");
	const char *timeout = variable_name(s, source, "timeout");
	const char *actual = setup_variable(server, timeout);
	const char *waits_alone = variable_name(s, source,
	    strcmp(source, "source") == 0 ? "wait_no_replica"
					  : "wait_no_slave");

	for (enum side side = 0; side < SIDES; side++)
		if (lacks_plugin(s, server, side))
			text_line(out, "plugin_load_add = semisync_%s.so",
			    side_name(s, server, side));
	if (!setup_has_value(server, wait_point, "AFTER_SYNC"))
		text_line(out, "%s%s = AFTER_SYNC", prefix, wait_point);
	if (actual == NULL ||
	    strtoull(actual, NULL, 10) < DURABILITY_TIMEOUT_MS)
		text_line(out, "%s%s = %llu", prefix, timeout,
		    (unsigned long long)DURABILITY_TIMEOUT_MS);
	if (setup_has_value(server, waits_alone, "OFF"))
		text_line(out, "%s%s = ON", prefix, waits_alone);
}

void
setup_semi_sync_options(
    struct setup *s, const struct setup_server *server, struct buf *out)
{
	if (s->semi_sync != ANSWER_YES)
		list_options(s, server, out);
}

/* Whether commits wait for a replica already, without a timeout. */
static bool
is_lossless_already(struct setup *s)
{
	struct buf missing = { 0 };
	bool has_replica = false, is_complete;

	if (s->primary == NULL || !is_enabled(s, s->primary, SOURCE_SIDE))
		return false;
	for (size_t i = 0; i < s->servers; i++)
		has_replica |= &s->server[i] != s->primary &&
			       is_enabled(s, &s->server[i], REPLICA_SIDE);
	list_options(s, s->primary, &missing);
	is_complete = missing.len == 0;
	buf_fini(&missing);
	return has_replica && is_complete;
}

/* ---- the questions ---- */

const char *
setup_semi_sync_obstacle(const struct setup *s)
{
	const struct setup_server *p = s->primary;
	const char *group =
	    p != NULL ? setup_variable(p, "group_replication_group_name")
		      : NULL;

	if (p == NULL)
		return "the primary is unreachable or ambiguous";
	if (setup_has_value(p, "wsrep_on", "ON") ||
	    (group != NULL && group[0] != '\0'))
		return "the primary belongs to a Galera cluster or a replication group";
	if (!key_is_none(p->source))
		return "the primary is a co-primary";
	if (setup_has_value(p, "binlog_storage_engine", "innodb"))
		return "binlog_storage_engine=innodb has no semi-sync";
	if (s->servers == 1 && s->uninspected > 0)
		return "no replica was inspected";
	if (json_is_true(
		setup_find(s->keys, CFG_enforce_exact_semi_sync_replicas)) ||
	    json_is_true(
		setup_find(s->keys, CFG_recover_locked_semi_sync_primary)))
		return "other keys of your file manage semi-sync";
	return NULL;
}

/* Whether the existing file has decided for or against automatic failover. */
static bool
is_failover_decided(const struct setup *s)
{
	return setup_has_key(s, CFG_recover_primary_cluster_filters) ||
	       setup_cluster_value(s, CFG_automatic_failover) != NULL;
}

static enum setup_answer
ask_semi_sync(struct setup *s)
{
	static const char question[] =
	    "With lossless semi-sync, a failover keeps every acknowledged commit.\n"
	    "Each commit then takes a network round trip longer. If the last replica is\n"
	    "lost, commits wait for it; with two servers, they continue unprotected.\n"
	    "No server is restarted.\n"
	    "Turn on lossless semi-sync?";
	bool has_policy = setup_cluster_value(s, CFG_durability_policy) != NULL;
	bool makes_changes = s->flags->apply || s->file[0] != '\0';
	enum setup_answer answer = setup_ask(s, "semi-sync",
	    makes_changes && !has_policy ? question : NULL, ANSWER_YES);

	if (answer != ANSWER_NONE)
		return answer;
	if (has_policy)
		return setup_manages_semi_sync(s) ? ANSWER_YES : ANSWER_NONE;
	/* A script that runs setup again must not change how commits behave. */
	if (is_failover_decided(s) && !s->is_new_cluster)
		return ANSWER_NONE;
	return ANSWER_YES;
}

/* A report without -file describes the state after its statements. */
static bool
will_have_plugins(struct setup *s)
{
	if (s->flags->apply || s->file[0] == '\0')
		return true;
	for (size_t i = 0; i < s->servers; i++)
		if (lacks_plugin(s, &s->server[i], SOURCE_SIDE) ||
		    lacks_plugin(s, &s->server[i], REPLICA_SIDE))
			return false;
	return true;
}

const struct setup_server *
setup_restarts_writable(const struct setup *s)
{
	for (size_t i = 0; i < s->servers; i++) {
		const struct setup_server *server = &s->server[i];
		bool is_writable_replica =
		    server != s->primary &&
		    setup_has_value(server, "read_only", "OFF");

		if (!can_persist(server) &&
		    (server->starts_writable || is_writable_replica))
			return server;
	}
	return NULL;
}

static void
warn_of_writable_restart(struct setup *s)
{
	const struct setup_server *server = setup_restarts_writable(s);

	if (server != NULL)
		text_line(&s->warnings,
		    "%s cannot persist read_only. "
		    "Add \"read_only = ON\" to the my.cnf of every server, including the primary. "
		    "Otherwise a former primary restarts writable, and its commits are lost",
		    setup_name(s, server->key));
}

void
setup_choose_semi_sync(struct setup *s)
{
	static const char question[] =
	    ASYNC_LOSS ".\nFail over automatically, and accept that loss?";
	bool ends_policy;

	if (setup_semi_sync_obstacle(s) == NULL)
		s->semi_sync = ask_semi_sync(s);
	s->is_lossless = (s->semi_sync == ANSWER_YES && will_have_plugins(s)) ||
			 is_lossless_already(s);
	if (s->is_lossless) {
		warn_of_writable_restart(s);
		return;
	}
	/* A file that fails over under the policy has not accepted this loss.
	 */
	ends_policy = s->semi_sync == ANSWER_NO && setup_manages_semi_sync(s);
	if (is_failover_decided(s) && !ends_policy)
		return;
	s->withholds_failover =
	    setup_ask(s, "accept-async-loss",
		s->file[0] != '\0' && s->semi_sync != ANSWER_YES ? question
								 : NULL,
		ANSWER_NO) != ANSWER_YES;
	if (s->withholds_failover)
		text_line(&s->warnings,
		    "This configuration has no automatic failover. " ASYNC_LOSS
		    ". "
		    "Run setup again with -apply -semi-sync, or with -accept-async-loss");
}

/* ---- the statements ---- */

/*
 * One statement per line; none goes to the binary log. An installed plugin is
 * loaded at each start. super_read_only prevents its installation.
 */
static void
list_statements(
    struct setup *s, const struct setup_server *server, struct buf *out)
{
	const char *wait_point =
	    variable_name(s, side_name(s, server, SOURCE_SIDE), "wait_point");

	if (s->semi_sync != ANSWER_YES)
		return;
	for (enum side side = 0; side < SIDES; side++)
		if (lacks_plugin(s, server, side))
			text_line(out,
			    "INSTALL PLUGIN rpl_semi_sync_%s SONAME 'semisync_%s.so';",
			    side_name(s, server, side),
			    side_name(s, server, side));
	if (setup_has_value(server, wait_point, "AFTER_COMMIT"))
		text_line(out, "SET %s %s = AFTER_SYNC;",
		    can_persist(server) ? "PERSIST" : "GLOBAL", wait_point);
}

static bool
needs_unlock(struct setup *s, const struct setup_server *server)
{
	return setup_has_value(server, "super_read_only", "ON") &&
	       (lacks_plugin(s, server, SOURCE_SIDE) ||
		   lacks_plugin(s, server, REPLICA_SIDE));
}

#define UNLOCK "SET GLOBAL super_read_only = OFF"
#define LOCK "SET GLOBAL super_read_only = ON"

void
setup_report_semi_sync(struct setup *s, struct buf *out)
{
	struct buf sql = { 0 };

	if (s->semi_sync == ANSWER_YES)
		buf_str(out,
		    "\n# Lossless semi-sync, which the daemon turns on. "
		    "Each commit then takes a\n"
		    "# network round trip longer. To decline, use -semi-sync=false\n");
	for (size_t i = 0; i < s->servers; i++) {
		const struct setup_server *server = &s->server[i];

		if (s->semi_sync == ANSWER_YES &&
		    is_enabled(s, server, REPLICA_SIDE))
			text_line(out,
			    "# %s: if my.cnf sets %s, remove that line",
			    setup_name(s, server->key),
			    variable_name(s, side_name(s, server, REPLICA_SIDE),
				"enabled"));
		buf_reset(&sql);
		list_statements(s, server, &sql);
		if (sql.len == 0)
			continue;
		text_line(out, "# %s on %s",
		    s->flags->apply ? "This was run"
				    : "Add -apply, or run this",
		    setup_name(s, server->key));
		if (needs_unlock(s, server))
			buf_printf(
			    out, UNLOCK ";\n%s" LOCK ";\n", buf_text(&sql));
		else
			buf_str(out, buf_text(&sql));
	}
	buf_fini(&sql);
}

/* super_read_only is restored after an error too. */
static enum err_code
prepare_server(
    struct setup *s, const struct setup_server *server, struct err *err)
{
	struct err lock_error = ERR_INIT;
	struct text_table result;
	struct buf sql = { 0 };

	list_statements(s, server, &sql);
	if (sql.len == 0)
		return ERR_NONE;
	if (!needs_unlock(s, server) ||
	    setup_query(s, server, UNLOCK, &result, err) == ERR_NONE)
		setup_execute(s, server, buf_text(&sql), err);
	if (needs_unlock(s, server) &&
	    setup_query(s, server, LOCK, &result, &lock_error) != ERR_NONE)
		text_line(&s->warnings,
		    "Cannot restore super_read_only on %s. Run there: " LOCK,
		    lock_error.text);
	buf_fini(&sql);
	return err->code;
}

enum err_code
setup_apply_semi_sync(struct setup *s, struct err *err)
{
	for (size_t i = 0; i < s->servers; i++)
		if (prepare_server(s, &s->server[i], err) != ERR_NONE)
			return err_wrap(err,
			    "no account or file was changed, because semi-sync cannot be prepared "
			    "(-semi-sync=false omits it)");
	return ERR_NONE;
}
