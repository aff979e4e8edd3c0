/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Recoveries, as the rest of the program sees them.
 *
 * People ask the actor "recoveries" by recover_run:
 *
 *	command	a name of control/promotion_command.def
 *	cluster	its name on the board, for a forced failover or a switchover: its
 *		primary is found here
 *	host	the server to replace, for the other commands
 *	target	the wished successor; "" and 0: none
 *	flags	the waivers that the operator has asked for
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
#include "plan/promotion_request.h"

/* While so many run together, work that can wait leaves the CPU to them. */
enum { MANY_RECOVERIES = 4 };

#endif
