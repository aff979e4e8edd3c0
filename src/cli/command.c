/* SPDX-License-Identifier: Apache-2.0 */
/* Commands, run on the store by actors of their own; see command.h. */
#include "config.h"

#include "cli/command.h"

#include <assert.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "actors/consensus/consensus.h"
#include "actors/reload.h"
#include "base/mem.h"
#include "cli/bar.h"
#include "cli/daemon.h"
#include "cli/print.h"
#include "cli/remote.h"
#include "cli/server_list.h"
#include "cli/snapshot.h"
#include "ops/call.h"
#include "ops/op.h"
#include "ops/token_file.h"
#include "topology/key.h"

enum whom { NOBODY, SERVER, NAMED, CLUSTER, ANY, LIST };
enum on_error { ERRORS, UNKNOWN_OK };

static const struct command {
	const char *name;
	const char *synonyms;
	const char *section;
	const char *op;	       /* of ops.def; NULL: own */
	enum whom whom;
	const char *arguments;
	const char *print;
	enum on_error on_error;
	const char *help;
	int (*own)(const struct flags *f, const struct config_source *source);
} table[] = {
#define CMD(name, synonyms, section, op, whom, arguments, print, exit, help) \
	{ name, synonyms, section, op, whom, arguments, print, exit, help, \
	    NULL },
#define OWN(name, section, function, help) \
	{ name, "", section, NULL, NOBODY, "", "", ERRORS, help, function },
#include "cli/cli.def"
#undef CMD
#undef OWN
};

static const char *const later[] = {
#define LATER(names) names,
#include "cli/cli.def"
#undef LATER
};

/* ---- finding ---- */

/* Is word one of the blank separated words of list? */
static bool
has_word(const char *list, const char *word)
{
	size_t len = strlen(word);

	for (const char *s = list; *s != '\0';) {
		size_t n = strcspn(s, " ");

		if (n == len && memcmp(s, word, n) == 0)
			return true;
		s += n + strspn(s + n, " ");
	}
	return false;
}

static const struct command *
find(const char *name)
{
	for (size_t i = 0; i < MEM_COUNT(table); i++)
		if (strcmp(table[i].name, name) == 0 ||
		    has_word(table[i].synonyms, name))
			return &table[i];
	return NULL;
}

/* NULL if more than a third of the letters differ from every command. */
static const char *
most_similar(const char *name)
{
	unsigned best = (unsigned)strlen(name) / 3 + 1;
	const char *found = NULL;

	for (size_t i = 0; i < MEM_COUNT(table); i++) {
		unsigned distance = config_distance(name, table[i].name);

		if (distance < best) {
			best = distance;
			found = table[i].name;
		}
	}
	return found;
}

static bool
comes_later(const char *name)
{
	for (size_t i = 0; i < MEM_COUNT(later); i++)
		if (has_word(later[i], name))
			return true;
	return false;
}

/* ---- help ---- */

/* The first row of each section prints it whole, wherever its rows stand. */
static bool
section_is_new(size_t row)
{
	for (size_t i = 0; i < row; i++)
		if (strcmp(table[i].section, table[row].section) == 0)
			return false;
	return true;
}

void
command_list(struct buf *out)
{
	for (size_t i = 0; i < MEM_COUNT(table); i++) {
		if (!section_is_new(i))
			continue;
		buf_printf(out, "%s:\n", table[i].section);
		for (size_t j = i; j < MEM_COUNT(table); j++)
			if (strcmp(table[j].section, table[i].section) == 0)
				buf_printf(out, "    %-38s %s\n",
				    table[j].name, table[j].help);
	}
}

static void
help_arguments(struct buf *out, const struct command *cmd)
{
	static const char *const whom[] = {
		[NOBODY] = "",
		[SERVER] = " [-i HOST[:PORT]...]",
		[NAMED] = " -i HOST[:PORT]...",
		[CLUSTER] = " -alias CLUSTER | -i HOST[:PORT]",
		[ANY] = " [-alias CLUSTER | -i HOST[:PORT]]",
		[LIST] = " -i HOST[:PORT],...",
	};

	buf_printf(out, "    orchestrator -c %s%s", cmd->name, whom[cmd->whom]);
	for (const char *s = cmd->arguments; *s != '\0';) {
		size_t n = strcspn(s, " ");
		const char *flag = (const char *)memchr(s, '=', n) + 1;
		size_t len = (size_t)(s + n - flag);
		bool must = flag[len - 1] == '!';

		if (*flag != '=')
			buf_printf(out, must ? " -%.*s VALUE" :
			    flags_is_switch(flag, len) ? " [-%.*s]" :
			    " [-%.*s VALUE]",
			    (int)(len - must), flag);
		s += n + strspn(s + n, " ");
	}
	buf_chr(out, '\n');
}

