/* SPDX-License-Identifier: Apache-2.0 */
/* Ordinary replication progress; see gtid_origin.h. */
#include "config.h"

#include "topology/gtid_origin.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct gtid_origin
gtid_origin_of(const struct instance *server)
{
	struct gtid_origin origin = { "", "" };

	if (strlen(server->server_uuid) == sizeof origin.uuid - 2)
		snprintf(origin.uuid, sizeof origin.uuid,
		    "%s:", server->server_uuid);
	snprintf(origin.server_id, sizeof origin.server_id, "-%" PRIu64 "-",
	    server->server_id);
	return origin;
}

static bool
contains(const char *entry, size_t length, const char *name)
{
	return name[0] != '\0' &&
	       memmem(entry, length, name, strlen(name)) != NULL;
}

/* Both formats are lists with commas; entries that differ must have the name.
 */
static bool
differ_only_in(const char *name, const char *a, const char *b)
{
	while (a != b) {
		size_t m = strcspn(a, ","), n = strcspn(b, ",");

		if (m != n || memcmp(a, b, n) != 0) {
			if (!contains(a, m, name) || !contains(b, n, name))
				return false;
			if (strcmp(a + m, b + n) == 0)
				return true;
		}
		if (a[m] == '\0' || b[n] == '\0')
			return a[m] == b[n];
		a += m + 1;
		b += n + 1;
	}
	return true;
}

bool
gtid_origin_explains(const struct gtid_origin *origin,
    const struct instance *before, const struct instance *after)
{
	return differ_only_in(origin->uuid, before->executed_gtid_set,
		   after->executed_gtid_set) &&
	       differ_only_in(origin->server_id, before->mariadb_binlog_pos,
		   after->mariadb_binlog_pos) &&
	       differ_only_in(origin->server_id, before->mariadb_current_pos,
		   after->mariadb_current_pos);
}
