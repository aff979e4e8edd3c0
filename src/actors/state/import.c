/* SPDX-License-Identifier: Apache-2.0 */
/* See import.h. */
#include "config.h"

#include "actors/state/import.h"

#include <poll.h>
#include <unistd.h>

#include "actors/state/store_shared.h"
#include "base/mem.h"
#include "config/conf.h"

/* orchestrator 3 writes a heartbeat every second, in whole seconds. */
#define STOPPED_AFTER DUR_S(3)
enum { HEARTBEAT_POLL_MS = 200, HEARTBEAT_POLLS = 20 };

static void
log_progress(void *arg, const char *line)
{
	act_log((struct ctx *)arg, LOG_WARNING, "%s", line);
}

static bool
shares_backend(const struct config *c)
{
	return c->rules.on_server && !c->raft_enabled;
}

/* A shared backend has its own rule: the lease actor stands by. */
static enum err_code
check_stopped(struct store *old, struct err *err)
{
	struct legacy_daemon first, now;
	enum err_code code = legacy_last_daemon(old, &first, err);

	now = first;
	for (int i = 0;
	     code == ERR_NONE && now.host[0] != '\0' &&
	     now.silence.us < STOPPED_AFTER.us && i < HEARTBEAT_POLLS;
	     i++) {
		poll(NULL, 0, HEARTBEAT_POLL_MS);
		code = legacy_last_daemon(old, &now, err);
		if (code == ERR_NONE && now.heartbeat.us > first.heartbeat.us)
			return err_set(err, ERR_EXISTS,
			    "orchestrator 3 is still running on %s with this backend database, "
			    "and two daemons would both run failovers. Stop it, or use -noop for a trial",
			    now.host);
	}
	return code;
}

static enum err_code
run_import(struct store *s, struct store *old, struct ctx *ctx,
    const struct config *c, bool first_only, struct err *err)
{
	const struct legacy_options options = { .now = act_wall(ctx),
		.recovery_block = DUR_S(c->recovery_period_block_seconds),
		.detection_block = DUR_S(
		    (int64_t)c->failure_detection_period_block_minutes * 60),
		.replicated = !addr_is_none(app_of(ctx)->consensus),
		.first_only = first_only,
		.report = log_progress,
		.arg = ctx };
	struct buf command = { 0 };
	enum err_code code = legacy_import(s, old, &options, &command, err);

	if (code == ERR_NONE && command.len > 0)
		act_send(ctx, app_of(ctx)->control, control_import,
		    .command = { (uint8_t *)command.data, command.len });
	buf_fini(&command);
	return code;
}

static enum err_code
open_old(struct store **old, const struct config *c, struct err *err)
{
	struct store_server server;
	struct store_arg place = store_place(c, &server);
	enum err_code code;

	if (c->import_mysql_backend) {
		store_server_of(c, &server);
		place = (struct store_arg){ .server = &server };
	}
	code = legacy_open(old, &place, err);
	if (code == ERR_NONE && *old == NULL && c->import_mysql_backend)
		return err_set(err, ERR_NOT_FOUND,
		    "ImportMySQLBackend is set, but database %s on %s has no tables of orchestrator 3",
		    c->mysql_orchestrator_database, c->mysql_orchestrator_host);
	return code;
}

/* A raft node of orchestrator 3 can have its state in snapshots only. */
static void
warn_of_snapshots(struct store *s, struct ctx *ctx, const struct config *c)
{
	char *log = mem_printf("%s/raft_store.db", c->raft_data_dir);

	if (c->raft_enabled && store_was_created(s) && access(log, F_OK) == 0)
		act_log(ctx, LOG_WARNING,
		    "%s is a raft log of orchestrator 3, which cannot be imported, "
		    "and the backend database has no tables of orchestrator 3. "
		    "This node starts with no servers, tags or downtimes, and with recoveries enabled",
		    log);
	mem_free(log);
}

static enum err_code
import_from(struct store *s, struct store *old, struct ctx *ctx,
    const struct config *c, struct err *err)
{
	const struct app *app = app_of(ctx);

	if (c->rules.backend_ambiguous)
		return err_set(err, ERR_INVALID,
		    "%s belongs to orchestrator 3, but MySQLOrchestratorHost is set too. "
		    "Set BackendDB to mysql or sqlite",
		    c->sqlite3_data_file);
	if (app->daemon && !app->noop && !shares_backend(c) &&
	    check_stopped(old, err) != ERR_NONE)
		return err->code;
	return run_import(
	    s, old, ctx, c, !app->daemon || shares_backend(c), err);
}

enum err_code
import_at_start(struct store *s, struct ctx *ctx, struct err *err)
{
	const struct config_shared *c = config_ref(ctx);
	struct store *old;
	enum err_code code = open_old(&old, c->config, err);

	if (old != NULL)
		code = import_from(s, old, ctx, c->config, err);
	else if (code == ERR_NONE)
		warn_of_snapshots(s, ctx, c->config);
	store_close(old);
	shared_unref(c);
	return code;
}

enum err_code
import_before_election(struct store *s, struct ctx *ctx, struct err *err)
{
	const struct config_shared *c = config_ref(ctx);
	struct store *old;
	enum err_code code = open_old(&old, c->config, err);

	if (old != NULL)
		code = run_import(s, old, ctx, c->config, false, err);
	store_close(old);
	shared_unref(c);
	return code;
}
