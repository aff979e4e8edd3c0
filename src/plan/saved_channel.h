/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The replication channel that a server had when it was promoted. RESET REPLICA
 * ALL removes it, and a former primary needs it if no other replica is left.
 *
 * The settings are lines of NAME=VALUE in the table "saved_channel" of
 * control.def. They never contain a password.
 */
#ifndef ORC_PLAN_SAVED_CHANNEL_H
#define ORC_PLAN_SAVED_CHANNEL_H

#include "plan/plan.h"

/* Appends a line, unless the value is empty or contains a line break. */
void channel_setting_add(struct buf *b, const char *name, const char *value);
/* The value, in the arena; NULL: there is no such line. */
const char *
channel_setting(const char *settings, const char *name, struct arena *a);

/* Appends the settings that a probe of the replica has read. */
void saved_channel_text(struct buf *b, const struct instance *in);

/* NULL if the server is a replica now, or no channel was saved for it. */
const char *
saved_channel_settings(const struct control *c, const struct instance *in);

/* A copy of "in" with those settings, or "in" itself if there are none. */
const struct instance *saved_channel_apply(
    const char *settings, const struct instance *in, struct arena *a);

#endif
