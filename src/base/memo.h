/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A cache of immutable values that are parsed from texts. Each thread has its
 * own, of limited size. Texts are compared by content, so a value is never
 * stale.
 */
#ifndef ORC_BASE_MEMO_H
#define ORC_BASE_MEMO_H

#include "base/arena.h"

/* A pure function that allocates its result in the arena. */
typedef const void *memo_parser(const char *text, struct arena *a);

/*
 * Returns parse(text), which is shared with other callers. It is valid until
 * the arena is freed, which any thread may do.
 */
const void *memo_parse(memo_parser *parse, const char *text, struct arena *a);

#endif
