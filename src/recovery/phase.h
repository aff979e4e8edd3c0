/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The transitions of a recovery. Pure. The recovery actor performs a phase of
 * phase.def, and then asks phase_next() for the next one.
 */
#ifndef ORC_RECOVERY_PHASE_H
#define ORC_RECOVERY_PHASE_H

#include "control/recovery_kind.h"

enum recovery_phase {
#define PHASE(symbol, hooks, condition) PHASE_##symbol,
#include "recovery/phase.def"
#undef PHASE
};

struct phase_facts {
	enum recovery_kind kind;
	bool requested; /* by an operator or a job */
	bool switchover;
	bool force;	    /* the switchover skips its checks */
	bool keeps_server;  /* "promote" has named the primary itself */
	bool hooks;	    /* the request allows hooks */
	bool has_pre_hooks; /* and some are configured to run before the plan */
	bool has_pre_failover_hooks; /* PreFailoverProcesses among them */
	bool detection_must_succeed; /* DetectionProcessesMustSucceed */

	/* The replicas that are connected to the unreachable primary. */
	unsigned connected_at_start, connected_now;

	/* The results of earlier phases. */
	bool has_error;
	bool waited;	    /* for other operations */
	bool new_detection; /* DETECT has registered one */
	bool prepared;	    /* RETURNED or PLAN has begun */
	bool has_successor; /* the recovery counts as successful */
	bool promoted;	    /* and the successor is a new primary */
	bool primary_hooks_started;
	bool post_hook_failed; /* and the stored outcome does not say so yet */
};

/* The first later phase whose condition holds. */
enum recovery_phase
phase_next(enum recovery_phase done, const struct phase_facts *f);

bool phase_is_of_hooks(enum recovery_phase p);
/* The configuration key of the hooks to run; NULL: none. */
const char *phase_hooks(enum recovery_phase p, const struct phase_facts *f);
/* The phase that runs the hooks of that key; PHASE_OVER if there is none. */
enum recovery_phase phase_of_hooks(const char *key);
/* Whether a failure of those hooks aborts the recovery. */
bool phase_hooks_veto(enum recovery_phase p, const struct phase_facts *f);

enum phase_stop {
	STOP_IGNORE,
	STOP_SKIP_PLAN,	  /* fail when the current phase has ended */
	STOP_CANCEL_PLAN, /* the mover rolls back if it still can */
	STOP_REPOINTING,  /* to the failed successor, and skip VERIFY's waits */
	STOP_VERIFYING,
};

/* The response to a request to stop, or to the failure of the successor. */
enum phase_stop
phase_stop(enum recovery_phase p, bool promoted, bool successor_failed);

#endif
