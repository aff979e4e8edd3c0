/* SPDX-License-Identifier: Apache-2.0 */
/* Shorthand for tests of cluster records, on the state of control_do.h. */
#ifndef ORC_T_UNIT_RECORD_DO_H
#define ORC_T_UNIT_RECORD_DO_H

#include <stdio.h>

#include "control/feature.h"
#include "unit/control_do.h"

enum { SERVERS = 3 };

static const struct key servers[SERVERS] = { { "db1", 3306 }, { "db2", 3306 },
	{ "db3", 3306 } };

/* The roles of db1 to db3; "-" for a server without a record. */
static inline const char *
roles(void)
{
	static char text[64];
	const char *name[SERVERS];

	for (size_t i = 0; i < SERVERS; i++) {
		const struct control_cluster_member *m =
		    record_member(now_state, servers[i]);

		name[i] = m != NULL ? role_name(m->role) : "-";
	}
	snprintf(text, sizeof text, "%s %s %s", name[0], name[1], name[2]);
	return text;
}

static inline const char *
phase_of(struct key key)
{
	return phase_name(record_phase(now_state, record_of(now_state, key)));
}

/* The uid of the latest recovery (0), or of the next one (1). */
static inline const char *
recovery_uid(size_t ahead)
{
	static char uid[24];

	snprintf(uid, sizeof uid, "%zu",
	    control_count(now_state, CONTROL_recovery) + ahead);
	return uid;
}

static inline enum err_code
begin_failover(struct key failed, const char *replicas)
{
	char name[KEY_TEXT_MAX];

	return DO(begin_recovery, .at = AT(0), .uid = recovery_uid(1),
	    .kind = "MasterRecovery", .failed = failed,
	    .cluster = key_text(failed, name), .replicas = replicas,
	    .forced = true, .token = "t");
}

static inline enum err_code
name_successor(struct key successor, const char *lost)
{
	char name[KEY_TEXT_MAX];

	return DO(amend_recovery, .at = AT(0), .uid = recovery_uid(0),
	    .token = "t", .successor = key_text(successor, name), .lost = lost);
}

static inline enum err_code
end_failover(bool successful)
{
	return DO(end_recovery, .at = AT(0), .uid = recovery_uid(0),
	    .token = "t", .successful = successful,
	    .error = successful ? "" : "failed");
}

static inline void
downtime_as_lost(struct key key)
{
	DO(begin_downtime, .at = AT(0), .key = key, .owner = "orchestrator",
	    .reason = CONTROL_LOST_IN_RECOVERY, .duration = DUR_S(86400));
}

/* A complete failover from db1 to db2, as every release records it. */
static inline void
fail_over(const char *lost)
{
	begin_failover(DB(1), "db2:3306,db3:3306");
	name_successor(DB(2), lost);
	downtime_as_lost(DB(1));
	end_failover(true);
}

/* A new state at feature level 2, with cluster 1: db1 > db2 db3. */
static inline void
reset_to_cluster(void)
{
	reset();
	DO(import_records, .at = AT(0));
	DO(create_cluster, .at = AT(0), .primary = DB(1), .identity = "db1",
	    .name = "db1:3306", .members = { servers, SERVERS });
}

#endif
