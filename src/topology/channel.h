/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The replication channels of a server. Channel 0 is the one that the members
 * of struct instance describe. The others are kept in its list other_channels,
 * as the texts of SHOW REPLICA STATUS, CHANNEL_COLUMNS for each channel.
 */
#ifndef ORC_TOPOLOGY_CHANNEL_H
#define ORC_TOPOLOGY_CHANNEL_H

#include "topology/instance.h"

/* The temporary channel of a switchover's login test. Probes ignore it. */
#define CHANNEL_TEST_NAME "orchestrator_test"

enum channel_column {
	CHANNEL_NAME,
	CHANNEL_HOST,
	CHANNEL_PORT,
	CHANNEL_IO_RUNNING,
	CHANNEL_SQL_RUNNING,
	CHANNEL_LAG,
	CHANNEL_IO_ERROR,
	CHANNEL_SQL_ERROR,
	CHANNEL_COLUMNS,
};

struct channel {
	const char *name; /* "" for the default channel */
	struct key source;
	int64_t io_state, sql_state; /* enum thread_state */
	struct nullint lag;	     /* seconds */
	const char *io_error, *sql_error;
};

size_t channel_count(const struct instance *in);
/* The result borrows from "in". */
struct channel channel_at(const struct instance *in, size_t i);

/* The state for a value of Replica_IO_Running or Replica_SQL_Running. */
int64_t channel_thread_state(const char *running);

#endif
