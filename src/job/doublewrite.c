/* SPDX-License-Identifier: Apache-2.0 */
/* The doublewrite files of a cloned server; see doublewrite.h. */
#include "config.h"

#include "job/doublewrite.h"

#include <inttypes.h>
#include <string.h>

#include "plan/sql.h"

/* The job id and a time follow. No schema directory begins with "#". */
#define DIRECTORY_PREFIX "/#doublewrite-"

bool
doublewrite_has_files(const struct job_report *server)
{
	return server->doublewrite_dir != NULL &&
	       server->doublewrite_dir[0] != '\0';
}

const char *
doublewrite_new_directory_statement(
    const struct job_report *server, uint64_t job, wall_t now, struct arena *a)
{
	const char *current = server->doublewrite_dir;
	const char *of_earlier_clone = strstr(current, DIRECTORY_PREFIX);
	size_t configured = of_earlier_clone != NULL
				? (size_t)(of_earlier_clone - current)
				: strlen(current);
	struct buf b = { 0 };

	buf_str(&b, "SET PERSIST_ONLY innodb_doublewrite_dir = ");
	sql_quote(
	    &b, arena_printf(a, "%.*s" DIRECTORY_PREFIX "%" PRIu64 "-%" PRId64,
		    (int)configured, current, job, now.us / 1000));
	return arena_take_text(a, &b);
}

bool
doublewrite_is_stale(
    const struct job_report *server, uint64_t job, struct arena *a)
{
	return doublewrite_has_files(server) &&
	       strstr(server->doublewrite_dir,
		   arena_printf(a, DIRECTORY_PREFIX "%" PRIu64 "-", job)) ==
		   NULL;
}