bool
command_help(struct buf *out, const char *name)
{
	const struct command *cmd = find(name);

	if (cmd == NULL)
		return false;
	buf_printf(out, "%s:\n", cmd->name);
	help_arguments(out, cmd);
	buf_printf(out, "    %s.\n", cmd->help);
	if (*cmd->synonyms != '\0')
		buf_printf(out, "    Also: %s\n", cmd->synonyms);
	return true;
}

/* ---- one call ---- */

struct run {
	const struct flags *f;
	const struct command *cmd;
	struct daemon daemon;
	struct ops *ops;
	bool done;
	struct buf out;
	struct err err;
	size_t step, steps; /* of a list, when that is to be shown */
};

static bool
is_dry(const struct run *run)
{
	return run->f->dry_run || run->f->dry_run_too;
}

static void
print_whole(struct run *run, const struct buf *whole)
{
	print_answer(&run->out, is_dry(run) ? "*{.}" : run->cmd->print,
	    whole->data, whole->len, &run->err);
}

static void
on_done(void *arg, struct op_call *call, const struct op_reply *reply)
{
	struct run *run = arg;
	struct buf whole;

	run->done = true;
	buf_init(&whole);
	ops_whole(call, reply, &whole);
	print_whole(run, &whole);
	buf_fini(&whole);
	if (reply->warning != NULL)
		log_line(LOG_WARNING, "%s", reply->warning);
}

static void
on_message(void *arg, struct msg *m)
{
	struct run *run = arg;

	ops_deliver(run->ops, m);
}

static const char *
user_name(void)
{
	const struct passwd *pw = getpwuid(geteuid());

	return pw != NULL ? pw->pw_name : "";
}

static void
set_key(struct op_call *call, const char *host, const char *port,
    struct key key)
{
	char number[16];

	snprintf(number, sizeof(number), "%u", key.port);
	op_arg_set(call, host, key.host);
	op_arg_set(call, port, number);
}

/* The server of -d or -s. */
static enum err_code
set_below(struct run *run, struct op_call *call, const char *text)
{
	struct arena a;
	struct key key;

	arena_init(&a);
	if (key_parse(&key, text,
		(unsigned)run->daemon.config->default_instance_port, &a,
		&run->err) == ERR_NONE)
		set_key(call, "belowHost", "belowPort", key);
	arena_fini(&a);
	return run->err.code;
}

/*
 * How orchestrator 3 begins its complaint about a missing flag. Scripts match
 * these words. The first row applies; "" stands for every command.
 */
static const char *
v3_missing_flag(const char *command, const char *flag)
{
	static const struct {
		const char *flag, *commands, *prefix;
	} rows[] = {
		{ "d", "move-below", "Cannot deduce destination/sibling: " },
		{ "d", "force-master-takeover", "Cannot deduce destination, the "
		    "instance to promote in place of the master. " },
		{ "d", "can-replicate-from correlate-binlog-pos "
		    "correlate-relaylog-pos", "Cannot deduce target instance: " },
		{ "d", "", "Cannot deduce destination: " },
		{ "reason", "ack-all-recoveries ack-cluster-recoveries "
		    "ack-instance-recoveries",
		    "--reason option required (comment your ack): " },
		{ "reason", "", "--reason option required: " },
		{ "pattern", "", "No pattern given: " },
		{ "setting", "", "No -setting given: " },
		{ "pool", "", "Please submit --pool: " },
		{ "binlog", "purge-binary-logs", "expecting --binlog value: " },
		{ "binlog", "", "Expecing --binlog argument as file:pos: " },
		{ "tag", "", "Unable to parse tag: " },
	};

	for (size_t i = 0; i < MEM_COUNT(rows); i++)
		if (strcmp(rows[i].flag, flag) == 0 &&
		    (rows[i].commands[0] == '\0' ||
			has_word(rows[i].commands, command)))
			return rows[i].prefix;
	return "";
}

