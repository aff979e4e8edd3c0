/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The instance actor: whether writes on a source fail because its data volume
 * is full; see mysql/disk_errors.h.
 *
 * Writes that need no new page still commit on such a server, so the error log
 * is read whether or not the binary log advances. instance_commits.c counts the
 * time without any commit as a stall.
 */
#include "config.h"

#include "actors/discovery/instance_state.h"
#include "topology/network_limits.h"

#define CHECK_INTERVAL DUR_S(10)
#define CHECK_INTERVAL_AFTER_ERROR DUR_S(2)

static void
report_disk(struct inst *in, struct ctx *ctx)
{
	bool full = disk_errors_persist(&in->disk.errors);

	if (in->health.disk_full == full)
		return;
	in->health.disk_full = full;
	if (full)
		act_log(ctx, LOG_WARNING,
		    "Writes fail because the disk is full (error 1114). "
		    "Free space on the volume of the data directory");
	else
		act_log(ctx, LOG_NOTICE,
		    "No write has failed for lack of disk space recently");
	instance_send_report(in, ctx, NULL, false);
}

void
instance_watch_disk(struct inst *in, struct ctx *ctx, bool watched)
{
	dur_t limit = network_limit(NET_SHORT_QUERY, in->health.round_trip);
	const struct dialect *d = &in->memory.dialect;

	if (in->state != IDLE || instance_asks_commits(in))
		return;
	if (!watched || !in->memory.grants.reads_error_log ||
	    !dialect_is_oracle(d) || !version_at_least(d->version, 8, 0, 22)) {
		in->disk.errors = (struct disk_errors){ 0 };
		report_disk(in, ctx);
	} else if (act_now(ctx).us >= in->disk.due.us) {
		in->disk.due =
		    mono_add(act_now(ctx), CHECK_INTERVAL_AFTER_ERROR);
		in->disk.serial = act_request(ctx, in->session, session_run,
		    limit, .generation = in->memory.generation,
		    .text = DISK_ERRORS_SQL, .limit_us = limit.us);
	}
}

bool
instance_on_disk(struct inst *in, struct ctx *ctx, const struct msg *m)
{
	const struct msg_session_reply *r =
	    m->type == MSG_session_reply ? as_session_reply(m) : NULL;

	if (m->serial == 0 || m->serial != in->disk.serial)
		return false;
	in->disk.serial = 0;
	/* A query that got no answer says nothing about the disk. */
	if (r != NULL && !r->stale &&
	    (r->code == ERR_NONE || r->code == ERR_SERVER))
		disk_errors_read(&in->disk.errors, r->rows, act_now(ctx));
	if (in->disk.errors.first_s == 0)
		in->disk.due = mono_add(act_now(ctx), CHECK_INTERVAL);
	report_disk(in, ctx);
	return true;
}
