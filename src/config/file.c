/* SPDX-License-Identifier: Apache-2.0 */
/* See file.h. */
#include "config.h"

#include "config/file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"

enum { READ_SIZE = 16 << 10 };

static char *
too_long(const char *name, size_t max, struct err *err)
{
	err_set(err, ERR_IO, "%s: longer than %zu bytes", name, max);
	return NULL;
}

char *
file_read_fd(int fd, const char *name, size_t max, size_t *len, struct err *err)
{
	struct buf b = { 0 };
	struct stat st;
	ssize_t n;

	if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode) &&
	    (size_t)st.st_size > max)
		return too_long(name, max, err);
	do {
		n = read(fd, buf_room(&b, READ_SIZE), READ_SIZE);
		if (n > 0)
			b.len += (size_t)n;
	} while ((n > 0 && b.len <= max) || (n < 0 && errno == EINTR));
	if (n < 0)
		err_set(err, ERR_IO, "%s: %m", name);
	if (n != 0) {
		buf_fini(&b);
		return n > 0 ? too_long(name, max, err) : NULL;
	}
	*len = b.len;
	buf_add(&b, "", 1);
	return buf_steal(&b);
}

char *
file_read(
    const char *path, size_t max, bool allow_pipe, size_t *len, struct err *err)
{
	int fd = open(path,
	    O_RDONLY | O_CLOEXEC | O_NOCTTY | (allow_pipe ? 0 : O_NONBLOCK));
	char *text = NULL;
	struct stat st;

	if (fd < 0) {
		err_set(err,
		    errno == ENOENT || errno == ENOTDIR ? ERR_NOT_FOUND
							: ERR_IO,
		    "%s: %m", path);
		return NULL;
	}
	if (fstat(fd, &st) == 0 &&
	    (S_ISREG(st.st_mode) || (allow_pipe && S_ISFIFO(st.st_mode))))
		text = file_read_fd(fd, path, max, len, err);
	else
		err_set(err, ERR_IO, "%s: not a regular file", path);
	close(fd);
	return text;
}