/* "argument=flag", "argument=flag!" or "argument==text", of n bytes. */
static enum err_code
set_argument(struct run *run, struct op_call *call, const char *pair, size_t n)
{
	char *name = mem_strndup(pair, n), *flag = strchr(name, '=');
	size_t len = strlen(flag) - 1;
	bool must = flag[len] == '!';
	const char *value;

	*flag++ = '\0';
	if (must)
		flag[len - 1] = '\0';
	value = *flag == '=' ? flag + 1 : flags_text(run->f, flag);
	if (*value == '\0' && strcmp(flag, "d") == 0)
		value = run->f->sibling;
	if (*value == '\0' && must)
		err_set(&run->err, ERR_INVALID, "%s%s requires -%s",
		    v3_missing_flag(run->cmd->name, flag), run->cmd->name, flag);
	else if (*value != '\0' && strcmp(name, "below") == 0)
		set_below(run, call, value);
	else if (*value != '\0')
		op_arg_set(call, name, value);
	mem_free(name);
	return run->err.code;
}

static enum err_code
set_arguments(struct run *run, struct op_call *call)
{
	enum err_code code = ERR_NONE;

	if (is_dry(run))
		op_arg_set(call, "dry-run", "words");
	for (const char *s = run->cmd->arguments;
	     *s != '\0' && code == ERR_NONE;) {
		size_t n = strcspn(s, " ");

		code = set_argument(run, call, s, n);
		s += n + strspn(s + n, " ");
	}
	return code;
}

static void
wait_for(struct run *run, struct op_call *call)
{
	ops_start(call, on_done, run);
	while (!run->done) {
		port_wait(run->daemon.port, DUR_S(1));
		port_poll(run->daemon.port, on_message, run);
		ops_expire(run->ops);
	}
}

static void
print_remote(struct run *run, const struct buf *answer)
{
	struct buf errors = { 0 };

	print_whole(run, answer);
	print_errors(&errors, answer->data, answer->len);
	if (errors.len > 0)
		log_line(LOG_WARNING, "%s", buf_text(&errors));
	buf_fini(&errors);
}

/* node: NULL for the one here.  false: nobody has seen it; why is in run->err. */
static bool
ask_daemon(struct run *run, struct op_call *call, const char *node)
{
	struct buf path = { 0 }, answer = { 0 };

	/* The route needs the owner, which defaults to the user of this process. */
	if ((op_flags(op_of(call)) & OP_LOCKS) && run->f->owner[0] == '\0')
		op_arg_set(call, "owner", user_name());
	if (run->f->skip_unresolve || run->f->skip_unresolve_check)
		err_set(&run->err, ERR_UNREACHABLE, "-skip-unresolve and "
		    "-skip-unresolve-check cannot be passed to the daemon");
	else if (!remote_listens(run->daemon.config) || !op_path(call, &path))
		err_set(&run->err, ERR_UNREACHABLE,
		    "cannot send the command to the daemon");
	else if (remote_get(run->daemon.config, node, buf_text(&path),
		&answer, &run->err) == ERR_NONE)
		print_remote(run, &answer);
	buf_fini(&path);
	buf_fini(&answer);
	return run->err.code != ERR_UNREACHABLE;
}

/*
 * Of a shared database the active node does what it would do for others as well.
 * false: there is none, or another kind of store.
 */
static bool
left_to_active(struct run *run, struct op_call *call)
{
	const struct raft_shared *r;
	bool left;

	if (run->daemon.app.noop || !op_is_forwarded(op_of(call)))
		return false;
	if (daemon_wait_shared(&run->daemon, true, &run->err) != ERR_NONE)
		return true;
	r = raft_shared_ref(port_ctx(run->daemon.port));
	left = r != NULL && r->by_lease && !r->leads &&
	    r->leader_uri[0] != '\0';
	if (left)
		ask_daemon(run, call, r->leader_uri);
	shared_unref(r);
	return left;
}

/*
 * By the daemon that serves this store, when there is one: two processes that
 * change servers would know of each other's locks a moment too late.
 * false: it is to be done here.
 */
