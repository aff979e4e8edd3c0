/* SPDX-License-Identifier: Apache-2.0 */
/* Writes requests to the event log; see audit_requests.h. */
#include "config.h"

#include "actors/telemetry/audit_requests.h"

#include <inttypes.h>
#include <utlist.h>

#include "actors/state/control.h"
#include "base/mem.h"
#include "control/event.h"

enum { BATCHES_MAX = 100 };

/* Between commands, so that a flood of requests leaves room for a failover. */
#define PAUSE DUR_MS(50)
#define PAUSE_AFTER_FAILURE DUR_S(1)

struct queued_batch {
	struct queued_batch *prev, *next;
	struct event_batch batch;
	bool written;
};

static void
drop_first(struct request_queue *q)
{
	struct queued_batch *first = q->first;

	DL_DELETE(q->first, first);
	q->batches--;
	buf_fini(&first->batch.rows);
	mem_free(first);
}

static void
write_next(struct request_queue *q, struct ctx *ctx)
{
	struct buf command = { 0 };

	if (q->first->written)
		drop_first(q);
	if (q->first != NULL) {
		command_pack(&command, log_events, .at = act_wall(ctx),
		    .rows = { (const uint8_t *)q->first->batch.rows.data,
			q->first->batch.rows.len });
		control_send(ctx, &command);
	} else if (q->dropped > 0) {
		act_log(ctx, LOG_WARNING,
		    "%" PRIu64
		    " requests are missing from the event log, because its queue was full",
		    q->dropped);
		q->dropped = 0;
	}
}

static void
enqueue(struct request_queue *q, struct ctx *ctx, struct bin row)
{
	struct queued_batch *last = q->first != NULL ? q->first->prev : NULL;

	if (last == NULL || last == q->first ||
	    last->batch.n == EVENT_BATCH_MAX) {
		if (q->batches == BATCHES_MAX) {
			q->dropped++;
			return;
		}
		last = mem_zalloc(sizeof *last);
		DL_APPEND(q->first, last);
		q->batches++;
	}
	buf_add(&last->batch.rows, row.data, row.len);
	last->batch.n++;
	if (last == q->first)
		write_next(q, ctx);
}

bool
request_queue_handle(
    struct request_queue *q, struct ctx *ctx, const struct msg *m)
{
	switch (m->type) {
	case MSG_audit_request:
		enqueue(q, ctx, as_audit_request(m)->row);
		break;
	case MSG_audit_write: write_next(q, ctx); break;
	case MSG_control_ran:
	case SYS_REFUSED:
		q->first->written = m->type == MSG_control_ran &&
				    as_control_ran(m)->code == ERR_NONE;
		act_after(ctx, q->first->written ? PAUSE : PAUSE_AFTER_FAILURE,
		    audit_write);
		break;
	default: return false;
	}
	return true;
}

void
request_queue_fini(struct request_queue *q)
{
	while (q->first != NULL)
		drop_first(q);
}
