/* SPDX-License-Identifier: Apache-2.0 */
/* What to do when a replication statement fails; see replication_error.def. */
#ifndef ORC_PLAN_RULES_REPLICATION_ERROR_H
#define ORC_PLAN_RULES_REPLICATION_ERROR_H

#include "topology/instance.h"

enum remedy {
	REMEDY_NONE,
	REMEDY_REPEAT,
	REMEDY_STOP_THREADS,
	REMEDY_RESET,	     /* RESET REPLICA, which discards the relay log */
	REMEDY_KEEP_APPLIER, /* go on while the SQL thread runs */
	REMEDY_REMOVE_TEST,  /* a crash may have left the test channel */
};

struct replication_error {
	enum remedy remedy;
	const char *advice; /* for the operator; may be "" */
};

struct replication_error
replication_error(const struct instance *in, unsigned errnum);

#endif
