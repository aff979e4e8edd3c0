/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Confirmation of a failure. Pure. confirm_suspicion() selects the evidence and
 * the failure that it shows. The caller evaluates the gates of judge.h for that
 * failure, and confirm_next() then decides whether to begin, wait, probe or
 * vote.
 */
#ifndef ORC_RECOVERY_CONFIRM_H
#define ORC_RECOVERY_CONFIRM_H

#include "analysis/witness.h"
#include "recovery/judge.h"

/* In the order of precedence. */
enum evidence {
	EVIDENCE_LOST_DATA, /* the primary has restarted without transactions */
	EVIDENCE_ANALYSIS,  /* two rounds of probes show the failure */
	EVIDENCE_INHERITED, /* an earlier process or another node has seen it */
	EVIDENCE_LOST_SUCCESSOR,  /* it failed before a replica was repointed to
				     it */
	EVIDENCE_STALL,		  /* its commits hang */
	EVIDENCE_SILENT_REPLICAS, /* only unresponsive replicas report a
				     connection */
	EVIDENCE_OUT_OF_REACH, /* this node reaches no server of the cluster */
	EVIDENCE_NONE,
};

/* What one kind of evidence shows. */
struct observation {
	bool applies;
	enum analysis_code
	    failure; /* ANALYSIS_NO_PROBLEM: not conclusive yet */
};

struct suspicion {
	enum evidence evidence;
	enum analysis_code failure;
};

struct suspicion
confirm_suspicion(const struct observation seen[EVIDENCE_NONE]);

/* Evidence from outside the analysis must hold in two consecutive rounds. */
struct observation
confirm_twice(unsigned *rounds, bool holds, enum analysis_code failure);

/* What the replicas of an unreachable primary show of it. */
struct attempt_facts {
	enum evidence evidence;
	bool confirmed_earlier; /* an earlier failover or isolation has stopped
				   them */
	enum attempt_evidence
	    attempt;		/* the strongest of their own I/O threads */
	dur_t since_no_attempt; /* since that was last ATTEMPT_NONE */
	dur_t poll;
	/* The attempts on temporary channels. One answer outweighs all
	 * failures. */
	enum { TEST_AWAITED, TEST_ANSWERED, TEST_FAILED, TEST_IMPOSSIBLE } test;
	bool down; /* see witness_source_is_down() */
};

/* Whether an automatic failover must wait for a failed connection attempt. */
bool confirm_lacks_evidence(const struct attempt_facts *f);

struct confirm_facts {
	struct suspicion suspicion;
	/* The rest is needed only if the suspicion names a failure. */
	enum recovery_kind kind;
	enum gate closed_gate;	  /* the first one; GATES: none */
	bool at_capacity;	  /* no further recovery may begin now */
	bool isolated_and_silent; /* of a stalled primary */
	bool members_probed;	  /* since the start of this process */
	bool delayed;  /* by the failover delay, or a running reconnect check */
	bool untried;  /* no replica has tried to connect since its promotion */
	bool unproven; /* no failed connection attempt confirms the failure */
	bool probe_outdated;
	bool vote_missing;
};

enum confirm_action {
	CONFIRM_FORGET,
	CONFIRM_WAIT,
	CONFIRM_QUEUE,	       /* until there is capacity */
	CONFIRM_SEEK_LEADER,   /* find a node that reaches the replicas */
	CONFIRM_START_REPLICA, /* its connection attempt tests the server */
	CONFIRM_TEST_SOURCE,   /* replicas try to connect on a temporary channel
				*/
	CONFIRM_PROBE,
	CONFIRM_VOTE,
	CONFIRM_INTERRUPT, /* the running recovery that has promoted the server
			    */
	CONFIRM_BEGIN,
};

enum confirm_action confirm_next(const struct confirm_facts *f);

/* The least time that the replica of a reconnect check gets to connect. */
#define WITNESS_TIME DUR_MS(500)

/* A reconnect check restarts the I/O thread of one replica of a silent source.
 */
struct reconnect_check {
	enum { RESTART_RUNNING, RESTART_DONE, RESTART_FAILED } restart;
	bool hurried;	   /* the source has a failover delay */
	bool corroborated; /* see witness_is_corroborated() */
	dur_t age;
	dur_t attempt_age; /* at most: the restart may have been delayed */
	dur_t disconnected_for;
	dur_t round_trip;
};

enum reconnect_result {
	RECONNECT_PENDING,
	RECONNECT_TRY_ANOTHER, /* this replica cannot be restarted */
	RECONNECT_BROKEN,  /* its I/O thread has failed for another reason */
	RECONNECT_REFUSED, /* by the source, which is therefore running */
	RECONNECT_INCONCLUSIVE, /* its attempt has failed on its own host */
	RECONNECT_CONNECTED,
	RECONNECT_NOT_CONNECTED,
};

enum reconnect_result confirm_reconnect(
    const struct reconnect_check *check, const struct instance *replica);

#endif
