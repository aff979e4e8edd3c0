/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The steps with which a switchover moves the import channels of the primary.
 * read_only does not stop their SQL threads, so the order is:
 *
 * 1. The candidate tests each channel. Nothing has changed if that fails.
 * 2. The channels stop, before writes are blocked and the final position is
 *    read, and their user is disabled. A rollback starts them again.
 * 3. After the promotion they are copied, removed from the former primary, and
 *    only then started. A password is thus always on one of the two servers,
 *    and the journal can be replayed without it.
 */
#ifndef ORC_PLAN_FAILOVER_MAKE_IMPORT_H
#define ORC_PLAN_FAILOVER_MAKE_IMPORT_H

#include "plan/make.h"

/*
 * Sets *moves if the primary has channels that can be moved. Otherwise it
 * refuses the switchover while one of them runs.
 */
enum err_code make_check_import(struct making *m, const struct member *primary,
    const struct member *candidate, bool *moves);
void make_test_imports(struct making *m, const struct member *primary,
    const struct member *candidate);
void make_stop_imports(struct making *m, const struct member *primary);
/* Whether an earlier stage has called make_stop_imports(). */
bool make_has_stopped_imports(const struct making *m);
/* MariaDB, before the promotion: see import_positions(). */
void make_import_position(struct making *m, const struct member *former,
    const struct member *candidate);
/* The new primary must have no channel by then. */
void make_move_imports(struct making *m, const struct member *former,
    const struct member *primary);
/* In the fence of a former primary: stops its import channels. No rollback. */
void make_fence_imports(struct making *m, const struct member *former);
/*
 * Before a rejoin: removes the import channels of a former primary,
 * whose filters and delay would stay. False: there are none.
 */
bool make_drop_imports(struct making *m, const struct member *former);
/* MariaDB, before that server starts: see import_rejoin_position(). */
void make_rejoin_position(struct making *m, const struct member *former,
    const struct member *primary);

#endif
