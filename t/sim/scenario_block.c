/* SPDX-License-Identifier: Apache-2.0 */
/* Scenarios for the block after a failover, and RecoveryPeriodMaxFailovers. */
#include "config.h"

#include "sim/scenario.h"

#define REJOIN \
	"\"AutoRejoinOldPrimary\": true, \"RecoveryPeriodBlockSeconds\": 300,"
#define LIMIT REJOIN "\"RecoveryPeriodMaxFailovers\": 3,"

static struct model_server *
recorded_primary(struct scene *s)
{
	struct key key = scene_record(s)->primary;

	if (key_eq(key, key_of(s->a)))
		return s->a;
	return key_eq(key, key_of(s->b)) ? s->b : s->c;
}

/* Returns whether the primary was replaced. It takes 20 seconds. */
static bool
crash_primary(struct scene *s)
{
	struct model_server *primary = recorded_primary(s);

	scene_kill(primary);
	scene_run(s, 20);
	return recorded_primary(s) != primary;
}

/* Each round takes 40 seconds. */
static void
fail_over_and_heal(struct scene *s, int rounds)
{
	for (int i = 0; i < rounds; i++) {
		struct model_server *former = recorded_primary(s);

		EXPECT(s, crash_primary(s));
		scene_restart(s, former, true);
		scene_run(s, 20);
		EXPECT(s, scene_follows(former, recorded_primary(s)));
	}
}

static void
fourth_waits(struct scene *s)
{
	fail_over_and_heal(s, 3);
	EXPECT(s, !crash_primary(s));
	scene_run(s, 150);
	EXPECT(s, scene_record(s)->epoch == 4);
	scene_run(s, 40);
	EXPECT(s, scene_record(s)->epoch == 5);
}

static void
acknowledged(struct scene *s)
{
	fail_over_and_heal(s, 3);
	SCENE_COMMAND(s, ack_recoveries, .key = KEY_NONE, .alias = "shop",
	    .comment = "reviewed");
	fail_over_and_heal(s, 2);
}

static void
not_healed(struct scene *s)
{
	EXPECT(s, crash_primary(s));
	scene_run(s, 20);
	EXPECT(s, !crash_primary(s));
}

static void
second_waits(struct scene *s)
{
	fail_over_and_heal(s, 1);
	EXPECT(s, !crash_primary(s));
}

const struct scenario block_scenarios[] = {
	{ "a fourth failover waits until the first is a period old",
	    fourth_waits, "end_block", LIMIT, false },
	{ "an acknowledgement starts a new count of failovers", acknowledged,
	    "", LIMIT, false },
	{ "the block lasts while the former primary is down", not_healed, "",
	    LIMIT, false },
	{ "by default, the block lasts although the cluster has healed",
	    second_waits, "", REJOIN, false },
	{ 0 },
};