static bool
left_to_daemon(struct run *run, struct op_call *call)
{
	unsigned flags = op_flags(op_of(call));

	if (left_to_active(run, call))
		return true;
	if (!(flags & (OP_PLAN | OP_LOCKS)) || run->daemon.app.noop ||
	    !remote_runs(run->daemon.config))
		return false;
	if (ask_daemon(run, call, NULL))
		return true;
	if (flags & OP_ALONE) {
		err_wrap(&run->err, "%s must be run by the running daemon",
		    run->cmd->name);
		return true;
	}
	if (remote_listens(run->daemon.config))
		log_line(LOG_WARNING, "%s. Running the command without the daemon",
		    run->err.text);
	err_clear(&run->err);
	return false;
}

/* One call with the arguments so far; errors are in run->err. */
static enum err_code
call_op(struct run *run, struct op_call *call)
{
	struct op_who who = { .authorized = true, .user = user_name(),
		.client = "command line" };

	err_clear(&run->err);
	run->done = false;
	op_who_set(call, &who);
	if (set_arguments(run, call) == ERR_NONE &&
	    !left_to_daemon(run, call))
		wait_for(run, call);
	ops_close(call);
	if (run->steps > 1)
		bar_hide();
	fputs(buf_text(&run->out), stdout);
	fflush(stdout);
	buf_reset(&run->out);
	return run->err.code;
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

	if (run->err.code == ERR_NONE || !has_word(commands, run->cmd->name))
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
		set_key(call, "host", "port", key);
		call_op(run, call);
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
	return call_op(run, call);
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
	return call_op(run, call);
}

