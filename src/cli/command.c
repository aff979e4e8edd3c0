/* SPDX-License-Identifier: Apache-2.0 */
/* Commands, run on the store by actors of their own; see command.h. */
#include "config.h"

#include "cli/command.h"

#include <assert.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "actors/reload.h"
#include "base/mem.h"
#include "cli/bar.h"
#include "cli/command_impl.h"
#include "cli/server_list.h"
#include "cli/snapshot.h"
#include "ops/framework/token_file.h"

const char *
command_user(void)
{
	const struct passwd *pw = getpwuid(geteuid());

	return pw != NULL ? pw->pw_name : "";
}

static struct op_call *
open_call(struct run *run)
{
	struct op_call *call = ops_open(run->ops, run->cmd->op);

	assert(call != NULL); /* cli.def names what ops.def has */
	return call;
}

/* ---- whom it is about ---- */

/* These commands of orchestrator 3 have their own words for an unknown server. */
static void
prefix_unknown_server(struct run *run, struct key key)
{
	static const char commands[] = "which-instance which-master "
	    "instance-status is-replicating is-replication-stopped "
	    "can-replicate-from regroup-replicas regroup-replicas-bls "
	    "regroup-replicas-gtid regroup-replicas-pgtid";
	char text[KEY_TEXT_MAX];
	const void *place;

	if (run->err.code == ERR_NONE || !command_has_word(commands, run->cmd->name))
		return;
	place = board_get(port_ctx(run->daemon.port), BOARD_PLACE,
	    key_text(key, text));
	if (place == NULL)
		err_wrap(&run->err, "Instance not found: %s", text);
	shared_unref(place);
}

static enum err_code
call_server(struct run *run, const char *text)
{
	struct op_call *call;
	struct arena a;
	struct key key;

	arena_init(&a);
	if (key_parse(&key, text,
		(unsigned)run->daemon.config->default_instance_port, &a,
		&run->err) != ERR_NONE)
		/* An earlier release may have stored an invalid name. */
		key = strcmp(run->cmd->op, "forget") == 0 ?
		    key_of_text(text, &a) : KEY_NONE;
	if (key.port != 0) {
		call = open_call(run);
		command_set_key(call, "host", "port", key);
		command_call(run, call);
		prefix_unknown_server(run, key);
	}
	arena_fini(&a);
	return run->err.code;
}

/* Each of a list parted by blanks, commas or newlines; the first error ends. */
static enum err_code
call_servers(struct run *run, const char *list)
{
	static const char apart[] = SERVER_LIST_SEPARATORS;
	enum err_code code = ERR_NONE;

	if (server_list_count(list) > 1 && strcmp(run->cmd->op, "forget") != 0)
		code = server_list_check(list,
		    (unsigned)run->daemon.config->default_instance_port, &run->err);
	if (bar_possible())
		run->steps = server_list_count(list);
	while (code == ERR_NONE && *(list += strspn(list, apart)) != '\0') {
		size_t n = strcspn(list, apart);
		char *one = mem_strndup(list, n);

		if (run->steps > 1)
			bar_show(run->step++, run->steps, "servers", "");
		code = call_server(run, one);
		mem_free(one);
		list += n;
	}
	if (run->steps > 1)
		bar_hide();
	return code;
}

static enum err_code
call_cluster(struct run *run)
{
	const char *hint = *run->f->alias != '\0' ? run->f->alias
						  : run->f->instance;
	struct op_call *call;

	if (*hint == '\0' && run->cmd->whom == CLUSTER)
		hint = run->daemon.app.hostname;
	call = open_call(run);
	if (*hint != '\0')
		op_arg_set(call, "clusterHint", hint);
	return command_call(run, call);
}

static enum err_code
call_list(struct run *run)
{
	struct op_call *call;

	if (*run->f->instance == '\0')
		return err_set(&run->err, ERR_INVALID, "%s requires -i",
		    run->cmd->name);
	call = open_call(run);
	op_arg_set(call, "instances", run->f->instance);
	return command_call(run, call);
}

static enum err_code
call_for_all(struct run *run)
{
	const char *who = run->f->instance;

	switch (run->cmd->whom) {
	case NOBODY: return command_call(run, open_call(run));
	case NAMED:
		if (*who == '\0')
			return err_set(&run->err, ERR_INVALID,
			    "%s requires -i", run->cmd->name);
		return call_servers(run, who);
	case SERVER:
		return call_servers(run, *who != '\0' ? who
						: run->daemon.app.hostname);
	case CLUSTER:
	case ANY: return call_cluster(run);
	case LIST: return call_list(run);
	}
	return ERR_NONE;
}

/* ---- the process around it ---- */

struct config *
command_config(const struct config_source *source)
{
	struct err err = ERR_INIT;
	struct config *config = config_load(source, &err);

	if (config == NULL)
		log_line(LOG_ERROR, "%s", err.text);
	return config;
}

