/* SPDX-License-Identifier: Apache-2.0 */
/* See confirm.h. */
#include "config.h"

#include "recovery/confirm.h"

#include "analysis/witness.h"
#include "plan/sql.h"
#include "topology/network_limits.h"

/* Under a failover delay, the other replicas wait this long for a STOP. */
#define STOP_PATIENCE DUR_MS(300)
/* The next poll has been published this long after the poll interval. */
#define PROBE_MARGIN DUR_S(2)

struct suspicion
confirm_suspicion(const struct observation seen[EVIDENCE_NONE])
{
	for (enum evidence e = 0; e < EVIDENCE_NONE; e++)
		if (seen[e].applies)
			return (struct suspicion){ e, seen[e].failure };
	return (struct suspicion){ EVIDENCE_NONE, ANALYSIS_NO_PROBLEM };
}

struct observation
confirm_twice(unsigned *rounds, bool holds, enum analysis_code failure)
{
	*rounds = holds ? *rounds + 1 : 0;
	return (struct observation){ true,
		*rounds >= 2 ? failure : ANALYSIS_NO_PROBLEM };
}

bool
confirm_lacks_evidence(const struct attempt_facts *f)
{
	/* These do not rest on what the replicas show. */
	if (f->evidence == EVIDENCE_LOST_DATA ||
	    f->evidence == EVIDENCE_LOST_SUCCESSOR ||
	    f->evidence == EVIDENCE_STALL || f->confirmed_earlier)
		return false;
	if (f->attempt == ATTEMPT_FAILED || f->test == TEST_FAILED)
		return false;
	/* An operator may just have started the replica, so a further probe
	 * must agree. */
	if (f->attempt == ATTEMPT_UNANSWERED)
		return !f->down &&
		       f->since_no_attempt.us < f->poll.us + PROBE_MARGIN.us;
	/* A firewall can refuse too, so a primary that is down is tested where
	 * possible. */
	return f->test != TEST_IMPOSSIBLE || !f->down;
}

enum confirm_action
confirm_next(const struct confirm_facts *f)
{
	enum evidence evidence = f->suspicion.evidence;
	bool allowed = f->closed_gate == GATES;
	bool promotes = recovery_kind_promotes(f->kind);
	/* The recovery in the way may be repointing replicas to this very
	 * server. */
	bool interrupts = f->closed_gate == GATE_RUNNING && promotes;
	enum confirm_action begin =
	    f->at_capacity ? CONFIRM_QUEUE : CONFIRM_BEGIN;

	if (evidence == EVIDENCE_NONE)
		return CONFIRM_FORGET;
	if (f->suspicion.failure == ANALYSIS_NO_PROBLEM)
		return CONFIRM_WAIT;
	if (evidence == EVIDENCE_OUT_OF_REACH)
		return allowed ? CONFIRM_SEEK_LEADER : CONFIRM_WAIT;
	if (!allowed && !interrupts)
		return CONFIRM_WAIT;
	if (allowed && evidence == EVIDENCE_STALL && !f->isolated_and_silent)
		return CONFIRM_WAIT;
	/* A replica may have been promoted without a record. */
	if (f->kind == RECOVERY_READ_ONLY && !f->members_probed)
		return CONFIRM_WAIT;
	/* The server responds, so probes and votes cannot add anything. */
	if (allowed && evidence == EVIDENCE_LOST_DATA)
		return begin;
	if (allowed && f->delayed)
		return CONFIRM_WAIT;
	if (promotes && f->untried)
		return CONFIRM_START_REPLICA;
	if (allowed && promotes && f->unproven)
		return CONFIRM_TEST_SOURCE;
	/* A probe or a vote would be outdated by the wait. */
	if (allowed && f->at_capacity)
		return CONFIRM_QUEUE;
	if (allowed && promotes && f->probe_outdated)
		return CONFIRM_PROBE;
	if (f->vote_missing)
		return CONFIRM_VOTE;
	return allowed ? begin : CONFIRM_INTERRUPT;
}

enum reconnect_result
confirm_reconnect(
    const struct reconnect_check *check, const struct instance *replica)
{
	bool connected = replica->io_state == THREAD_RUNNING;
	bool stopped = replica->io_state == THREAD_STOPPED;
	bool has_error = replica->last_io_error[0] != '\0';
	/* The replica does not show the result of a new attempt yet. */
	bool unchanged =
	    connected ||
	    (stopped && (check->hurried ||
			    (check->restart == RESTART_RUNNING && !has_error)));

	if (!check->hurried && check->age.us < WITNESS_TIME.us)
		return RECONNECT_PENDING;
	if (check->restart == RESTART_FAILED && stopped && has_error &&
	    !analysis_failed_to_connect(replica))
		return RECONNECT_BROKEN;
	if (analysis_is_refused(replica))
		return RECONNECT_REFUSED;
	if (witness_failed_locally(replica) && !check->corroborated)
		return RECONNECT_INCONCLUSIVE;
	if (check->restart == RESTART_DONE)
		return connected ? RECONNECT_CONNECTED
				 : RECONNECT_NOT_CONNECTED;
	if (check->restart == RESTART_FAILED)
		return unchanged ? RECONNECT_TRY_ANOTHER
				 : RECONNECT_NOT_CONNECTED;
	/* On MariaDB 11, the STOP of a semi-sync I/O thread waits for a silent
	 * source. */
	if (connected && check->hurried && sql_is_mariadb(replica) &&
	    sql_stop_waits_for_connect(replica) &&
	    check->age.us >= STOP_PATIENCE.us)
		return RECONNECT_NOT_CONNECTED;
	if (unchanged)
		return RECONNECT_PENDING;
	if (!check->hurried && !has_error &&
	    (check->attempt_age.us < WITNESS_TIME.us ||
		check->disconnected_for.us <
		    network_limit(NET_WITNESS_LOGIN, check->round_trip).us))
		return RECONNECT_PENDING;
	return RECONNECT_NOT_CONNECTED;
}
