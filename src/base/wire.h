/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The phrases by which scripts recognize the refusals of orchestrator 3. They
 * are wire format: never reword them. Our explanation follows the phrase.
 * The prefixes that depend on the operation are in plan/v3_refusal.def.
 * Messages of successful operations are in ops/moves.def and at their routes.
 */
#ifndef ORC_BASE_WIRE_H
#define ORC_BASE_WIRE_H

#define WIRE_ALREADY_CO_PRIMARY "instance %s is already co master of %s"
#define WIRE_ALREADY_DETACHED "instance already detached: %s"
#define WIRE_ALREADY_GTID "%s already uses GTID"
#define WIRE_BAD_DURATION "Cannot parse simple time: %.64s"
#define WIRE_BAD_DELAY "invalid seconds: %s, it should be greater or equal to 0"
#define WIRE_BAD_NUMBER "strconv.ParseInt: parsing \"%s\": invalid syntax"
#define WIRE_BAD_POSITION "Invalid logPos: %s"
#define WIRE_BAD_RULE "Invalid CandidatePromotionRule: %.64s"
#define WIRE_BAD_TAG "Unable to parse tag: %s"
#define WIRE_BAD_VALUE "Invalid value provided for %s"
#define WIRE_DELAYED \
	"%s has higher SQL_Delay (%llu seconds) than %s does (%llu seconds)"
#define WIRE_DESCENDANT "%s is a descendant of %s"
#define WIRE_EMPTY_TAG "NewTag: empty tag name"
#define WIRE_ERRANT_HAS_REPLICAS \
	"will not operate on %s because it has %zu replicas"
#define WIRE_FORMAT "Cannot replicate from %s binlog format on %s to %s on %s"
#define WIRE_IN_GROUP "%s is a secondary replication group member"
#define WIRE_IN_MAINTENANCE "Cannot begin maintenance for instance: %s"
#define WIRE_LAGS "%s: lags too much"
#define WIRE_LOWER_VERSION \
	"instance %s has version %s, which is lower than %s on %s"
#define WIRE_MORE_ADVANCED "instance %s has more advanced sibling: %s"
#define WIRE_MUST_RULE "CandidatePromotionRule: must not supported yet"
#define WIRE_NEGATED_TAG "Untag: does not support negation"
#define WIRE_NOT_A_CHILD "You may only promote a direct child of the master %s"
#define WIRE_NOT_A_REPLICA "instance is not a replica: %s"
#define WIRE_NOT_DETACHED "instance does not seem to be detached: %s"
#define WIRE_NOT_DIRECT                                      \
	"indicated designated instance %s must be directly " \
	"replicating from the master %s"
#define WIRE_NOT_FOUND "ForgetInstance(): instance %s not found"
#define WIRE_NOT_REAL_PRIMARY "%s is not a real master"
#define WIRE_NOT_REPLICATING "%s: instance is not replicating"
#define WIRE_NOT_SIBLINGS "instances are not siblings: %s, %s"
#define WIRE_NOT_USING_GTID "%s is not using GTID"
#define WIRE_NO_BINLOG "instance does not have binary logs enabled: %s"
#define WIRE_NO_CLUSTER "Unable to determine cluster name. clusterHint=%s"
#define WIRE_NO_ERRANT "will not operate on %s because no errant GTID is found"
#define WIRE_NO_ERRANT_TO_LOCATE "locate-errant-gtid: no errant-gtid on %s"
#define WIRE_NO_LAG "%s: cannot determine replication lag"
#define WIRE_NO_LOG_UPDATES \
	"instance does not have log_slave_updates enabled: %s"
#define WIRE_NO_POOL_MEMBERS "No instances found in GetInstancesMaxLag"
#define WIRE_NO_PSEUDO_GTID \
	"PseudoGTIDPattern not configured; cannot use Pseudo-GTID"
#define WIRE_NO_REPLICAS "%s doesn't seem to have replicas"
#define WIRE_NO_SUCH_HOST "no such host"
#define WIRE_NO_TAG_VALUE "Untag: either indicate an instance or a tag value"
#define WIRE_NO_TARGET                                                      \
	"target instance not indicated, auto=false, and master %s has %zu " \
	"replicas"
#define WIRE_OTHER_CO_PRIMARY "master %s is already co-master with %s"
#define WIRE_SAME_ID "Identical server id"
#define WIRE_SAME_UUID "Identical server UUID"
#define WIRE_SELF "instance cannot replicate from itself: %s"
#define WIRE_SOURCE_ACCESSIBLE "instance's master %s seems to be accessible"
#define WIRE_SOURCE_NOT_A_REPLICA "master is not a replica itself: %s"
#define WIRE_SOURCE_REPLICATES "instance's master %s seems to be replicating"
#define WIRE_SQL_THREAD_RUNS "Replication SQL thread is running on %s"
#define WIRE_HOOK_EXIT_STATUS "(exit status %u) "
#define WIRE_TAKEOVER_VETOED \
	"GracefulMasterTakeover: unexpected error: recovery not attempted. "
#define WIRE_TAKEOVER_HOOK_FAILED \
	"Failed running PreGracefulTakeoverProcesses: "
#define WIRE_UNREADABLE "Error reading %s"

#endif
