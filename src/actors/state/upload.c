/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Collects the parts of a backup that a client uploads. A request body is read
 * before its sender is authorized, so its limit is far below the size of a
 * backup. There is one upload at a time, in memory.
 */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "actors/classes.h"
#include "store/backup.h"

#define IDLE_LIMIT DUR_S(60)

enum { ID_MAX = 64 };

struct upload {
	char id[ID_MAX + 1]; /* chosen by the client */
	struct buf data;
	timer_ref expiry;
};

static void
discard(struct upload *u, struct ctx *ctx)
{
	act_cancel(ctx, &u->expiry);
	buf_fini(&u->data);
	*u = (struct upload){ 0 };
}

/* Answers with an error unless that upload has that many bytes. */
static bool
check_size(const struct upload *u, struct ctx *ctx, const struct msg *m,
    const char *id, uint64_t size)
{
	if (strncmp(id, u->id, ID_MAX) == 0 && size == u->data.len)
		return true;
	act_answer(ctx, ask_of(m), upload_done, .code = ERR_NOT_FOUND,
	    .error =
		"the upload was interrupted by a timeout, another upload or a change of the leader. "
		"Nothing was restored. Repeat the command");
	return false;
}

static void
on_upload_add(struct upload *u, struct ctx *ctx, const struct msg *m)
{
	const struct msg_upload_add *part = as_upload_add(m);

	if (part->offset == 0) {
		discard(u, ctx);
		snprintf(u->id, sizeof u->id, "%s", part->id);
	}
	if (!check_size(u, ctx, m, part->id, part->offset))
		return;
	if (u->data.len + strlen(part->data) > BACKUP_FILE_MAX) {
		discard(u, ctx);
		act_answer(ctx, ask_of(m), upload_done, .code = ERR_INVALID,
		    .error = "the file is larger than any orchestrator backup");
		return;
	}
	buf_str(&u->data, part->data);
	act_cancel(ctx, &u->expiry);
	u->expiry = act_after(ctx, IDLE_LIMIT, upload_expired);
	act_answer(ctx, ask_of(m), upload_done, .code = ERR_NONE);
}

static void
on_upload_take(struct upload *u, struct ctx *ctx, const struct msg *m)
{
	if (!check_size(
		u, ctx, m, as_upload_take(m)->id, as_upload_take(m)->size))
		return;
	act_answer(ctx, ask_of(m), upload_done, .data = buf_text(&u->data));
	discard(u, ctx);
}

static void
handle(void *self, struct ctx *ctx, struct msg *m)
{
	switch (m->type) {
	case MSG_upload_add: on_upload_add(self, ctx, m); break;
	case MSG_upload_take: on_upload_take(self, ctx, m); break;
	case MSG_upload_expired: discard(self, ctx); break;
	default: act_unexpected(ctx, m);
	}
}

static void
fini(void *self, struct ctx *ctx)
{
	struct upload *u = self;

	(void)ctx;
	buf_fini(&u->data);
}

const struct actor_class upload_class = {
	.name = "upload",
	.size = sizeof(struct upload),
	.handle = handle,
	.fini = fini,
};
