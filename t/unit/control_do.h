/* SPDX-License-Identifier: Apache-2.0 */
/* Commands run on one control state: DO(put_tag, .at = AT(3), .key = DB(1)). */
#ifndef ORC_T_UNIT_CONTROL_DO_H
#define ORC_T_UNIT_CONTROL_DO_H

#include "control/control.h"

static struct control *now_state;
static struct buf result;
static struct err err;

#define AT(s) ((wall_t){ INT64_C(1795395723000000) + (int64_t)(s) * 1000000 })
#define DB(n) ((struct key){ "db" #n, 3306 })

/* Apply one packed command; the state stays as it was after an error. */
static inline enum err_code
apply(struct buf *b)
{
	struct control *next;
	enum err_code code;

	buf_reset(&result);
	err_clear(&err);
	code = control_apply(now_state,
	    (struct bin){ (uint8_t *)b->data, b->len }, &next, &result, &err);
	if (code == ERR_NONE) {
		control_unref(now_state);
		now_state = next;
	}
	buf_fini(b);
	return code;
}

#define DO(name, ...) \
	__extension__({ \
		struct buf b_; \
		buf_init(&b_); \
		command_pack(&b_, name, __VA_ARGS__); \
		apply(&b_); \
	})

static inline struct bin
res(void)
{
	return (struct bin){ (uint8_t *)result.data, result.len };
}

static inline uint64_t
res_id(void)
{
	uint64_t id;

	return control_result_id(res(), &id) ? id : UINT64_MAX;
}

static inline size_t
res_keys(void)
{
	struct arena a;
	struct keys ks = { NULL, 0 };
	bool good;

	arena_init(&a);
	good = control_result_keys(res(), &ks, &a);
	arena_fini(&a);
	return good ? ks.n : SIZE_MAX;
}

static inline void
reset(void)
{
	control_unref(now_state);
	now_state = control_new();
}

#endif
