/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Recoveries, as the rest of the program sees them.
 *
 * People ask the actor "recoveries" by recover_run:
 *
 *	command	"recover", "recover-lite", "force-master-failover",
 *		"force-master-takeover", "graceful-master-takeover",
 *		"graceful-master-takeover-auto", "promote"
 *	cluster	its name on the board, of all but the first two: its primary is
 *		found here
 *	host	the failed server, of the first two and of "promote"
 *	target	the wished successor; "" and 0: none
 *	options	of "promote": enum promote_option
 *	hooks	false: no programs are run (skipProcesses; recover-lite)
 *
 * and get recover_ran when the recovery has ended and its record is closed.
 * What the record says is in the control state under uid ("" when none was
 * registered, because it was refused).  code and error tell what a person must
 * know: of a successor that is not the wished one, too, while chosen names who
 * was promoted.  NOT_FOUND without a uid: nothing is wrong with that server that
 * a recovery exists for.  at: "file:pos" of the successor's own log when it was
 * promoted; json: run_json() of the plan, "{}" when none was begun.
 */
#ifndef ORC_ACTORS_RECOVERY_RECOVERIES_H
#define ORC_ACTORS_RECOVERY_RECOVERIES_H

#include "actors/app.h"
#include "topology/key.h"

/* The stored command of a recovery whose promotion the daemon only found. */
#define RECOVERY_HINT_ADOPTED "found"

/* The command, and the operation, with which an operator chooses the primary. */
#define RECOVERY_PROMOTE "promote"
/* The operation of a planned switchover. */
#define RECOVERY_SWITCHOVER "graceful-takeover"

/* While so many run together, work that can wait leaves the CPU to them. */
enum { MANY_RECOVERIES = 4 };

/* The failure of this primary is confirmed: no operation in its cluster waits for it. */
void preempt_operations(struct ctx *ctx, struct key primary);

#endif
