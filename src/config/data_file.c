/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The SQLite file of a configuration without SQLite3DataFile. Earlier releases
 * chose it by user and environment, so there are several candidates. An
 * existing file is always preferred to a new one; see doc/backup.md.
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "config/build.h"

#define SERVICE_USER "orchestrator"
#define FILE_NAME "/orchestrator.db"
#define BELOW_HOME "/.local/state/orchestrator" FILE_NAME
/* The unit's StateDirectory, whatever --localstatedir was. */
#define UNIT_DIRECTORY "/var/lib/orchestrator"

enum { CANDIDATES_MAX = 8, PASSWD_BYTES = 4096 };

struct candidate {
	const char *path;
	dev_t device;
	ino_t inode;
	int64_t written_ns;
	int64_t
	    first_daemon_ns; /* of its lock file; 0: only commands used it */
};

struct search {
	struct arena *arena;
	struct candidate found[CANDIDATES_MAX];
	size_t n;
	const char
	    *denied; /* a file of the service that this user cannot use */
};

static const char *
absolute_variable(const char *name)
{
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): no thread sets variables */
	const char *value = getenv(name);

	return value != NULL && value[0] == '/' ? value : NULL;
}

/* The first StateDirectory of the systemd unit that runs us, or NULL. */
static const char *
state_directory(struct arena *a)
{
	const char *list = absolute_variable("STATE_DIRECTORY");

	return list != NULL ? arena_strndup(a, list, strcspn(list, ":")) : NULL;
}

/* NULL for root, and for a user without a home. */
static const char *
personal_file(struct arena *a)
{
	const char *state = absolute_variable("XDG_STATE_HOME");
	const char *home = absolute_variable("HOME");

	if (geteuid() == 0 || (state == NULL && home == NULL))
		return NULL;
	if (state != NULL)
		return arena_printf(a, "%s/orchestrator" FILE_NAME, state);
	return arena_printf(a, "%s" BELOW_HOME, home);
}

static bool
is_own_directory(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && st.st_uid == geteuid();
}

/* Where a new store is created. */
static const char *
new_file(struct arena *a)
{
	const char *state = state_directory(a), *personal = personal_file(a);

	/* A command outside the unit would not find any other directory. */
	if (state != NULL && strcmp(strrchr(state, '/'), "/orchestrator") == 0)
		return arena_printf(a, "%s" FILE_NAME, state);
	if (personal == NULL || is_own_directory(config_state_directory))
		return arena_printf(a, "%s" FILE_NAME, config_state_directory);
	return is_own_directory(UNIT_DIRECTORY) ? UNIT_DIRECTORY FILE_NAME
						: personal;
}

/* The modification time of path + suffix; 0 if there is no such file. */
static int64_t
modified_ns(struct search *s, const char *path, const char *suffix)
{
	struct stat st;

	if (stat(arena_printf(s->arena, "%s%s", path, suffix), &st) != 0)
		return 0;
	return st.st_mtim.tv_sec * INT64_C(1000000000) + st.st_mtim.tv_nsec;
}

static void
consider(struct search *s, const char *path)
{
	int64_t file, log;
	struct stat st;

	if (stat(path, &st) != 0 ||
	    faccessat(AT_FDCWD, path, R_OK, AT_EACCESS) != 0) {
		if (errno == EACCES && s->denied == NULL)
			s->denied = path;
		return;
	}
	for (size_t i = 0; i < s->n; i++)
		if (s->found[i].device == st.st_dev &&
		    s->found[i].inode == st.st_ino)
			return;
	file = modified_ns(s, path, "");
	log = modified_ns(s, path, "-wal");
	s->found[s->n++] = (struct candidate){ .path = path,
		.device = st.st_dev,
		.inode = st.st_ino,
		.written_ns = file > log ? file : log,
		.first_daemon_ns = modified_ns(s, path, "-daemon") };
}

