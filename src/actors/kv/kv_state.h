/* SPDX-License-Identifier: Apache-2.0 */
/* The actor "kv": kv.c has the stores, kv_wish.c what they are to be told. */
#ifndef ORC_ACTORS_KV_KV_STATE_H
#define ORC_ACTORS_KV_KV_STATE_H

#include <uthash.h>

#include "actors/kv/kv.h"

struct kv_store {
	addr_t actor;
	uint32_t serial;   /* it is at work; 0: it is not */
	bool due;
	mono_t not_before;
	uint64_t taken;	   /* it has all up to that number; 0: not known */
	uint64_t asked;	   /* and will have up to that */
	unsigned failures; /* in a row */
	struct kv_shown shown;
};

/* Where clients are to write, on its way into the control state. */
struct kv_wish {
	UT_hash_handle hh;
	uint32_t serial; /* of the look-up of its address, then of the command */
	bool ordered;
	mono_t until;	 /* the look-up has so long */
	char alias[CONTROL_NAME_MAX + 1];
	char host[KEY_HOST_MAX + 1], old_host[KEY_HOST_MAX + 1];
	uint32_t port, old_port;
	bool again;
};

/* Somebody waits until everything was tried. */
struct kv_waiting {
	struct kv_waiting *next;
	struct ask ask;
};

struct kv {
	struct kv_store store[KV_STORES];
	struct kv_wish *wishes; /* by serial */
	struct kv_waiting *waiting;
	unsigned looks;
	char refused[ERR_TEXT_MAX]; /* the last wish that was; "" */
};

/* ---- kv_wish.c ---- */

void kv_on_promoted(struct kv *kv, struct ctx *ctx,
    const struct msg_kv_promoted *p);
/* true: there was more than is done at once. */
bool kv_compare(struct kv *kv, struct ctx *ctx);
/* cluster: name; "": all.  How many are written anew. */
size_t kv_write_anew(struct kv *kv, struct ctx *ctx, const char *cluster);
/* Look-ups that take too long are not waited for. */
void kv_hurry(struct kv *kv, struct ctx *ctx);
void kv_on_resolved(struct kv *kv, struct ctx *ctx, const struct msg *m);
void kv_on_ordered(struct kv *kv, struct ctx *ctx, const struct msg *m);
void kv_on_refused(struct kv *kv, struct ctx *ctx, const struct msg *m);
void kv_drop_wishes(struct kv *kv);

#endif
