/* SPDX-License-Identifier: Apache-2.0 */
/* Access tokens of a raft group; see token_file.h. */
#include "config.h"

#include "ops/framework/token_file.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "control/token.h"

enum { TOKEN_BYTES = 32, FILE_MODE = 0644 };

/* From the system, not from act_random(), so that it cannot be guessed. */
const char *
token_random(struct arena *a)
{
	char *text = arena_alloc(a, 2 * TOKEN_BYTES + 1);
	unsigned char bytes[TOKEN_BYTES];
	ssize_t got = getrandom(bytes, sizeof(bytes), 0);

	assert(got == (ssize_t)sizeof(bytes)); /* whole up to 256 bytes */
	for (size_t i = 0; i < TOKEN_BYTES; i++)
		snprintf(text + 2 * i, 3, "%02x", bytes[i]);
	return text;
}

static const char *
file_name(const struct config *config, const char *public, struct arena *a)
{
	return arena_printf(a, "%s/access-token-%s", config->raft_data_dir,
	    token_public_key(public, a));
}

/* The file holds no secret, and the daemon may run as another user. */
const char *
token_file_create(const struct config *config, const char *owner,
    struct arena *a, struct err *err)
{
	const char *public = token_random(a);
	char cause[128];
	int fd = open(file_name(config, public, a),
	    O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, FILE_MODE);
	bool written = fd >= 0 && fchmod(fd, FILE_MODE) == 0 &&
		       dprintf(fd, "%s", owner) >= 0;

	if (!written)
		err_set(err, ERR_IO,
		    "Run the command on a raft node, as root or as the user of the daemon. "
		    "Cannot write to RaftDataDir %s: %s",
		    config->raft_data_dir,
		    strerror_r(errno, cause, sizeof(cause)));
	if (fd >= 0)
		close(fd);
	return written ? public : NULL;
}

const char *
token_file_take(
    const struct config *config, const char *public, struct arena *a)
{
	const char *name = file_name(config, public, a);
	int fd = open(name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	char owner[CONTROL_NAME_MAX];
	struct stat st;
	ssize_t len;
	bool valid;

	if (fd < 0)
		return NULL;
	len = read(fd, owner, sizeof(owner));
	/* Of concurrent requests, only one can remove the file. */
	valid = len >= 0 && fstat(fd, &st) == 0 && unlink(name) == 0 &&
		time(NULL) - st.st_mtime <
		    (int64_t)config->access_token_use_expiry_seconds;
	close(fd);
	return valid ? arena_strndup(a, owner, (size_t)len) : NULL;
}
