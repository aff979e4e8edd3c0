/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whose a lock, an operation or a recovery is: "TOKEN" of a process, or
 * "TOKEN.TERM" when it leads a raft group in that term.  What belongs to it is
 * named "OWNER-number".
 *
 * A process that led, did not for a moment, and leads again is another owner:
 * somebody else may have gone on with what it had begun.
 */
#ifndef ORC_CONTROL_OWNER_H
#define ORC_CONTROL_OWNER_H

#include <stdbool.h>
#include <stdint.h>

enum {
	OWNER_MAX = 96,	      /* NUL included */
	OWNED_MAX = OWNER_MAX + 16,
};

/*
 * out; term 0: of no group; UINT64_MAX: of one, but it does not lead, so that
 * nothing is granted to it.
 */
const char *owner_name(char out[OWNER_MAX], const char *token, uint64_t term);

/* Of an owner, or of what belongs to it; false: of no group. */
bool owner_term(const char *name, uint64_t *term);

/* name is of something that belongs to owner. */
bool owner_has(const char *owner, const char *name);

#endif
