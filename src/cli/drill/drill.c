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
/* The verification waits for a primary for so many timeouts. */
enum { VERIFICATION_TIMEOUTS = 12 };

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
	say("%u clients commit %u rows a second for %" PRId64 " s.", o->clients,
	    o->rate, o->duration.us / DUR_S(1).us);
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
	while (!is_interrupted_within(TICK)) {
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

static void
verify(struct drill *d)
{
	dur_t limit = DUR_US(VERIFICATION_TIMEOUTS * d->options.timeout.us);
	mono_t until = mono_add(drill_now(), limit);

	drill_verify(d);
	if (!d->verification.complete)
		say("Waiting up to %" PRId64
		    " s for a primary, to verify the rows. Ctrl-C ends the wait.",
		    limit.us / DUR_S(1).us);
	while (!d->verification.complete && drill_now().us < until.us &&
	       !is_interrupted_within(TICK))
		drill_verify(d);
}

static enum drill_status
run(struct drill *d)
{
	struct err err = ERR_INIT;
	struct buf report = { 0 };

	block_interrupts();
	if (drill_create_table(d, &err) != ERR_NONE) {
		say("drill: cannot create the table %s: %s", d->table,
		    err.text);
		/* A statement that has timed out can still have succeeded. */
		drill_drop_table(d, NULL);
		return DRILL_UNVERIFIED;
	}
	say("Writing to %s. Ctrl-C ends the drill early.", d->table);
	write_rows(d);
	verify(d);
	if (drill_drop_table(d, &err) != ERR_NONE)
		say("drill: cannot drop the table (%s). Run on the primary: DROP TABLE %s",
		    err.text, d->table);
	drill_report(d, &report);
	fputs(buf_text(&report), stdout);
	buf_fini(&report);
	for (unsigned i = 0; i < d->options.clients; i++)
		mem_free(d->client[i].unknown);
	return drill_status(d);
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
