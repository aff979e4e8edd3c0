/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The phrases by which scripts recognize the refusals of orchestrator 3. They
 * are wire format: never reword them. Our explanation follows the phrase.
 * Messages of successful operations are in ops/moves.def and at their routes.
 */
#ifndef ORC_BASE_WIRE_H
#define ORC_BASE_WIRE_H

#define WIRE_ALREADY_CO_PRIMARY "instance %s is already co master of %s"
#define WIRE_ALREADY_DETACHED "instance already detached: %s"
#define WIRE_ALREADY_GTID "%s already uses GTID"
#define WIRE_BAD_DURATION "Cannot parse simple time: %.64s"
#define WIRE_BAD_RULE "Invalid CandidatePromotionRule: %.64s"
#define WIRE_BAD_VALUE "Invalid value provided for %s"
#define WIRE_DESCENDANT "%s is a descendant of %s"
#define WIRE_IN_MAINTENANCE "Cannot begin maintenance for instance: %s"
#define WIRE_NOT_A_REPLICA "instance is not a replica: %s"
#define WIRE_NOT_DETACHED "instance does not seem to be detached: %s"
#define WIRE_NOT_DIRECT                                      \
	"indicated designated instance %s must be directly " \
	"replicating from the master %s"
#define WIRE_NOT_FOUND "instance %s not found"
#define WIRE_NOT_REAL_PRIMARY "%s is not a real master"
#define WIRE_NOT_SIBLINGS "instances are not siblings: %s, %s"
#define WIRE_NOT_USING_GTID "%s is not using GTID"
#define WIRE_NO_BINLOG "instance does not have binary logs enabled: %s"
#define WIRE_NO_CLUSTER "Unable to determine cluster name. clusterHint=%s"
#define WIRE_NO_ERRANT "no errant GTID is found on %s"
#define WIRE_NO_ERRANT_TO_LOCATE "no errant-gtid on %s"
#define WIRE_NO_LOG_UPDATES \
	"instance does not have log_slave_updates enabled: %s"
#define WIRE_NO_PSEUDO_GTID \
	"PseudoGTIDPattern not configured; cannot use Pseudo-GTID"
#define WIRE_NO_TARGET                                                      \
	"target instance not indicated, auto=false, and master %s has %zu " \
	"replicas"
#define WIRE_OTHER_CO_PRIMARY "master %s is already co-master with %s"
#define WIRE_SAME_ID "Identical server id"
#define WIRE_SAME_UUID "Identical server UUID"
#define WIRE_SELF "instance cannot replicate from itself: %s"
#define WIRE_SQL_THREAD_RUNS "Replication SQL thread is running on %s"

#endif
