/* SPDX-License-Identifier: Apache-2.0 */
/* Where the binary logs of a MariaDB server begin; see binlog_start.h. */
#include "config.h"

#include "plan/rules/binlog_start.h"

#include <string.h>

/* The text is "[0-1-5,1-2-7]", "[BEGIN ]GTID 0-1-6 ..." or a GTID position. */
static struct mariadb_pos
gtids_of(const char *text, struct arena *a)
{
	struct mariadb_pos pos = { 0 };

	text += strcspn(text, "0123456789");
	if (mariadb_pos_parse(&pos,
		arena_strndup(a, text, strspn(text, "0123456789-,")), a,
		NULL) != ERR_NONE)
		pos.n = 0;
	return pos;
}

void
binlog_start_advance(
    struct binlog_start *start, struct mariadb_gtid gtid, bool logged)
{
	uint64_t first = gtid.seq + !logged;
	unsigned k = 0;

	while (k < start->domains && start->domain[k] != gtid.domain)
		k++;
	if (k == BINLOG_START_DOMAINS)
		return;
	if (k == start->domains)
		start->domain[start->domains++] = gtid.domain;
	if (first > start->sequence[k]) {
		start->sequence[k] = first;
		start->server[k] = gtid.server;
	}
}

/* "logged": the binary logs begin with these GTIDs, not after them. */
static void
set_start(struct binlog_start *start, const char *gtids, bool logged)
{
	struct mariadb_pos pos;
	struct arena a;

	arena_init(&a);
	pos = gtids_of(gtids, &a);
	for (size_t i = 0; i < pos.n; i++)
		binlog_start_advance(start, pos.at[i], logged);
	arena_fini(&a);
}

/*
 * The Gtid_list event names what was purged. It is empty on a server that was
 * restored from a backup, where the first GTID shows where the logs begin.
 */
void
binlog_start_add_event(
    struct binlog_start *start, const char *type, const char *info)
{
	if (start->domains == 0 && type != NULL && info != NULL &&
	    strncmp(type, "Gtid", strlen("Gtid")) == 0)
		set_start(start, info, strcmp(type, "Gtid") == 0);
}

bool
binlog_start_needs_more(
    const struct binlog_start *start, size_t rows, unsigned events)
{
	return start->domains == 0 && rows == events &&
	       events < BINLOG_START_EVENTS_MAX;
}

void
binlog_start_finish(struct binlog_start *start, const struct instance *in)
{
	if (start->domains == 0 && in->mariadb_binlog_pos[0] == '\0')
		set_start(start, in->mariadb_slave_pos, false);
}

bool
binlog_start_is_after(const struct binlog_start *start, const char *position)
{
	struct mariadb_pos pos;
	struct arena a;
	bool after = false;

	arena_init(&a);
	pos = gtids_of(position, &a);
	for (unsigned k = 0; k < start->domains; k++) {
		const struct mariadb_gtid *at =
		    mariadb_pos_find(pos, start->domain[k]);

		after |= at != NULL && at->seq + 1 < start->sequence[k];
	}
	arena_fini(&a);
	return after;
}

bool
binlog_start_precedes(
    const struct binlog_start *start, struct mariadb_gtid gtid)
{
	for (unsigned k = 0; k < start->domains; k++)
		if (start->domain[k] == gtid.domain)
			return start->server[k] != gtid.server &&
			       start->sequence[k] <= gtid.seq;
	return false;
}
