/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Programs: an actor of the service thread for each, so that neither starting
 * one nor waiting for its end holds up a worker.
 *
 *	SYS_EXEC --started--> SYS_IO (output), SYS_LIMIT (kill the group),
 *	SYS_SIGNAL (some child ended: mine?) --> SYS_CHILD to who asked, end
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "runtime/rt.h"

enum {
	READ_BYTES = 16384,
	READS_MAX = 16,	    /* in one turn */
	REPORT_MAX = 256,   /* a longer line is ordinary output */
	WORDS_MAX = 65536,  /* argv or envp */
};

struct child {
	struct ask ask; /* who started it, under which number */
	pid_t pid;	/* its group too; 0: not started */
	int out;	/* stdout and stderr come here; -1: closed */
	pid_t watcher;	/* of the lifeline; 0: none */
	bool timed_out;
	size_t output_max;
	struct buf output;
	char *prefix;	   /* of reports; NULL: there are none */
	struct buf line;   /* the current line, while it may be a report */
	bool ordinary;	   /* the current line is not a report */
	struct buf report; /* the latest one that has not been sent */
};

/* ---- starting ---- */

/* NULL-ended; the words stay where they are, in the message. */
static const char **
read_words(struct pcur *c)
{
	size_t n = pcur_array(c);
	const char **word;

	assert(n <= WORDS_MAX);
	word = mem_zalloc((n + 1) * sizeof word[0]);
	for (size_t i = 0; i < n; i++)
		word[i] = pcur_cstr(c);
	return word;
}

static void
set_attributes(posix_spawnattr_t *attr)
{
	sigset_t set;

	posix_spawnattr_init(attr);
	posix_spawnattr_setflags(attr, POSIX_SPAWN_SETPGROUP |
		POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK);
	posix_spawnattr_setpgroup(attr, 0);
	sigfillset(&set);
	posix_spawnattr_setsigdefault(attr, &set);
	sigemptyset(&set);
	posix_spawnattr_setsigmask(attr, &set);
}

static void
set_actions(posix_spawn_file_actions_t *fa, int out)
{
	posix_spawn_file_actions_init(fa);
	posix_spawn_file_actions_addopen(fa, 0, "/dev/null", O_RDONLY, 0);
	posix_spawn_file_actions_adddup2(fa, out, 1);
	posix_spawn_file_actions_adddup2(fa, out, 2);
#ifdef HAVE_POSIX_SPAWN_FILE_ACTIONS_ADDCLOSEFROM_NP
	posix_spawn_file_actions_addclosefrom_np(fa, 3);
#endif
}

/* 0, or an errno. */
static int
spawn(struct child *ch, const char **argv, const char **envp)
{
	posix_spawn_file_actions_t fa;
	posix_spawnattr_t attr;
	int end[2], error;

	if (pipe2(end, O_CLOEXEC) != 0)
		return errno;
	set_attributes(&attr);
	set_actions(&fa, end[1]);
	error = posix_spawnp(&ch->pid, argv[0], &fa, &attr,
	    (char *const *)(uintptr_t)argv, (char *const *)(uintptr_t)envp);
	posix_spawn_file_actions_destroy(&fa);
	posix_spawnattr_destroy(&attr);
	close(end[1]);
	if (error != 0) {
		close(end[0]);
		ch->pid = 0;
		return error;
	}
	fcntl(end[0], F_SETFL, O_NONBLOCK);
	ch->out = end[0];
	return 0;
}

/*
 * Starts a member of the child's process group that sends TERM to the group at
 * the end of the lifeline. Returns 0, or an errno.
 */
static int
start_watcher(struct child *ch, int lifeline)
{
	static const char *const argv[] = { "sh", "-c",
		"read -r line; kill -TERM 0", NULL };
	posix_spawn_file_actions_t fa;
	posix_spawnattr_t attr;
	int error;

	set_attributes(&attr);
	posix_spawnattr_setpgroup(&attr, ch->pid);
	posix_spawn_file_actions_init(&fa);
	posix_spawn_file_actions_adddup2(&fa, lifeline, 0);
#ifdef HAVE_POSIX_SPAWN_FILE_ACTIONS_ADDCLOSEFROM_NP
	posix_spawn_file_actions_addclosefrom_np(&fa, 3);
#endif
	error = posix_spawn(&ch->watcher, "/bin/sh", &fa, &attr,
	    (char *const *)(uintptr_t)argv, environ);
	posix_spawn_file_actions_destroy(&fa);
	posix_spawnattr_destroy(&attr);
	if (error != 0)
		ch->watcher = 0;
	return error;
}

/* ---- its end ---- */

/* What the child has left in the background may keep running. */
static void
end_watcher(struct child *ch)
{
	if (ch->watcher == 0)
		return;
	kill(ch->watcher, SIGKILL);
	while (waitpid(ch->watcher, NULL, 0) < 0 && errno == EINTR)
		;
	ch->watcher = 0;
}