/* The store's own text, when it cannot be read. */
static enum err_code
start(struct run *run, struct config *config, const struct config_source *source)
{
	struct daemon_arg arg = { .config = config, .source = *source,
		.command = run->f->command, .workers = 1,
		.noop = run->f->noop,
		.skip_binlog_search = run->f->skip_binlog_search,
		.skip_unresolve = run->f->skip_unresolve,
		.skip_unresolve_check = run->f->skip_unresolve_check };

	if (config == NULL)
		return ERR_INVALID;
	log_config_notes(config, LOG_WARNING); /* misspelt keys, above all */
	if (config->raft_enabled && !run->f->ignore_raft_setup) {
		log_line(LOG_ERROR, "Orchestrator configured to run raft "
		    "(\"RaftEnabled\": true). Use "
		    "orchestrator-client, or add -ignore-raft-setup to work on "
		    "the local backend database only");
		config_free(config);
		return ERR_DENIED;
	}
	daemon_start(&run->daemon, &arg);
	if (daemon_wait_up(&run->daemon, NULL, &run->err) == ERR_NONE &&
	    daemon_wait_shared(&run->daemon, false, &run->err) == ERR_NONE)
		return ERR_NONE;
	log_line(LOG_ERROR, "%s", run->err.text);
	daemon_stop(&run->daemon);
	daemon_free(&run->daemon);
	return run->err.code;
}

/* A token in the store of one raft node would not reach the group. */
static int
print_raft_token(const struct flags *f, struct config *config)
{
	struct err err = ERR_INIT;
	struct arena arena;
	const char *token;

	arena_init(&arena);
	token = token_file_create(config,
	    *f->owner != '\0' ? f->owner : command_user(), &arena, &err);
	if (token == NULL) {
		log_line(LOG_ERROR, "%s", err.text);
	} else {
		puts(token);
		if (isatty(STDERR_FILENO))
			fputs("Open /web/access-token?publicToken=TOKEN on this "
			    "raft node. The cookie is valid on all nodes.\n", stderr);
	}
	arena_fini(&arena);
	config_free(config);
	return err.code != ERR_NONE;
}

static int
run_op(const struct flags *f, const struct command *cmd,
    const struct config_source *source)
{
	struct run run = { .f = f, .cmd = cmd };
	struct config *config = command_config(source);
	enum err_code code;

	if (config != NULL && config->raft_enabled &&
	    strcmp(cmd->name, "access-token") == 0)
		return print_raft_token(f, config);
	if (start(&run, config, source) != ERR_NONE)
		return 1;
	run.ops = ops_new(port_ctx(run.daemon.port), &run.daemon.app);
	code = call_for_all(&run);
	if (code != ERR_NONE)
		log_line(LOG_ERROR, "%s", run.err.text);
	if (run.storage == REPLY_UNCHECKED &&
	    daemon_sync(&run.daemon, &run.err) != ERR_NONE) {
		log_line(LOG_ERROR, "The change was not saved: %s", run.err.text);
		code = ERR_IO;
	}
	daemon_stop(&run.daemon);
	ops_free(run.ops);
	daemon_free(&run.daemon);
	buf_fini(&run.out);
	return code != ERR_NONE &&
	    !(code == ERR_SERVER && cmd->on_error == UNKNOWN_OK);
}

int
own_redeploy(const struct flags *f, const struct config_source *source)
{
	struct run run = { .f = f };

	if (start(&run, command_config(source), source) != ERR_NONE)
		return 1; /* opening the store brings it up to date */
	daemon_stop(&run.daemon);
	daemon_free(&run.daemon);
	puts("Redeployed internal db");
	return 0;
}

int
own_dump_config(const struct flags *f, const struct config_source *source)
{
	struct config *config = command_config(source);
	struct buf text = { 0 };

	(void)f;
	if (config == NULL)
		return 1;
	log_config_notes(config, LOG_WARNING);
	config_dump(config, &text);
	puts(buf_text(&text));
	buf_fini(&text);
	config_free(config);
	return 0;
}

int
command_run(const struct flags *f, const struct config_source *source)
{
	const struct command *cmd = command_find(f->command);
	struct err err = ERR_INIT;
	const char *similar;

	if (cmd != NULL && command_check_flags(cmd, f, &err) != ERR_NONE) {
		log_line(LOG_ERROR, "%s", err.text);
		return 1;
	}
	if (*f->snapshot != '\0')
		return snapshot_command(f, source);
	if (cmd != NULL) {
		command_warn_unused(cmd, f);
		return cmd->own != NULL ? cmd->own(f, source)
					: run_op(f, cmd, source);
	}
	if (command_comes_later(f->command)) {
		log_line(LOG_ERROR, "%s is not supported",
		    f->command);
		return 1;
	}
	similar = command_most_similar(f->command);
	log_line(LOG_ERROR, "Unknown command: \"%s\". %s%s%s\"orchestrator "
	    "help\" lists the commands", f->command,
	    similar != NULL ? "Did you mean " : "",
	    similar != NULL ? similar : "", similar != NULL ? "? " : "");
	return 1;
}
