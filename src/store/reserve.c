/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Room that is set aside beside the SQLite file, in a file of its own, and given back
 * piece by piece for what must be written though the disk is full.
 */
#include "config.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/buf.h"
#include "store/db.h"

/* The WAL grows to 4 MiB before its content moves into the file. */
enum { RESERVE = 8 << 20, PIECE = 1 << 20 };

/* -1: there is none. */
static int
open_reserve(const struct store *s, int flags, off_t *size)
{
	struct buf path = { 0 };
	struct stat st;
	int fd;

	if (s->engine != &db_sqlite || strcmp(s->path, ":memory:") == 0)
		return -1;
	buf_printf(&path, "%s-reserve", s->path);
	fd = open(buf_text(&path), O_RDWR | O_CLOEXEC | flags, 0600);
	buf_fini(&path);
	*size = fd >= 0 && fstat(fd, &st) == 0 ? st.st_size : 0;
	return fd;
}

static bool
grow(int fd, off_t size, off_t to, off_t spare)
{
	struct statvfs v;

	return size >= to || (fstatvfs(fd, &v) == 0 &&
	    v.f_bavail * v.f_frsize >= (unsigned long long)(to - size + spare)
	    && posix_fallocate(fd, 0, to) == 0);
}

void
store_reserve(struct store *s)
{
	off_t size;
	int fd = open_reserve(s, O_CREAT, &size);

	if (fd < 0)
		return;
	/* It must not be what fills the disk. */
	grow(fd, size, RESERVE, RESERVE);
	close(fd);
}

bool
store_use_reserve(struct store *s)
{
	off_t size;
	int fd = s->lacks_room ? open_reserve(s, 0, &size) : -1;
	bool gave;

	if (fd < 0)
		return false;
	gave = size > 0 && ftruncate(fd, size > PIECE ? size - PIECE : 0) == 0;
	if (gave && s->reserve_was == 0)
		s->reserve_was = size;
	close(fd);
	return gave;
}

bool
store_has_room(struct store *s)
{
	off_t size;
	int fd = s->reserve_was == 0 ? -1 : open_reserve(s, O_CREAT, &size);

	if (fd >= 0 && grow(fd, size, (off_t)s->reserve_was, PIECE))
		s->reserve_was = 0;
	if (fd >= 0)
		close(fd);
	return s->reserve_was == 0;
}

bool
store_regain_reserve(struct store *s)
{
	off_t size;
	int fd = open_reserve(s, O_CREAT, &size);
	bool regained = fd >= 0 && grow(fd, size, size + PIECE, PIECE);

	if (fd >= 0)
		close(fd);
	if (regained)
		s->reserve_was = RESERVE;
	return regained;
}

bool
store_lacks_room(const struct store *s)
{
	return s->lacks_room;
}