static void
send_state(struct child *ch, struct ctx *ctx, int status, bool running)
{
	const struct buf *text = running ? &ch->report : &ch->output;
	struct cell *c = cell_take(ctx);

	c->to = ch->ask.from;
	c->from = act_self(ctx);
	c->serial = ch->ask.serial;
	c->type = SYS_CHILD;
	c->kind = MSG_ANS;
	buf_reset(&c->body);
	pack_array(&c->body, 5);
	pack_uint(&c->body, ch->ask.serial);
	pack_int(&c->body, status);
	pack_bool(&c->body, ch->timed_out);
	pack_bool(&c->body, running);
	pack_bin(&c->body, text->data, text->len);
	core_send(ctx, c);
}

/* Drops the oldest bytes beyond the bound, because an error is printed last. */
static void
keep_output(struct child *ch, const char *bytes, size_t n)
{
	struct buf tail = { 0 };

	if (n > 0)
		buf_add(&ch->output, bytes, n);
	if (ch->output.len <= ch->output_max)
		return;
	buf_add(&tail, ch->output.data + ch->output.len - ch->output_max,
	    ch->output_max);
	buf_fini(&ch->output);
	ch->output = tail;
}

static void
report(struct child *ch, struct ctx *ctx, int status)
{
	keep_output(ch, ch->line.data, ch->line.len);
	send_state(ch, ctx, status, false);
	act_exit(ctx);
}

/* Takes a part of one line; "ends": it includes the newline. */
static void
sort_line(struct child *ch, const char *bytes, size_t n, bool ends)
{
	size_t prefix = strlen(ch->prefix);

	buf_add(&ch->line, bytes, n);
	ch->ordinary |= ch->line.len > REPORT_MAX ||
	    strncmp(buf_text(&ch->line), ch->prefix,
		ch->line.len < prefix ? ch->line.len : prefix) != 0;
	if (ch->ordinary) {
		keep_output(ch, ch->line.data, ch->line.len);
	} else if (ends) {
		buf_reset(&ch->report);
		buf_add(&ch->report, ch->line.data + prefix,
		    ch->line.len - prefix - 1);
	} else {
		return;
	}
	buf_reset(&ch->line);
	ch->ordinary = !ends;
}

static void
take_output(struct child *ch, const char *bytes, size_t n)
{
	if (ch->prefix == NULL) {
		keep_output(ch, bytes, n);
		return;
	}
	while (n > 0) {
		const char *end = memchr(bytes, '\n', n);
		size_t part = end != NULL ? (size_t)(end + 1 - bytes) : n;

		sort_line(ch, bytes, part, end != NULL);
		bytes += part;
		n -= part;
	}
}

/* True when more may come. */
static bool
read_some(struct child *ch)
{
	char bytes[READ_BYTES];
	ssize_t n = 0;

	for (int i = 0; i < READS_MAX; i++) {
		n = read(ch->out, bytes, sizeof bytes);
		if (n <= 0)
			break;
		take_output(ch, bytes, (size_t)n);
	}
	return n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR));
}

static void
close_output(struct child *ch, struct ctx *ctx)
{
	if (ch->out < 0)
		return;
	act_io(ctx, ch->out, 0);
	close(ch->out);
	ch->out = -1;
}

/* ---- messages ---- */

static void
on_exec(struct child *ch, struct ctx *ctx, const struct msg *m)
{
	const char **argv, **envp, *prefix;
	struct pcur c;
	dur_t limit;
	int error, lifeline;

	pcur_init(&c, m->body.data, m->body.len);
	pcur_array(&c);
	limit = DUR_US(pcur_int(&c));
	ch->output_max = pcur_uint(&c);
	lifeline = (int)pcur_int(&c);
	prefix = pcur_cstr(&c);
	ch->prefix = prefix != NULL ? mem_strdup(prefix) : NULL;
	argv = read_words(&c);
	envp = read_words(&c);
	assert(pcur_done(&c) && argv[0] != NULL);
	ch->ask = ask_of(m);
	act_signal(ctx, SIGCHLD);
	error = spawn(ch, argv, envp);
	if (error == 0 && lifeline > 0 && start_watcher(ch, lifeline) != 0)
		kill(-ch->pid, SIGKILL);
	if (lifeline > 0)
		close(lifeline);
	mem_free(argv);
	mem_free(envp);
	if (error != 0) {
		buf_str(&ch->output, strerror(error));
		report(ch, ctx, -1);
		return;
	}
	act_io(ctx, ch->out, EPOLLIN);
	act_timer(ctx, limit, SYS_LIMIT);
}

