/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Statements that copy the replication filters of a channel. "status" is its
 * row of SHOW REPLICA STATUS. Each statement is appended after a separator, so
 * the buffer must hold an earlier one.
 */
#ifndef ORC_PLAN_CHANNEL_FILTERS_H
#define ORC_PLAN_CHANNEL_FILTERS_H

#include "mysql/rows.h"
#include "plan/plan.h"

/* Gives the channel of "in" exactly these database and table filters. */
void channel_filters_copy(
    struct buf *b, const struct rows *status, const struct instance *in);
/* Clears them for the whole server, whose next channel would inherit them. */
void channel_filters_clear(
    struct buf *b, const struct rows *status, const struct instance *in);
/* Gives it the slave_parallel_mode, which MariaDB sets like a filter. */
void channel_parallel_mode_copy(
    struct buf *b, const struct rows *status, const struct instance *in);
/* Appends ", OPTION = (...)" for each list of server ids or domain ids. */
void channel_filters_ids(struct buf *b, const struct rows *status);

#endif
