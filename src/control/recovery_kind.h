/* SPDX-License-Identifier: Apache-2.0 */
/* Kinds of recovery, and which one gives way to which: recovery_kind.def. */
#ifndef ORC_CONTROL_RECOVERY_KIND_H
#define ORC_CONTROL_RECOVERY_KIND_H

#include <stdbool.h>

enum recovery_kind {
	RECOVERY_NONE, /* nothing is done about it */
#define KIND(symbol, name, rank, whole) RECOVERY_##symbol,
#include "control/recovery_kind.def"
#undef KIND
	RECOVERY_KINDS,
};

/* Wire name: "MasterRecovery"; "" of RECOVERY_NONE.  Static. */
const char *recovery_kind_name(enum recovery_kind kind);
/* RECOVERY_NONE when no kind is called that. */
enum recovery_kind recovery_kind_named(const char *name);
int recovery_kind_rank(enum recovery_kind kind);
bool recovery_kind_whole(enum recovery_kind kind);
/* Its successor is a cluster's primary. */
bool recovery_kind_promotes(enum recovery_kind kind);

#endif
