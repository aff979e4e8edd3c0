/* SPDX-License-Identifier: Apache-2.0 */
/* The files that orchestrator setup writes, and setup -install; see setup.h. */
#include "config.h"

#include "cli/setup.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "config/file.h"

enum {
	MODE_OWNER = 0600,
	MODE_SERVICE = 0640,
	MODE_ALL = 0644,
	MODE_PRIVATE_DIRECTORY = 0700,
	MODE_PUBLIC_DIRECTORY = 0755,
};

/* The configuration is last, because it names the other files. */
const struct node_file_info node_files[NODE_FILES] = {
	[NODE_FILE_CA] = { "ca.pem", "/etc/orchestrator/ca.pem", READ_BY_ALL },
	[NODE_FILE_KEY] = { "node.key", "/etc/orchestrator/node.key",
	    READ_BY_SERVICE },
	[NODE_FILE_CERTIFICATE] = { "node.pem", "/etc/orchestrator/node.pem",
	    READ_BY_ALL },
	[NODE_FILE_CLIENT] = { "client.conf", "/etc/orchestrator/client.conf",
	    READ_BY_ALL },
	[NODE_FILE_LOGIN] = { "client-login.conf",
	    "/etc/orchestrator/client-login.conf", READ_BY_SERVICE },
	[NODE_FILE_HAPROXY_VARIABLES] = { "haproxy.env",
	    "/etc/orchestrator/haproxy.env", READ_BY_OWNER },
	[NODE_FILE_HAPROXY_UNIT] = { "haproxy-service.conf",
	    "/etc/systemd/system/haproxy.service.d/orchestrator.conf",
	    READ_BY_ALL },
	[NODE_FILE_CONFIGURATION] = { "orchestrator.conf.json",
	    "/etc/orchestrator.conf.json", READ_BY_SERVICE },
};

enum err_code
setup_read_file(
    struct setup *s, const char *path, const char **text, struct err *err)
{
	struct err why = ERR_INIT;
	size_t len;
	char *data = file_read(path, CONFIG_FILE_MAX, false, &len, &why);

	*text = data != NULL ? arena_strdup(&s->arena, data) : NULL;
	mem_free(data);
	if (why.code != ERR_NONE && why.code != ERR_NOT_FOUND)
		return err_set(err, why.code, "cannot read %s", why.text);
	return ERR_NONE;
}

enum err_code
setup_check_key_is_kept(
    struct setup *s, const char *path, const char *key, struct err *err)
{
	const char *existing;

	if (setup_read_file(s, path, &existing, err) != ERR_NONE)
		return err->code;
	if (existing != NULL && strcmp(existing, key) != 0 && !s->flags->force)
		return err_set(err, ERR_EXISTS,
		    "%s is a different private key, so nothing was written. "
		    "To install the new key and keep that file as %s.old, add -force",
		    path, path);
	return ERR_NONE;
}

/* Creates the missing directories above the file. */
static enum err_code
make_directories(
    struct setup *s, const char *path, mode_t mode, struct err *err)
{
	for (const char *end = path; (end = strchr(end + 1, '/')) != NULL;) {
		const char *directory =
		    arena_strndup(&s->arena, path, (size_t)(end - path));

		/* chmod() undoes the umask. */
		if (mkdir(directory, mode) == 0 ? chmod(directory, mode) != 0
						: errno != EEXIST)
			return err_set(
			    err, ERR_IO, "cannot create %s: %m", directory);
	}
	return ERR_NONE;
}

/* "previous" is the file that this one replaces, or NULL. */
static void
set_readers(int fd, enum file_readers readers, const struct stat *previous)
{
	/* NOLINTNEXTLINE(concurrency-mt-unsafe) */
	const struct passwd *service = getpwnam("orchestrator");

	fchmod(fd, readers == READ_BY_ALL ? MODE_ALL : MODE_OWNER);
	if (readers != READ_BY_SERVICE && readers != READ_AS_BEFORE)
		return;
	/* A daemon that runs as another user must still be able to read it. */
	if (readers == READ_AS_BEFORE && previous != NULL &&
	    fchown(fd, previous->st_uid, previous->st_gid) == 0) {
		fchmod(fd, previous->st_mode & (S_IRWXU | S_IRWXG));
		if (previous->st_uid != 0 || previous->st_gid != 0)
			return;
	}
	if (service != NULL && geteuid() == 0 &&
	    fchown(fd, 0, service->pw_gid) == 0)
		fchmod(fd, MODE_SERVICE);
}

