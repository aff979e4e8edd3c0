/* SPDX-License-Identifier: Apache-2.0 */
/* Which changes of a GTID set need no search for errant transactions. */
#include "config.h"

#include "topology/gtid_origin.h"

#include "base/mem.h"
#include "tap.h"

#define OWN "00000002-0000-0000-0000-000000000000"
#define LOW "00000001-0000-0000-0000-000000000000"
#define HIGH "00000003-0000-0000-0000-000000000000"

struct change {
	const char *what, *before, *after;
	bool explained;
};

static const struct change sets[] = {
	{ "no transactions", "", "", true },
	{ "the primary advances", OWN ":1-9", OWN ":1-10", true },
	{ "between two former primaries", LOW ":1-3,\n" OWN ":1-9,\n" HIGH ":1",
	    LOW ":1-3,\n" OWN ":1-120,\n" HIGH ":1", true },
	{ "an earlier entry advances", LOW ":1-3,\n" OWN ":1-9",
	    LOW ":1-4,\n" OWN ":1-10", false },
	{ "a later entry advances", OWN ":1-9,\n" HIGH ":1",
	    OWN ":1-10,\n" HIGH ":1-2", false },
	{ "a new first entry", OWN ":1-9", LOW ":1,\n" OWN ":1-9", false },
	{ "a new last entry", OWN ":1-9", OWN ":1-9,\n" HIGH ":1", false },
	{ "an entry disappears", OWN ":1-9,\n" HIGH ":1", OWN ":1-9", false },
	{ "the set is reset", OWN ":1-9", "", false },
};

static const struct change positions[] = {
	{ "the primary advances", "0-2-9,5-7-1", "0-2-10,5-7-1", true },
	{ "another server writes in its domain", "0-2-9", "0-3-10", false },
	{ "the primary writes after another server", "0-3-9", "0-2-10", false },
	{ "a server ID that contains the primary's", "0-22-9", "0-22-10",
	    false },
	{ "a domain with the primary's ID", "2-7-1", "2-7-2", false },
	{ "a new domain", "0-2-9", "0-2-9,5-7-1", false },
};

static bool
explains(const struct gtid_origin *origin, const struct change *change,
    size_t member)
{
	struct instance before, after;

	instance_init(&before);
	instance_init(&after);
	*(const char **)(void *)((char *)&before + member) = change->before;
	*(const char **)(void *)((char *)&after + member) = change->after;
	return gtid_origin_explains(origin, &before, &after);
}

int
main(void)
{
	const size_t executed = offsetof(struct instance, executed_gtid_set);
	const size_t binlog = offsetof(struct instance, mariadb_binlog_pos);
	const size_t current = offsetof(struct instance, mariadb_current_pos);
	const struct gtid_origin none = { "", "" };
	struct gtid_origin origin;
	struct instance primary;

	instance_init(&primary);
	primary.server_uuid = OWN;
	primary.server_id = 2;
	origin = gtid_origin_of(&primary);
	for (size_t i = 0; i < MEM_COUNT(sets); i++)
		is_int(explains(&origin, &sets[i], executed), sets[i].explained,
		    "MySQL: %s", sets[i].what);
	for (size_t i = 0; i < MEM_COUNT(positions); i++) {
		const struct change *change = &positions[i];

		is_int(explains(&origin, change, binlog), change->explained,
		    "gtid_binlog_pos: %s", change->what);
		is_int(explains(&origin, change, current), change->explained,
		    "gtid_current_pos: %s", change->what);
	}
	ok(!explains(&none, &sets[1], executed) &&
		!explains(&none, &positions[0], binlog),
	    "an unset origin explains no change");
	return tap_done();
}
