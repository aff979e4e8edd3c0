/* SPDX-License-Identifier: Apache-2.0 */
/* topology/succession: who has the place of its former primary? */
#include "config.h"

#include "analysis/succession.h"

#include "base/mem.h"
#include "tap.h"

#define UUID_OLD "3e11fa47-71ca-11e1-9e33-c80aa9429562"
#define UUID_HEIR "4e11fa47-71ca-11e1-9e33-c80aa9429562"

#define STARTED ((wall_t){ 1000 })

/* How one of them is now. */
enum how { WRITES, READS, REPLICATES, PROMOTED, AWAY, UNSEEN };

/* heir replicated from old when that was last written down. */
static const struct {
	const char *what;
	enum how heir, old;
	uint32_t followed, stayed, halted, unsure;
	const char *heir_has, *old_has; /* transactions; NULL: no GTID */
	enum succession want;
} cases[] = {
	{ "it was not looked at yet", UNSEEN, WRITES, 1, 0, 0, 0, NULL, NULL,
	    SUCCESSION_NONE },
	{ "it replicates from another one", REPLICATES, WRITES, 1, 0, 0, 0, NULL, NULL,
	    SUCCESSION_NONE },
	{ "its siblings went along, and the old one is away", WRITES, AWAY, 1, 0, 0, 0,
	    NULL, NULL, SUCCESSION_TOOK },
	{ "... and the old one is back", WRITES, WRITES, 1, 0, 0, 0, NULL, NULL,
	    SUCCESSION_TOOK },
	{ "... and it has restarted since", READS, WRITES, 1, 0, 0, 0, NULL, NULL,
	    SUCCESSION_TOOK },
	{ "the others were all stopped, and the old one is away", WRITES, AWAY, 0,
	    0, 2, 0, NULL, NULL, SUCCESSION_TOOK },
	{ "... or back", WRITES, WRITES, 0, 0, 2, 0, NULL, NULL,
	    SUCCESSION_TOOK },
	{ "... and one that is not reached may go on", WRITES, WRITES, 0, 0, 2, 1,
	    NULL, NULL, SUCCESSION_OPEN },
	{ "... it was stopped as they were", READS, AWAY, 0, 0, 2, 0, NULL, NULL,
	    SUCCESSION_NONE },
	{ "it is written to, and has not forgotten its source", PROMOTED, AWAY, 0,
	    0, 2, 0, NULL, NULL, SUCCESSION_TOOK },
	{ "... and one of the others could not go along", PROMOTED, AWAY, 2, 1, 0, 0,
	    NULL, NULL, SUCCESSION_TOOK },
	{ "a cluster was parted: both have replicas", WRITES, WRITES, 2, 2, 0, 0, NULL,
	    NULL, SUCCESSION_OPEN },
	{ "... and the old one is away for a moment", WRITES, AWAY, 2, 2, 0, 0, NULL,
	    NULL, SUCCESSION_NONE },
	{ "... and the old one takes no writes", WRITES, READS, 2, 2, 0, 0, NULL,
	    NULL, SUCCESSION_TOOK },
	{ "... and others were stopped", WRITES, READS, 0, 1, 2, 0, NULL, NULL,
	    SUCCESSION_TOOK },
	{ "a replica was taken out of its cluster", WRITES, WRITES, 0, 2, 0, 0,
	    UUID_OLD ":1-9," UUID_HEIR ":1", UUID_OLD ":1-9", SUCCESSION_OPEN },
	{ "both are alone, and it goes on where the old one ended", WRITES,
	    WRITES, 0, 0, 0, 0, UUID_OLD ":1-9," UUID_HEIR ":1", UUID_OLD ":1-9",
	    SUCCESSION_TOOK },
	{ "... and the old one has what it lacks", WRITES, WRITES, 0, 0, 0, 0,
	    UUID_OLD ":1-9," UUID_HEIR ":1", UUID_OLD ":1-10",
	    SUCCESSION_OPEN },
	{ "... and nobody has written to either", WRITES, WRITES, 0, 0, 0, 0,
	    UUID_OLD ":1-9", UUID_OLD ":1-9", SUCCESSION_OPEN },
	{ "... without GTID", WRITES, WRITES, 0, 0, 0, 0, NULL, NULL,
	    SUCCESSION_OPEN },
	{ "the old one is away, and nobody went along", WRITES, AWAY, 0, 0, 0, 0, NULL,
	    NULL, SUCCESSION_NONE },
	{ "the old one takes no writes", WRITES, READS, 0, 0, 0, 0, NULL, NULL,
	    SUCCESSION_NONE },
	{ "it takes none", READS, WRITES, 0, 0, 0, 0, NULL, NULL, SUCCESSION_NONE },
};

static void
make(struct instance *in, struct member *m, enum how how, const char *has)
{
	instance_init(in);
	*m = (struct member){ .in = in };
	in->read_only = how == READS || how == REPLICATES;
	in->executed_gtid_set = has != NULL ? has : "";
	m->health.last_seen.us = how == UNSEEN || how == AWAY ? 900 : 1100;
	m->health.failures = how == AWAY;
	if (how != REPLICATES && how != PROMOTED)
		return;
	in->io_state = how == PROMOTED ? THREAD_STOPPED : THREAD_RUNNING;
	in->source_key = (struct key){ "db9", 3306 };
	in->read_coord.file = "bin.1";
}

int
main(void)
{
	for (size_t i = 0; i < MEM_COUNT(cases); i++) {
		struct instance heir, old;
		struct member h, o;
		struct succession_case c = { .heir = &h, .old = &o,
			.followed = cases[i].followed,
			.stayed = cases[i].stayed,
			.halted = cases[i].halted,
			.unsure = cases[i].unsure, .was_read_only = true,
			.started = STARTED };

		make(&heir, &h, cases[i].heir, cases[i].heir_has);
		make(&old, &o, cases[i].old, cases[i].old_has);
		is_int(succession_judge(&c), cases[i].want, "%s", cases[i].what);
	}
	return tap_done();
}