static void
on_output(struct child *ch, struct ctx *ctx)
{
	if (read_some(ch))
		act_io(ctx, ch->out, EPOLLIN);
	else
		close_output(ch, ctx);
	if (ch->report.len > 0)
		send_state(ch, ctx, 0, true);
	buf_reset(&ch->report);
}

static void
on_limit(struct child *ch)
{
	assert(ch->pid > 0);
	ch->timed_out = true;
	kill(-ch->pid, SIGKILL);
}

/*
 * A process that the child left in the background would die of SIGPIPE at its
 * next output. An orphaned cat reads the pipe instead, also after we have exited.
 */
static void
discard_output(int out)
{
	static const char *const argv[] = { "sh", "-c",
		"exec 3<&0; cat <&3 >/dev/null 2>&1 &", NULL };
	posix_spawn_file_actions_t fa;
	posix_spawnattr_t attr;
	pid_t pid;

	fcntl(out, F_SETFL, 0);
	set_attributes(&attr);
	posix_spawn_file_actions_init(&fa);
	posix_spawn_file_actions_adddup2(&fa, out, 0);
#ifdef HAVE_POSIX_SPAWN_FILE_ACTIONS_ADDCLOSEFROM_NP
	posix_spawn_file_actions_addclosefrom_np(&fa, 3);
#endif
	if (posix_spawn(&pid, "/bin/sh", &fa, &attr,
	    (char *const *)(uintptr_t)argv, environ) == 0)
		while (waitpid(pid, NULL, 0) < 0 && errno == EINTR)
			;
	posix_spawn_file_actions_destroy(&fa);
	posix_spawnattr_destroy(&attr);
}

/*
 * Some child ended.  What a grandchild in the background still writes is not
 * waited for.
 */
static void
on_ended(struct child *ch, struct ctx *ctx)
{
	int status;

	if (ch->pid == 0 || waitpid(ch->pid, &status, WNOHANG) != ch->pid)
		return;
	ch->pid = 0;
	end_watcher(ch);
	if (ch->out >= 0 && read_some(ch))
		discard_output(ch->out);
	close_output(ch, ctx);
	report(ch, ctx, status);
}

static void
child_handle(void *self, struct ctx *ctx, struct msg *m)
{
	struct child *ch = self;

	switch (m->type) {
	case SYS_EXEC: on_exec(ch, ctx, m); break;
	case SYS_IO: on_output(ch, ctx); break;
	case SYS_LIMIT: on_limit(ch); break;
	case SYS_SIGNAL: on_ended(ch, ctx); break;
	default: act_unexpected(ctx, m);
	}
}

static void
child_init(void *self, struct ctx *ctx, const void *arg)
{
	struct child *ch = self;

	(void)ctx;
	(void)arg;
	ch->out = -1;
	buf_init(&ch->output);
	buf_init(&ch->line);
	buf_init(&ch->report);
}

/* Stopping: nobody would enforce its limit any more. */
static void
child_fini(void *self, struct ctx *ctx)
{
	struct child *ch = self;

	(void)ctx;
	if (ch->out >= 0)
		close(ch->out);
	if (ch->pid > 0) {
		kill(-ch->pid, SIGKILL);
		while (waitpid(ch->pid, NULL, 0) < 0 && errno == EINTR)
			;
	}
	end_watcher(ch);
	buf_fini(&ch->output);
	buf_fini(&ch->line);
	buf_fini(&ch->report);
	mem_free(ch->prefix);
}

static const struct actor_class child_class = {
	.name = "child",
	.size = sizeof(struct child),
	.init = child_init,
	.handle = child_handle,
	.fini = child_fini,
};

/* ---- asking for one ---- */

static void
pack_words(struct buf *b, const char *const *word)
{
	size_t n = 0;

	while (word != NULL && word[n] != NULL)
		n++;
	assert(n <= WORDS_MAX);
	pack_array(b, n);
	for (size_t i = 0; i < n; i++)
		pack_cstr(b, word[i]);
}

uint32_t
child_exec(struct ctx *ctx, const struct exec_arg *arg)
{
	const struct core *core = ctx->core;
	struct actor *self = ctx->self;
	struct buf *b = act_body(ctx);
	struct cell *c;

	assert(arg->limit.us > 0);
	pack_array(b, 6);
	pack_int(b, arg->limit.us);
	pack_uint(b, arg->output_max);
	pack_int(b, arg->lifeline);
	pack_cstr(b, arg->report_prefix);
	pack_words(b, arg->argv);
	pack_words(b, arg->envp);
	c = ctx->draft;
	ctx->draft = NULL;
	if (++self->serial == 0)
		self->serial = 1;
	c->serial = self->serial;
	c->from = self->self;
	c->type = SYS_EXEC;
	c->kind = MSG_ANS;
	c->to = core_spawn(ctx, &child_class, NULL, core->places);
	core_send(ctx, c);
	return self->serial;
}
