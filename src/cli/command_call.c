/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One call of a command's operation: sets its arguments from the flags, runs it
 * in this process or in the daemon, and prints the answer.
 */
#include "config.h"

#include "cli/command_impl.h"

#include <stdio.h>
#include <string.h>

#include "actors/consensus/consensus.h"
#include "base/mem.h"
#include "cli/bar.h"
#include "cli/print.h"
#include "cli/remote.h"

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
	run->storage = (int)reply->storage;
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

void
command_set_key(
    struct op_call *call, const char *host, const char *port, struct key key)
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
		command_set_key(call, "belowHost", "belowPort", key);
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
		{ "d", "force-master-takeover",
		    "Cannot deduce destination, the instance to promote in place of the master. " },
		{ "d",
		    "can-replicate-from correlate-binlog-pos correlate-relaylog-pos",
		    "Cannot deduce target instance: " },
		{ "d", "", "Cannot deduce destination: " },
		{ "reason",
		    "ack-all-recoveries ack-cluster-recoveries ack-instance-recoveries",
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
			command_has_word(rows[i].commands, command)))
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
		    v3_missing_flag(run->cmd->name, flag), run->cmd->name,
		    flag);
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
	if (run->f->accept_loss)
		op_arg_set(call, "accept-loss", "true");
	for (const char *s = run->cmd->arguments;
	     *s != '\0' && code == ERR_NONE;) {
		size_t n = strcspn(s, " ");

		code = set_argument(run, call, s, n);
		s += n + strspn(s + n, " ");
	}
	/* The daemon's route needs the owner, which defaults to this user. */
	if (command_has_word(run->cmd->arguments, "owner=owner") &&
	    run->f->owner[0] == '\0')
		op_arg_set(call, "owner", command_user());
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

/* node: NULL for the one here.  false: nobody has seen it; why is in run->err.
 */
static bool
ask_daemon(struct run *run, struct op_call *call, const char *node)
{
	struct buf path = { 0 }, answer = { 0 };

	if (run->f->skip_unresolve || run->f->skip_unresolve_check)
		err_set(&run->err, ERR_UNREACHABLE,
		    "-skip-unresolve and -skip-unresolve-check cannot be passed to the daemon");
	else if (!remote_listens(run->daemon.config) || !op_path(call, &path))
		err_set(&run->err, ERR_UNREACHABLE,
		    "cannot send the command to the daemon");
	else if (remote_get(run->daemon.config, node, buf_text(&path), &answer,
		     &run->err) == ERR_NONE)
		print_remote(run, &answer);
	buf_fini(&path);
	buf_fini(&answer);
	return run->err.code != ERR_UNREACHABLE;
}

/*
 * Of a shared database the active node does what it would do for others as
 * well. false: there is none, or another kind of store.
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
	left =
	    r != NULL && r->by_lease && !r->leads && r->leader_uri[0] != '\0';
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
		log_line(LOG_WARNING,
		    "%s. Running the command without the daemon",
		    run->err.text);
	err_clear(&run->err);
	return false;
}

/* A running daemon applies a change, such as a pause, even if it cannot store
 * it. */
static void
retry_in_daemon(struct run *run, struct op_call *call)
{
	struct err not_stored = run->err;

	/* With OP_LOCKS, left_to_daemon() has tried already. */
	if ((op_flags(op_of(call)) & (OP_PROXIED | OP_LOCKS)) != OP_PROXIED ||
	    run->daemon.app.noop || !remote_runs(run->daemon.config))
		return;
	log_line(
	    LOG_WARNING, "Cannot store the change. Sending it to the daemon");
	err_clear(&run->err);
	if (!ask_daemon(run, call, NULL))
		run->err = not_stored;
}

enum err_code
command_call(struct run *run, struct op_call *call)
{
	struct op_who who = { .authorized = true,
		.user = command_user(),
		.client = "command line" };

	err_clear(&run->err);
	run->done = false;
	op_who_set(call, &who);
	if (set_arguments(run, call) == ERR_NONE && !left_to_daemon(run, call))
		wait_for(run, call);
	if (run->done && run->storage == REPLY_NOT_STORED)
		retry_in_daemon(run, call);
	ops_close(call);
	if (run->steps > 1)
		bar_hide();
	fputs(buf_text(&run->out), stdout);
	fflush(stdout);
	buf_reset(&run->out);
	return run->err.code;
}
