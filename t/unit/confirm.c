/* SPDX-License-Identifier: Apache-2.0 */
/* The confirmation of a failure, for every combination of its facts. */
#include "config.h"

#include "recovery/confirm.h"
#include "tap.h"

enum { FLAG_SETS = 1 << 9, ACTIONS = CONFIRM_BEGIN + 1 };

static unsigned used[ACTIONS], unsafe, needless;

static void
check(enum evidence evidence, enum recovery_kind kind, enum gate gate,
    unsigned flags)
{
	struct confirm_facts f = { .kind = kind,
		.closed_gate = gate,
		.suspicion = { evidence,
		    flags & 1 ? ANALYSIS_NO_PROBLEM : ANALYSIS_DEAD_PRIMARY },
		.at_capacity = flags & 2,
		.isolated_and_silent = !(flags & 4),
		.members_probed = !(flags & 8),
		.delayed = flags & 16,
		.untried = flags & 32,
		.probe_outdated = flags & 64,
		.vote_missing = flags & 128,
		.unproven = flags & 256 };
	enum confirm_action action = confirm_next(&f);
	bool allowed = gate == GATES && evidence < EVIDENCE_OUT_OF_REACH;
	bool doubtful = f.vote_missing || f.delayed ||
			(recovery_kind_promotes(kind) &&
			    (f.untried || f.unproven || f.probe_outdated));

	used[action]++;
	if (action == CONFIRM_PROBE || action == CONFIRM_VOTE)
		needless += allowed && f.at_capacity;
	if (action == CONFIRM_BEGIN)
		unsafe +=
		    !allowed || f.at_capacity ||
		    f.suspicion.failure == ANALYSIS_NO_PROBLEM ||
		    (evidence == EVIDENCE_STALL && !f.isolated_and_silent) ||
		    (kind == RECOVERY_READ_ONLY && !f.members_probed) ||
		    (doubtful && evidence != EVIDENCE_LOST_DATA);
	else if (action == CONFIRM_INTERRUPT)
		unsafe += gate != GATE_RUNNING || f.vote_missing || f.untried;
	else
		needless += allowed && flags == 0;
}

/* The poll interval is 5 s. */
static const struct {
	const char *what;
	struct attempt_facts f;
	bool lacks;
} attempts[] = {
	{ "a failed attempt is evidence", { .attempt = ATTEMPT_FAILED },
	    false },
	{ "so is an unanswered one",
	    { .attempt = ATTEMPT_UNANSWERED, .since_no_attempt = { 7000000 } },
	    false },
	{ "but not that of a replica that was just started",
	    { .attempt = ATTEMPT_UNANSWERED }, true },
	{ "stopped replicas are none", { .test = TEST_IMPOSSIBLE }, true },
	{ "unless the primary is down",
	    { .test = TEST_IMPOSSIBLE, .down = true }, false },
	{ "which an answer disproves", { .test = TEST_ANSWERED, .down = true },
	    true },
	{ "so the test is awaited", { .test = TEST_AWAITED, .down = true },
	    true },
	{ "a failed test is evidence", { .test = TEST_FAILED }, false },
	{ "an interrupted failover needs none", { .confirmed_earlier = true },
	    false },
};

static void
test_attempts(void)
{
	for (size_t i = 0; i < sizeof attempts / sizeof attempts[0]; i++) {
		struct attempt_facts f = attempts[i].f;

		f.evidence = EVIDENCE_ANALYSIS;
		f.poll = DUR_S(5);
		ok(confirm_lacks_evidence(&f) == attempts[i].lacks, "%s",
		    attempts[i].what);
	}
}

int
main(void)
{
	for (enum evidence e = 0; e <= EVIDENCE_NONE; e++)
		for (enum recovery_kind kind = 0; kind < RECOVERY_KINDS; kind++)
			for (enum gate gate = 0; gate <= GATES; gate++)
				for (unsigned flags = 0; flags < FLAG_SETS;
				     flags++)
					check(e, kind, gate, flags);
	is_int(unsafe, 0,
	    "no recovery begins or is interrupted without its evidence");
	is_int(needless, 0, "a confirmed failure with open gates is recovered");
	for (int action = 0; action < ACTIONS; action++)
		ok(used[action] > 0, "action %d is used", action);
	test_attempts();
	return tap_done();
}
