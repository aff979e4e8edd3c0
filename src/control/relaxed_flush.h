/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table "relaxed_flush" of control.def: servers whose flush settings are
 * relaxed for a catch-up (plan/rules/catch_up.h). It needs feature level 6.
 */
#ifndef ORC_CONTROL_RELAXED_FLUSH_H
#define ORC_CONTROL_RELAXED_FLUSH_H

#include "control/record.h"

/* NULL: the server is not relaxed. c may be NULL. */
const struct control_relaxed_flush *
relaxed_flush_of(const struct control *c, struct key key);

/*
 * Whether the server has restarted while it was relaxed. After a power cut, its
 * tables and its binary log each lack an unknown number of transactions, so its
 * GTIDs prove nothing. No server shows whether its host has lost power.
 */
bool relaxed_flush_restarted(const struct control *c, const struct member *m);

/* Completes a sentence about such a server. */
#define RELAXED_FLUSH_RESTARTED                                               \
	"may have lost transactions, because it restarted during a catch-up " \
	"with relaxed flush settings"

#endif