/* The unit of one release made its state directory the home directory. */
static void
consider_directory(struct search *s, const char *directory)
{
	consider(s, arena_printf(s->arena, "%s" FILE_NAME, directory));
	consider(s, arena_printf(s->arena, "%s" BELOW_HOME, directory));
}

static void
find_candidates(struct search *s)
{
	const char *personal = personal_file(s->arena);
	const char *state = state_directory(s->arena);
	struct passwd entry, *user = NULL;
	char bytes[PASSWD_BYTES];

	if (personal != NULL)
		consider(s, personal);
	if (state != NULL)
		consider_directory(s, state);
	consider_directory(s, UNIT_DIRECTORY);
	consider_directory(s, config_state_directory);
	getpwnam_r(SERVICE_USER, &entry, bytes, sizeof bytes, &user);
	if (user != NULL)
		consider(
		    s, arena_printf(s->arena, "%s" BELOW_HOME, user->pw_dir));
}

/* A daemon's file comes before one that only commands have used. */
static bool
is_preferred(const struct candidate *a, const struct candidate *b)
{
	if ((a->first_daemon_ns != 0) != (b->first_daemon_ns != 0))
		return a->first_daemon_ns != 0;
	return a->written_ns > b->written_ns;
}

static const struct candidate *
choose(const struct search *s, bool is_service)
{
	const char *personal = personal_file(s->arena);
	const struct candidate *best = &s->found[0];

	/* An ordinary user's own daemon must not move to the service's file. */
	if (!is_service && strcmp(best->path, personal) == 0 &&
	    best->first_daemon_ns != 0)
		return best;
	for (size_t i = 1; i < s->n; i++)
		if (is_preferred(&s->found[i], best))
			best = &s->found[i];
	return best;
}

static void
report_others(struct config *c, const struct search *s,
    const struct candidate *chosen, bool is_service)
{
	for (size_t i = 0; i < s->n; i++) {
		const struct candidate *other = &s->found[i];

		if (other == chosen)
			continue;
		/* The daemon went back to an older file, or a command wrote. */
		if (is_service &&
		    other->first_daemon_ns > chosen->first_daemon_ns)
			c->rules.data_file_conflict = other->path;
		config_note(c, LOG_WARNING,
		    "SQLite3DataFile is not set, and there are two backend databases: "
		    "%s %s, and %s is not read. "
		    "Former primaries that only the second one knows are not fenced. "
		    "Set SQLite3DataFile, or move the unused file away",
		    chosen->path,
		    c->rules.data_file_conflict != NULL
			? "was written last, but no file is opened"
			: "is used",
		    other->path);
	}
}

const char *
config_default_data_file(struct config *c)
{
	struct search s = { .arena = &c->arena };
	const char *path = new_file(s.arena),
		   *personal = personal_file(s.arena);
	bool is_service = personal == NULL || strcmp(path, personal) != 0 ||
			  state_directory(s.arena) != NULL;

	find_candidates(&s);
	if (s.n > 0) {
		const struct candidate *chosen = choose(&s, is_service);

		report_others(c, &s, chosen, is_service);
		path = chosen->path;
	}
	if (s.denied != NULL && strcmp(path, s.denied) != 0)
		config_note(c, LOG_WARNING,
		    "SQLite3DataFile is not set: using %s, because this user cannot read %s. "
		    "For the state of the service, run as the user " SERVICE_USER
		    ", or use orchestrator-client",
		    path, s.denied);
	return path;
}

void
config_note_unused_data_file(struct config *c)
{
	struct search s = { .arena = &c->arena };

	if (strcmp(c->sqlite3_data_file, ":memory:") == 0 ||
	    access(c->sqlite3_data_file, F_OK) == 0)
		return;
	find_candidates(&s);
	if (s.n > 0)
		config_note(c, LOG_NOTICE,
		    "SQLite3DataFile %s does not exist and starts empty. "
		    "The existing backend database %s is not read",
		    c->sqlite3_data_file, choose(&s, true)->path);
}
