/* SPDX-License-Identifier: Apache-2.0 */
/* See partition.h. */
#include "config.h"

#include "analysis/partition.h"

#include "analysis/analysis.h"

/* A connection attempt that lasts longer counts as failed. */
#define CONNECTS_WITHIN DUR_S(2)
/* A source that has sent no event for so long may have failed. */
#define SILENT_AFTER DUR_S(2)

struct partition
partition_begin(wall_t last_seen, wall_t began)
{
	return (struct partition){ .last_seen = last_seen,
		.began = began,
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
		if (probed.us > all->probed.us)
			all->probed = probed;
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
	if (all->connected == p->connected && all->received > p->received)
		p->advanced = all->probed;
	p->sending = all->connected > 0 && p->advanced.us != 0 &&
		     wall_sub(all->probed, p->advanced).us < SILENT_AFTER.us;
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
