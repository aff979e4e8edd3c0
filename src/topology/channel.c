/* SPDX-License-Identifier: Apache-2.0 */
/* See channel.h. */
#include "config.h"

#include "topology/channel.h"

#include <assert.h>
#include <stdlib.h>
#include <strings.h>

size_t
channel_count(const struct instance *in)
{
	if (in->io_state == THREAD_NONE)
		return 0;
	return 1 + in->other_channels.n / CHANNEL_COLUMNS;
}

int64_t
channel_thread_state(const char *running)
{
	if (strcasecmp(running, "Yes") == 0)
		return THREAD_RUNNING;
	return strcasecmp(running, "No") == 0 ? THREAD_STOPPED : THREAD_OTHER;
}

struct channel
channel_at(const struct instance *in, size_t i)
{
	const char *const *text;

	assert(i < channel_count(in));
	if (i == 0)
		return (struct channel){ in->channel_name, in->source_key,
			in->io_state, in->sql_state, in->seconds_behind,
			in->last_io_error, in->last_sql_error };
	text = &in->other_channels.at[(i - 1) * CHANNEL_COLUMNS];
	return (struct channel){
		.name = text[CHANNEL_NAME],
		.source = { text[CHANNEL_HOST],
		    (uint32_t)strtoul(text[CHANNEL_PORT], NULL, 10) },
		.io_state = channel_thread_state(text[CHANNEL_IO_RUNNING]),
		.sql_state = channel_thread_state(text[CHANNEL_SQL_RUNNING]),
		.lag = { strtoll(text[CHANNEL_LAG], NULL, 10),
		    text[CHANNEL_LAG][0] != '\0' },
		.io_error = text[CHANNEL_IO_ERROR],
		.sql_error = text[CHANNEL_SQL_ERROR],
	};
}
