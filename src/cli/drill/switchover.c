/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The two switchovers of a drill. orchestrator-client calls the API, because it
 * has the user's addresses, login and CA, and finds the leader.
 */
#include "config.h"

#include <fcntl.h>
#include <jansson.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/drill/drill.h"
#include "control/promotion_command.h"

#define CLIENT "orchestrator-client"

/* Its errors go to the terminal. Returns its process id, or -1. */
static pid_t
start_client(const char *const *arguments, int output)
{
	posix_spawn_file_actions_t files;
	posix_spawnattr_t attributes;
	sigset_t none;
	pid_t pid;

	sigemptyset(&none);
	posix_spawnattr_init(&attributes);
	posix_spawnattr_setsigmask(&attributes, &none);
	/* In its own session, Ctrl-C does not hide the result of a switchover.
	 */
	posix_spawnattr_setflags(
	    &attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSID);
	posix_spawn_file_actions_init(&files);
	posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
	if (posix_spawnp(&pid, CLIENT, &files, &attributes,
		(char *const *)arguments, environ) != 0)
		pid = -1;
	posix_spawn_file_actions_destroy(&files);
	posix_spawnattr_destroy(&attributes);
	return pid;
}

/* Returns its exit status, or -1. */
static int
run_client(const char *const *arguments, struct buf *out)
{
	int channel[2], status = -1;
	ssize_t got;
	pid_t pid;

	if (pipe2(channel, O_CLOEXEC) != 0)
		return -1;
	pid = start_client(arguments, channel[1]);
	close(channel[1]);
	while ((got = read(channel[0], buf_room(out, BUFSIZ), BUFSIZ)) > 0)
		out->len += (size_t)got;
	close(channel[0]);
	if (pid < 0 || waitpid(pid, &status, 0) != pid || !WIFEXITED(status))
		return -1;
	return WEXITSTATUS(status);
}

enum err_code
drill_find_primary(struct drill *d, struct err *err)
{
	const char *cluster = d->options.cluster;
	const char *const arguments[] = { CLIENT, "status", cluster, "--json",
		NULL };
	struct buf answer = { 0 };
	const char *name;
	json_t *status;

	/* Its exit status describes the health of the cluster. */
	run_client(arguments, &answer);
	status = json_loadb(buf_text(&answer), answer.len, 0, NULL);
	name = json_string_value(
	    json_object_get(json_array_get(status, 0), "Primary"));
	if (name != NULL && name[0] != '\0')
		d->first_primary = arena_strdup(&d->arena, name);
	json_decref(status);
	buf_fini(&answer);
	if (d->first_primary != NULL)
		return ERR_NONE;
	return err_set(err, ERR_NOT_FOUND,
	    "-switchover: \"" CLIENT
	    " status %s\" has failed, or names no primary",
	    cluster);
}

/* With the candidate NULL, orchestrator chooses one. */
static bool
switch_to(const char *cluster, const char *candidate)
{
	const char *const arguments[] = { CLIENT, "-c",
		promotion_name(PROMOTION_SWITCHOVER), "-a", cluster,
		candidate != NULL ? "-d" : NULL, candidate, NULL };
	struct buf answer = { 0 };
	int status = run_client(arguments, &answer);

	buf_fini(&answer);
	return status == 0;
}

static bool
await_turn(struct drill *d, mono_t since)
{
	drill_sleep_until(
	    d, mono_add(since, DUR_US(d->options.duration.us / 3)));
	return !d->stopping;
}

void *
drill_switch_over(void *drill)
{
	struct drill *d = drill;
	const char *cluster = d->options.cluster;
	struct err *err = &d->switchover_error;

	if (!await_turn(d, d->seen.began))
		err_set(err, ERR_SERVER,
		    "the drill has ended before its first switchover");
	else if (!switch_to(cluster, NULL))
		err_set(err, ERR_SERVER,
		    "the switchover from %s was not completed. Check " CLIENT
		    " status %s",
		    d->first_primary, cluster);
	else if (!await_turn(d, drill_now()) ||
		 !switch_to(cluster, d->first_primary))
		err_set(err, ERR_SERVER,
		    "the switchover back was not completed. Run " CLIENT
		    " switchover %s --to %s",
		    cluster, d->first_primary);
	else
		await_turn(d, drill_now());
	d->switching = false;
	return NULL;
}