static enum err_code
call_for_all(struct run *run)
{
	const char *who = run->f->instance;

	switch (run->cmd->whom) {
	case NOBODY: return call_op(run, open_call(run));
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

/* ---- flags that a command would misread ---- */

static unsigned
flags_of_op(const struct command *cmd)
{
	for (size_t i = 0; cmd->op != NULL && i < op_table_count; i++)
		if (strcmp(op_table[i].name, cmd->op) == 0)
			return op_table[i].flags;
	return 0;
}

/* Whether one of the arguments of the command comes from the flag. */
static bool
takes(const struct command *cmd, const char *flag)
{
	size_t len = strlen(flag);

	for (const char *s = cmd->arguments; (s = strchr(s, '=')) != NULL;) {
		s++;
		if (strcspn(s, "! ") == len && strncmp(s, flag, len) == 0)
			return true;
		s += strcspn(s, " ");
	}
	return false;
}

static bool
is_empty(const struct flags *f, const char *flag)
{
	const char *value = flags_text(f, flag);

	return flags_given(f, flag) && value[strspn(value, " ,\t\r\n")] == '\0';
}

/* A flag whose empty value would select a default target; NULL: none. */
static const char *
empty_target(const struct command *cmd, const struct flags *f)
{
	const bool by_alias = cmd->whom == CLUSTER || cmd->whom == ANY;

	if (is_empty(f, "config"))
		return "config";
	if (cmd->whom != NOBODY && is_empty(f, "i") &&
	    !(by_alias && *f->alias != '\0'))
		return "i";
	if (by_alias && is_empty(f, "alias") && *f->instance == '\0')
		return "alias";
	if (takes(cmd, "d") && is_empty(f, "d") && *f->sibling == '\0')
		return "d";
	if (takes(cmd, "d") && is_empty(f, "s") && *f->destination == '\0')
		return "s";
	if (is_empty(f, "duration"))
		return "duration";
	if (takes(cmd, "pool") && is_empty(f, "pool"))
		return "pool";
	if (takes(cmd, "pattern") && flags_given(f, "pattern") &&
	    *f->pattern == '\0' && !(flags_of_op(cmd) & OP_SAFE))
		return "pattern";
	return NULL;
}

/*
 * Refuses flags that the user believes to have an effect on the target or on
 * whether, or for how long, anything is changed. warn_unused() has the others.
 */
static enum err_code
check_flags(const struct command *cmd, const struct flags *f, struct err *err)
{
	const unsigned op = flags_of_op(cmd);
	const bool changes = cmd->op != NULL && !(op & OP_SAFE);
	const char *empty = empty_target(cmd, f);

	if ((f->dry_run || f->dry_run_too) && !(op & OP_PLAN))
		return err_set(err, ERR_INVALID, "%s has no dry run", cmd->name);
	if (f->force && !takes(cmd, "force"))
		return err_set(err, ERR_INVALID, "%s takes no -force", cmd->name);
	if (empty != NULL)
		return err_set(err, ERR_INVALID, "%s requires -%s to have a "
		    "value, but it is empty", cmd->name, empty);
	if (takes(cmd, "d") && (strchr(f->destination, ',') != NULL ||
		strchr(f->sibling, ',') != NULL))
		return err_set(err, ERR_INVALID, "%s takes one destination, not a "
		    "list (-d)", cmd->name);
	if ((cmd->whom == CLUSTER || cmd->whom == ANY) && *f->alias == '\0' &&
	    strchr(f->instance, ':') != NULL && strchr(f->instance, ',') != NULL)
		return err_set(err, ERR_INVALID, "%s takes one server, not a list "
		    "(-i)", cmd->name);
	if (!changes)
		return ERR_NONE;
	if (*f->duration != '\0' && !takes(cmd, "duration") &&
	    !has_word("end-downtime end-maintenance resume-cluster", cmd->name))
		return err_set(err, ERR_INVALID, "%s takes no -duration", cmd->name);
	if ((*f->destination != '\0' || *f->sibling != '\0') && !takes(cmd, "d"))
		return err_set(err, ERR_INVALID, "%s takes no destination (-d)",
		    cmd->name);
	if (*f->pattern != '\0' && !takes(cmd, "pattern") && (op & OP_PLAN))
		return err_set(err, ERR_INVALID, "%s takes no -pattern",
		    cmd->name);
	if (cmd->whom == SERVER && *f->alias != '\0' && *f->instance == '\0')
		return err_set(err, ERR_INVALID,
		    "%s requires -i, and takes no -alias", cmd->name);
	if (cmd->whom == NOBODY && (*f->alias != '\0' || *f->instance != '\0'))
		return err_set(err, ERR_INVALID, "%s applies to all clusters, "
		    "and takes neither -alias nor -i", cmd->name);
	return ERR_NONE;
}

/* Scripts for orchestrator 3 may pass the same flags to every command. */
static void
warn_unused(const struct command *cmd, const struct flags *f)
{
	static const char *const arguments[] = { "i", "alias", "d", "s", "owner",
		"reason", "duration", "pattern", "pool", "hostname", "binlog",
		"statement", "promotion-rule", "tag", "setting", "file", "strict" };

	for (size_t i = 0; i < MEM_COUNT(arguments); i++) {
		const char *flag = arguments[i];
		bool used = takes(cmd, strcmp(flag, "s") == 0 ? "d" : flag);

		if (strcmp(flag, "i") == 0)
			used = cmd->whom != NOBODY;
		else if (strcmp(flag, "alias") == 0)
			used |= cmd->whom == CLUSTER || cmd->whom == ANY;
		else if (strcmp(flag, "strict") == 0)
			used |= cmd->own == own_check_config;
		if (!used && flags_given(f, flag) && *flags_text(f, flag) != '\0')
			log_line(LOG_WARNING, "%s ignores -%s", cmd->name, flag);
	}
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
	    *f->owner != '\0' ? f->owner : user_name(), &arena, &err);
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
	if (daemon_sync(&run.daemon, &run.err) != ERR_NONE) {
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
	const struct command *cmd = find(f->command);
	struct err err = ERR_INIT;
	const char *similar;

	if (cmd != NULL && check_flags(cmd, f, &err) != ERR_NONE) {
		log_line(LOG_ERROR, "%s", err.text);
		return 1;
	}
	if (*f->snapshot != '\0')
		return snapshot_command(f, source);
	if (cmd != NULL) {
		warn_unused(cmd, f);
		return cmd->own != NULL ? cmd->own(f, source)
					: run_op(f, cmd, source);
	}
	if (comes_later(f->command)) {
		log_line(LOG_ERROR, "%s is not supported",
		    f->command);
		return 1;
	}
	similar = most_similar(f->command);
	log_line(LOG_ERROR, "Unknown command: \"%s\". %s%s%s\"orchestrator "
	    "help\" lists the commands", f->command,
	    similar != NULL ? "Did you mean " : "",
	    similar != NULL ? similar : "", similar != NULL ? "? " : "");
	return 1;
}
