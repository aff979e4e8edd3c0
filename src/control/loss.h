/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The columns loss_known and loss of a recovery.
 *
 * A lower bound is stored as an unknown loss: the reason, a newline, and the
 * transactions. A node of an earlier release reports all of it as the reason.
 */
#ifndef ORC_CONTROL_LOSS_H
#define ORC_CONTROL_LOSS_H

#include <string.h>

#include "control/control.h"

/* Writes the column loss, and returns loss_known. list may be NULL. */
static inline bool
loss_encode(struct buf *out, const char *list, const char *reason)
{
	buf_str(out, reason);
	if (list != NULL)
		buf_printf(out, "%s%s", reason[0] != '\0' ? "\n" : "", list);
	return list != NULL && reason[0] == '\0';
}

/* The transactions that are known to be lost; NULL if there is no list. */
static inline const char *
loss_list(const struct control_recovery *r)
{
	const char *end = strchr(r->loss, '\n');

	if (r->loss_known)
		return r->loss;
	return end != NULL ? end + 1 : NULL;
}

/* Why the list is missing or may be incomplete; nothing if it is complete. */
static inline void
loss_reason(const struct control_recovery *r, struct buf *out)
{
	if (!r->loss_known)
		buf_add(out, r->loss, strcspn(r->loss, "\n"));
}

#endif
