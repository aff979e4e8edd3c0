/* SPDX-License-Identifier: Apache-2.0 */
/*
 * May a failure be recovered now?  One truth for what is done automatically, for
 * what people force, and for who asks beforehand.  Pure.
 *
 *	struct judge_case c = { .code = ANALYSIS_DEAD_PRIMARY, ... };
 *	struct judgement j;
 *	if (!recovery_judge(&j, &c, &arena))
 *		puts(j.gate[j.first].why);
 */
#ifndef ORC_RECOVERY_JUDGE_H
#define ORC_RECOVERY_JUDGE_H

#include "base/arena.h"
#include "analysis/analysis.h"
#include "control/control.h"
#include "control/recovery_kind.h"
#include "recovery/brake.h"
#include "recovery/failover_limit.h"

enum gate {
#define GATE(symbol, name, forced, text) GATE_##symbol,
#include "recovery/gates.def"
#undef GATE
	GATES,
};

/* RECOVERY_NONE: nothing is done about it. */
enum recovery_kind recovery_kind_of(enum analysis_code code);
/* The operation that carries it out: a row of plans.def; "" for none. */
const char *recovery_op(enum recovery_kind kind);
/* "master", "co-master", "intermediate-master", "group-member": for hooks. */
const char *recovery_instance_type(enum recovery_kind kind);

/* Whether a confirmed failure of a server stops the running repair of that server. */
bool recovery_is_preempted(enum recovery_kind running, enum analysis_code failure);

/* What a recovery does about an operation that has locked a server of its cluster. */
struct clearance {
	bool cancel, wait;
};
struct clearance recovery_clearance(enum recovery_kind kind, struct key failed,
    const struct instance *locked, enum analysis_sight sight);

/* What the configuration says about this server and cluster. */
struct judge_rules {
	bool primary_filter;	  /* AutomaticFailover, or its filters match */
	bool primary_off;	  /* AutomaticFailover is off */
	bool intermediate_filter; /* RecoverIntermediateMasterClusterFilters */
	bool host_ignored;	  /* RecoveryIgnoreHostnameFilters match */
	bool read_only;		  /* RecoverNonWriteableMaster */
	bool durability_policy;	  /* DurabilityPolicy is not off */
	bool semi_sync_exact;	  /* EnforceExactSemiSyncReplicas */
	bool semi_sync_enough;	  /* RecoverLockedSemiSyncMaster */
	dur_t delay;		  /* the failover delay for this failure */
	const char *delay_key;	  /* its configuration key */
	dur_t reopen_delay;	  /* ReopenDelaySeconds */
	struct brake brake;
	struct failover_limit limit;
};

/* The state of the first server that a conflict names. */
enum other_writer { OTHER_WRITER_ROOT, OTHER_WRITER_DOWN, OTHER_WRITER_REPLICA };

struct judge_case {
	enum analysis_code code;
	bool confirmed; /* was so twice */
	bool forced;	/* a person asks */
	bool successor_serves; /* of a former primary: the primary is available */
	enum other_writer other_writer;
	const char *hold; /* see authority_hold() */
	bool downtimed; /* analysis_note.skippable */
	dur_t delay_left; /* until the failover delay is over */
	wall_t closed; /* since when it is read-only; unset if it booted so */
	struct key failed;
	const char *cluster; /* its name */
	const char *alias;   /* or "" */
	struct judge_rules rules;
	const struct control *control; /* NULL: cannot be read, and so closed */
	const char *token;   /* of this process */
	const char *elsewhere; /* why this node does not act; NULL: it does */
	wall_t now;
};

struct gate_state {
	bool open;
	bool counts;	 /* not of a forced one that ignores it */
	const char *why; /* closed: in words, with names; else "" */
};

struct judgement {
	enum recovery_kind kind;
	struct gate_state gate[GATES];
	enum gate first; /* closed, and counts; GATES: none */
	uint64_t blocker; /* id of the recovery that RUNNING, EARLIER name; 0 */
	/* What RecoveryPeriodMaxFailovers means for that block; NULL: nothing. */
	const char *limit_note;
};

/* true: it may be recovered.  Every gate is looked at; texts are in a. */
bool recovery_judge(struct judgement *out, const struct judge_case *c,
    struct arena *a);

/* That gate does not matter after all; true: it may be recovered then. */
bool judgement_open(struct judgement *j, enum gate g);

const char *gate_name(enum gate g); /* "cluster-filter" */
const char *gate_text(enum gate g);

/*
 * Whether RecoveryPeriodBlockSeconds applies after the recovery. Replicas of a
 * Galera node move without a promotion, once per node in a rolling restart.
 */
bool recovery_blocks_next(enum recovery_kind kind, const struct instance *failed);

#endif
