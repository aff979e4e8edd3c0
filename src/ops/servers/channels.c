/* SPDX-License-Identifier: Apache-2.0 */
/* The replication channels of a server. */
#include "config.h"

#include "ops/framework/view.h"
#include "topology/channel.h"

static const char *
thread_name(int64_t state)
{
	if (state == THREAD_RUNNING)
		return "running";
	return state == THREAD_OTHER ? "connecting" : "stopped";
}

static void
text_field(struct json *w, const char *name, const char *value)
{
	json_key(w, name);
	json_str(w, value);
}

static void
channel_json(struct op_call *c, struct json *w, struct channel channel)
{
	json_obj(w);
	text_field(w, "Name", channel.name);
	json_key(w, "SourceKey");
	key_json(w, view_key_known(c, channel.source));
	text_field(w, "IOThread", thread_name(channel.io_state));
	text_field(w, "SQLThread", thread_name(channel.sql_state));
	json_key(w, "LagSeconds");
	if (channel.lag.valid)
		json_int(w, channel.lag.v);
	else
		json_nil(w);
	text_field(w, "LastIOError", channel.io_error);
	text_field(w, "LastSQLError", channel.sql_error);
	json_end(w);
}

void
op_run_replication_channels(struct op_call *c)
{
	struct json *w;
	struct found f;

	if (!view_server_arg(c, &f))
		return;
	w = reply_raw(c);
	json_arr(w);
	for (size_t i = 0; i < channel_count(f.m->in); i++)
		channel_json(c, w, channel_at(f.m->in, i));
	json_end(w);
	reply_sent(c, 200);
}
