/* SPDX-License-Identifier: Apache-2.0 */
/* The sequence of a drill; see drill.h. All but the report goes to standard
 * error. */
#include "config.h"

#include "cli/drill/drill.h"

#include <inttypes.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"

#define TICK DUR_MS(100)
#define PROGRESS_ON_TERMINAL DUR_S(1)
#define PROGRESS_IN_LOG DUR_S(10)
/* The verification and the DROP are each tried for so many timeouts. */
enum { RETRY_TIMEOUTS = 12 };

static sigset_t interrupts;

static __attribute__((format(printf, 1, 2))) void
say(const char *format, ...)
{
	struct buf line = { 0 };
	va_list arguments;

	va_start(arguments, format);
	buf_vprintf(&line, format, arguments);
	va_end(arguments);
	text_sanitize(line.data, "");
	fprintf(stderr, "%s\n", line.data);
	buf_fini(&line);
}

static bool
is_confirmed(const struct drill_options *o)
{
	char answer[8];

	say("The drill creates a table in the schema %s, and drops it at the end.",
	    o->schema);
	say("Clients: %u. Commits a second: %u. Duration: %" PRId64 " s.",
	    o->clients, o->rate, o->duration.us / DUR_S(1).us);
	if (o->cluster[0] != '\0')
		say("It switches the cluster %s over and back, which also pauses your applications.",
		    o->cluster);
	else
		say("It causes no fault. Cause one yourself while it runs.");
	if (o->yes)
		return true;
	if (!isatty(STDIN_FILENO)) {
		say("drill: standard input is not a terminal. Add -yes to proceed");
		return false;
	}
	fputs("Proceed? [y/N] ", stderr);
	return fgets(answer, sizeof answer, stdin) != NULL &&
	       (answer[0] == 'y' || answer[0] == 'Y');
}

/* The threads inherit this, so only is_interrupted_within() sees these signals.
 */
static void
block_interrupts(void)
{
	sigemptyset(&interrupts);
	sigaddset(&interrupts, SIGINT);
	sigaddset(&interrupts, SIGTERM);
	sigaddset(&interrupts, SIGHUP);
	sigaddset(&interrupts, SIGQUIT);
	pthread_sigmask(SIG_BLOCK, &interrupts, NULL);
	signal(SIGPIPE, SIG_IGN);
}

static bool
is_interrupted_within(dur_t time)
{
	return sigtimedwait(&interrupts, NULL,
		   &(struct timespec){ .tv_nsec = time.us * 1000 }) > 0;
}

static void
show_progress(struct drill *d, mono_t now)
{
	const struct observations *seen = &d->seen;
	uint64_t acknowledged, errors;
	bool paused;

	pthread_mutex_lock(&d->lock);
	acknowledged = seen->acknowledged;
	errors = seen->errors;
	paused = mono_sub(now, seen->last_commit).us >= seen->shortest_pause.us;
	pthread_mutex_unlock(&d->lock);
	say("%5" PRId64 " s: %" PRIu64 " commits, %" PRIu64 " errors%s",
	    mono_sub(now, seen->began).us / DUR_S(1).us, acknowledged, errors,
	    paused ? "; writes are paused" : "");
}

static void
write_rows(struct drill *d)
{
	dur_t interval =
	    isatty(STDERR_FILENO) ? PROGRESS_ON_TERMINAL : PROGRESS_IN_LOG;
	bool switches = d->options.cluster[0] != '\0';
	pthread_t switcher;
	mono_t next_progress;

	drill_start_clients(d);
	d->switching = switches;
	if (switches &&
	    pthread_create(&switcher, NULL, drill_switch_over, d) != 0)
		abort();
	next_progress = mono_add(d->seen.began, interval);
	while (!(d->was_interrupted = is_interrupted_within(TICK))) {
		mono_t now = drill_now();

		if (switches ? !d->switching
			     : mono_sub(now, d->seen.began).us >=
				   d->options.duration.us)
			break;
		if (now.us >= next_progress.us) {
			show_progress(d, now);
			next_progress = mono_add(next_progress, interval);
		}
	}
	drill_stop_clients(d);
	if (switches)
		pthread_join(switcher, NULL);
}

/* A failover may still be running. Returns whether the step has succeeded. */
static bool
retry(struct drill *d, const char *what,
    enum err_code (*step)(struct drill *d, struct err *err))
{
	dur_t limit = DUR_US(RETRY_TIMEOUTS * d->options.timeout.us);
	mono_t until = mono_add(drill_now(), limit);
	struct err err = ERR_INIT;

	if (step(d, &err) == ERR_NONE)
		return true;
	say("Cannot %s yet: %s", what, err.text);
	say("Trying again for up to %" PRId64 " s. Ctrl-C ends the wait.",
	    limit.us / DUR_S(1).us);
	while (drill_now().us < until.us && !is_interrupted_within(TICK)) {
		err_clear(&err);
		if (step(d, &err) == ERR_NONE)
			return true;
	}
	return false;
}

/* It also verifies the empty table, which needs the same privileges as the end.
 */
static bool
prepare(struct drill *d)
{
	struct err err = ERR_INIT;

	if (d->options.cluster[0] != '\0' &&
	    drill_find_primary(d, &err) != ERR_NONE)
		say("drill: %s", err.text);
	else if (drill_create_table(d, &err) != ERR_NONE)
		say("drill: cannot create its table in the schema %s: %s",
		    d->options.schema, err.text);
	else if (drill_verify(d, &err) != ERR_NONE)
		say("drill: cannot use its table: %s", err.text);
	return err.code == ERR_NONE;
}

/* A CREATE that has timed out can still succeed after the DROP. */
static void
clean_up(struct drill *d, bool is_primary_known)
{
	struct err err = ERR_INIT;

	if (is_primary_known)
		retry(d, "drop the table", drill_drop_table);
	else
		drill_drop_table(d, &err);
	if (d->table_may_exist || d->create_is_unanswered)
		say("drill: its table may remain. Run on the primary: DROP TABLE IF EXISTS %s",
		    d->table);
	else if (d->client != NULL &&
		 (!is_primary_known || d->verification.lacks_table))
		say("drill: a server that does not replicate may still have the table %s",
		    d->table);
}

static enum drill_status
run(struct drill *d)
{
	struct buf report = { 0 };
	bool is_written;

	block_interrupts();
	if (!prepare(d)) {
		clean_up(d, false);
		return DRILL_UNVERIFIED;
	}
	say("Writing to %s. Ctrl-C ends the drill early.", d->table);
	write_rows(d);
	clean_up(d, retry(d, "verify the rows", drill_verify));
	drill_report(d, &report);
	is_written =
	    fputs(buf_text(&report), stdout) >= 0 && fflush(stdout) == 0;
	if (!is_written)
		say("drill: cannot write the report: %m");
	buf_fini(&report);
	for (unsigned i = 0; i < d->options.clients; i++)
		mem_free(d->client[i].unknown);
	return is_written || drill_status(d) != DRILL_PASSED ? drill_status(d)
							     : DRILL_UNVERIFIED;
}

int
drill_run(int argc, char **argv)
{
	struct drill *d = mem_zalloc(sizeof *d);
	int status;

	pthread_mutex_init(&d->lock, NULL);
	if (drill_read_options(d, argc, argv, &status))
		status =
		    is_confirmed(&d->options) ? (int)run(d) : DRILL_UNVERIFIED;
	pthread_mutex_destroy(&d->lock);
	mem_free(d->seen.pause);
	arena_fini(&d->arena);
	mem_free(d);
	return status;
}
