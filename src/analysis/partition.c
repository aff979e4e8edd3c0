/* SPDX-License-Identifier: Apache-2.0 */
/* See partition.h. */
#include "config.h"

#include "analysis/partition.h"

#include "analysis/analysis.h"

/* A connection attempt that lasts longer counts as failed. */
#define CONNECTS_WITHIN DUR_S(2)

struct partition
partition_begin(wall_t last_seen, wall_t now)
{
	return (struct partition){ .last_seen = last_seen,
		.began = now,
		.connected = UINT64_MAX,
		.received = UINT64_MAX };
}

void
partition_count(struct partition_replicas *all, const struct partition *p,
    const struct instance *replica, wall_t probed)
{
	if (replica->io_running) {
		all->connected++;
		all->received += (uint64_t)replica->read_coord.pos;
		all->outdated |= probed.us <= p->began.us;
	} else if (replica->io_state == THREAD_OTHER) {
		all->connecting++;
		all->failed += analysis_failed_to_connect(replica);
	}
}

void
partition_update(
    struct partition *p, const struct partition_replicas *all, wall_t now)
{
	p->proven |=
	    all->connected > p->connected || all->received > p->received;
	p->connected = all->connected;
	p->received = all->outdated ? UINT64_MAX : all->received;

	if (!p->proven || all->connected > 0 || all->connecting == 0) {
		p->connect_deadline = (wall_t){ 0 };
		return;
	}
	if (p->connect_deadline.us == 0)
		p->connect_deadline = wall_add(now, CONNECTS_WITHIN);
	p->proven =
	    all->failed < all->connecting && now.us < p->connect_deadline.us;
}
