/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Selects the next messages for a webhook. Pure.
 *
 * A webhook gets each event after its cursor that passes its filters. With the
 * option Summary, it gets only the milestones of incidents, and the conditions
 * that need an operator (notification_summary.c).
 *
 * The table "announcement" has the beginnings that a webhook has received. Each
 * row is owed an end, even if the cluster no longer matches the filter or the
 * leader has changed. A webhook without Summary and Clusters needs no rows.
 */
#ifndef ORC_STATUS_NOTIFICATION_H
#define ORC_STATUS_NOTIFICATION_H

#include "status/summary.h"

/* An older event is dropped, unless it ends an announcement. */
#define NOTIFICATION_EXPIRES DUR_S(3600)

struct notification {
	struct control_event event;
	const char *alias;
	/* The messages that this one combines; none if it is a single event. */
	const struct notification *part;
	size_t parts;
};

struct notification_case {
	const struct control *control;
	const char *webhook; /* its name */
	enum severity least; /* MinSeverity */
	bool summary;	     /* Summary */
	uint64_t cursor;     /* no event up to this id is due */
	wall_t now;
	/*
	 * The present summary, or NULL; for cluster 0, the global conditions.
	 * It must stay the same until a call for another cluster.
	 */
	const struct summary *(*summary_of)(void *arg, uint64_t cluster);
	/* Whether Clusters selects the cluster. NULL: the key is not set. */
	bool (*selects)(void *arg, const char *name, const char *alias);
	void *arg; /* of both functions */
};

/* Deliver the messages in order, then store the changes, then the cursor. */
struct notification_batch {
	struct notification *message;
	size_t messages;
	struct control_announcement *change; /* SEVERITY_OK removes the row */
	size_t changes;
	uint64_t cursor;
	size_t expired;		       /* events that were dropped */
	bool summarized;	       /* the option Summary is in force */
	const struct control *control; /* a reference, for the texts */
	struct arena arena;
};

struct notification_batch
notifications_select(const struct notification_case *c);
/* Leaves an empty batch. */
void notification_batch_fini(struct notification_batch *b);

/*
 * Packs the next changes that "stored" lacks, for note_announcements. Returns
 * false if there are none.
 */
bool notification_pack_changes(const struct notification_batch *b,
    const struct control *stored, struct buf *rows);

/* ---- for notification*.c only ---- */

/* The code of the announcement of an incident. */
#define ANNOUNCED_OUTAGE "outage"

/* The announcement that the event belongs to, as the batch leaves it; or NULL.
 */
const struct control_announcement *
notification_announced(const struct notification_batch *b,
    const struct notification_case *c, const struct control_event *e);
/*
 * Applies the filters of the webhook, and updates the announcements. Returns
 * the new message, which moves at the next call; or NULL.
 */
struct notification *notification_offer(struct notification_batch *b,
    const struct notification_case *c, const struct control_event *e);
void notification_change(
    struct notification_batch *b, struct control_announcement row);
void notification_summarize(
    struct notification_batch *b, const struct notification_case *c);

#endif
