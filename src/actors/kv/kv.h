/* SPDX-License-Identifier: Apache-2.0 */
/*
 * KV stores that tell proxies where clients write.
 *
 * What they are to say is the table "writer" of the control state, which a raft
 * group agrees on; the actor "kv" proposes what changed, and has each store
 * brought in line by an actor "kv_store" on a thread of its own, since that
 * blocks.  A store that fails is tried again after a pause that doubles, and at
 * once when something new is to be told.  Nobody waits for a store but who asks
 * for it.
 *
 * Every node of a group writes to its own stores, which may be other ones than
 * the leader's.  When they are the same, the others find that all is said
 * already; who is late finds a greater number there (control/writer.h).  Other
 * data centers are the leader's.
 */
#ifndef ORC_ACTORS_KV_KV_H
#define ORC_ACTORS_KV_KV_H

#include "actors/app.h"
#include "control/writer.h"

enum kv_which {
	KV_CONSUL,
	KV_FAR, /* Consul's other data centers */
	KV_ZOOKEEPER,
	KV_STORES,
};

const char *kv_name(enum kv_which which);
bool kv_is_used(const struct config *c, enum kv_which which);

/* BOARD_KV, "kv" */
struct kv_shown {
	bool used;
	wall_t good;	       /* when it last had all that it should; or unset */
	char error[ERR_TEXT_MAX]; /* why it has not; "" */
	uint64_t written, failed; /* entries, attempts */
};
struct kv_shared {
	struct shared shared;
	struct kv_shown store[KV_STORES];
};

struct kv_store_arg {
	enum kv_which which;
};

/* What a store is to have; for the files that speak to one. */
struct kv_job {
	const struct config *config;
	struct arena *arena;
	const struct control_writer **writer;
	size_t n;
	uint32_t written; /* entries */
	struct buf newer; /* "ALIAS, ALIAS": somebody else's word */
};

/* These block, for a few seconds at most when nobody answers. */
enum err_code kv_consul(struct kv_job *j, struct err *err);
enum err_code kv_consul_far(struct kv_job *j, struct err *err);
enum err_code kv_zookeeper(struct kv_job *j, struct err *err);

#endif
