/* SPDX-License-Identifier: Apache-2.0 */
/* News as server-sent events; see op.h. */
#include "config.h"

#include "actors/telemetry/news.h"

#include <inttypes.h>

#include "ops/framework/call.h"

static const struct {
	const char *event;
	const char *member; /* that has the name; NULL: it has none */
} kinds[NEWS_KINDS] = {
	[NEWS_CLUSTER] = { "cluster", "Name" },
	[NEWS_ANALYSIS] = { "analysis", "Name" },
	[NEWS_RECOVERY] = { "recovery", "Uid" },
	[NEWS_OPERATION] = { "operation", NULL },
	[NEWS_CONTROL] = { "control", NULL },
	[NEWS_RAFT] = { "raft", NULL },
};

void
ops_watch(struct ops *ops)
{
	struct ctx *ctx = ops_ctx(ops);

	act_send(ctx, app_of(ctx)->news, news_watch, );
}

static void
put_event(struct buf *out, const struct news_row *row)
{
	struct json w;

	buf_printf(out, "id: %" PRIu64 "\nevent: %s\ndata: ", row->number,
	    kinds[row->kind].event);
	json_init(&w, out);
	json_obj(&w);
	if (kinds[row->kind].member != NULL && row->name[0] != '\0')
		json_kstr(&w, kinds[row->kind].member, row->name);
	json_end(&w);
	buf_str(out, "\n\n");
}

uint64_t
ops_news(struct ops *ops, uint64_t seen, struct buf *out)
{
	const struct news_snap *snap = board_get(ops_ctx(ops), BOARD_NEWS,
	    "news");
	uint64_t latest;

	if (snap == NULL)
		return seen;
	latest = snap->latest;
	if (seen != 0 && (seen < snap->forgotten || seen > latest))
		buf_printf(out, "id: %" PRIu64 "\nevent: all\ndata: {}\n\n",
		    latest);
	else if (seen != 0)
		for (size_t i = 0; i < snap->n; i++)
			if (snap->row[i].number > seen)
				put_event(out, &snap->row[i]);
	shared_unref(snap);
	return latest;
}

void
ops_news_alive(struct ops *ops, uint64_t seen, struct buf *out)
{
	/* With an id even when nothing ever happened, so that it can be resumed. */
	buf_printf(out, "id: %" PRIu64 "\nevent: alive\ndata: {\"Now\":%" PRId64
	    "}\n\n", seen, act_wall(ops_ctx(ops)).us / 1000);
}