static enum err_code
keep_copy(struct setup *s, const char *path, struct err *err)
{
	const char *old = arena_printf(&s->arena, "%s.old", path);
	struct stat taken;

	for (unsigned n = 2; lstat(old, &taken) == 0; n++)
		old = arena_printf(&s->arena, "%s.old%u", path, n);
	if (link(path, old) != 0)
		return err_set(
		    err, ERR_IO, "cannot rename %s to %s: %m", path, old);
	printf("# The previous %s is now %s\n", path, old);
	return ERR_NONE;
}

/* A rename replaces the file, so an error leaves the previous one in place. */
enum err_code
setup_write_file(struct setup *s, const char *path, const char *text,
    enum file_readers readers, struct err *err)
{
	char *temporary = arena_printf(&s->arena, "%s.XXXXXX", path);
	ssize_t len = (ssize_t)strlen(text);
	struct stat status;
	bool exists = lstat(path, &status) == 0;
	const char *previous;
	int fd;

	if (exists && !S_ISREG(status.st_mode))
		return err_set(
		    err, ERR_INVALID, "%s is not a regular file", path);
	setup_read_file(s, path, &previous, NULL);
	fd = mkostemp(temporary, O_CLOEXEC);
	if (fd < 0)
		return err_set(err, ERR_IO, "cannot create %s: %m", path);
	set_readers(fd, readers, exists ? &status : NULL);
	if (write(fd, text, (size_t)len) != len || fsync(fd) != 0)
		err_set(err, ERR_IO, "cannot write %s: %m", path);
	close(fd);
	if (err->code == ERR_NONE && exists &&
	    (previous == NULL || strcmp(previous, text) != 0))
		keep_copy(s, path, err);
	if (err->code == ERR_NONE && rename(temporary, path) != 0)
		err_set(err, ERR_IO, "cannot replace %s: %m", path);
	if (err->code != ERR_NONE)
		unlink(temporary);
	return err->code;
}

enum err_code
setup_write_private_file(
    struct setup *s, const char *path, const char *text, struct err *err)
{
	if (make_directories(s, path, MODE_PRIVATE_DIRECTORY, err) != ERR_NONE)
		return err->code;
	return setup_write_file(s, path, text, READ_BY_OWNER, err);
}

/* ---- setup -install ---- */

static enum err_code
read_node_files(struct setup *s, const char *directory,
    const char *text[NODE_FILES], struct err *err)
{
	const char *path = NULL;

	for (size_t i = 0; i < NODE_FILES; i++) {
		path = arena_printf(
		    &s->arena, "%s/%s", directory, node_files[i].name);
		if (setup_read_file(s, path, &text[i], err) != ERR_NONE)
			return err->code;
		if (text[i] == NULL)
			return err_set(err, ERR_NOT_FOUND,
			    "%s does not exist. Give -install the directory of one node, "
			    "which setup -nodes has written",
			    path);
		if (i == NODE_FILE_CONFIGURATION)
			json_decref(config_read_json(path, err));
	}
	return err->code;
}

enum err_code
setup_install(struct setup *s, const char *directory, struct err *err)
{
	const char *text[NODE_FILES] = { 0 };

	if (read_node_files(s, directory, text, err) != ERR_NONE ||
	    setup_check_key_is_kept(s, node_files[NODE_FILE_KEY].installed,
		text[NODE_FILE_KEY], err) != ERR_NONE)
		return err->code;
	for (size_t i = 0; i < NODE_FILES; i++) {
		const struct node_file_info *file = &node_files[i];

		if (make_directories(s, file->installed, MODE_PUBLIC_DIRECTORY,
			err) != ERR_NONE ||
		    setup_write_file(s, file->installed, text[i], file->readers,
			err) != ERR_NONE)
			return err->code;
		printf("Installed %s\n", file->installed);
	}
	puts("To use these files, start or restart orchestrator on this node.");
	return ERR_NONE;
}
