/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Copies the options of a MySQL replication channel that SHOW REPLICA STATUS
 * does not show: compression, TLS 1.3 cipher suites, GTID_ONLY and the
 * applier's checks.
 */
#ifndef ORC_PLAN_CHANNEL_OPTIONS_H
#define ORC_PLAN_CHANNEL_OPTIONS_H

#include "plan/plan.h"

/* The query that reads them from the replica "like". */
void channel_options_query(struct buf *b, const struct instance *like);

/* Appends the settings (saved_channel.h) of the reply that are not defaults. */
void channel_options_read(struct buf *b, struct bin reply);

/* Appends ", OPTION = value" for each of them, in the syntax of server "in". */
void channel_options_text(
    struct buf *b, const char *settings, const struct instance *in);

#endif
