/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The part of the audit actor that writes requests to the event log. One
 * command runs at a time, and is repeated until it succeeds.
 */
#ifndef ORC_ACTORS_TELEMETRY_AUDIT_REQUESTS_H
#define ORC_ACTORS_TELEMETRY_AUDIT_REQUESTS_H

#include "actors/app.h"

struct queued_batch;

struct request_queue {
	struct queued_batch *first; /* the one that is being written */
	size_t batches;
	uint64_t dropped; /* since the queue was last empty */
};

/* Returns false if the message is not for the queue. */
bool request_queue_handle(
    struct request_queue *q, struct ctx *ctx, const struct msg *m);
void request_queue_fini(struct request_queue *q);

#endif
