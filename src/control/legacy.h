/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Importing the state of orchestrator 3. The store converts its tables into a
 * control state; this module compares two such states. Only the differences
 * are imported, so a second import after a rollback keeps the changes that
 * were made with either program.
 */
#ifndef ORC_CONTROL_LEGACY_H
#define ORC_CONTROL_LEGACY_H

#include "control/control.h"

/* Adds the switch that disables recoveries; a later time imports it again. */
void legacy_disable_recoveries(struct control_build *b, wall_t at);

/*
 * Appends an import_legacy command with the changes from "before" to "after".
 * Returns false, and appends nothing, if there are none.
 */
bool legacy_command(struct buf *out, const struct control *before,
    const struct control *after, wall_t now);

/* Appends the snapshot that the next import uses as "before". */
void legacy_pack_baseline(struct buf *out, const struct control *state);

#endif
