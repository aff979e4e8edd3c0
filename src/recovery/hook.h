/* SPDX-License-Identifier: Apache-2.0 */
/*
 * People's programs (hooks): what they are told, and how it gets into the text
 * of a command.  The text is the operator's shell code; what comes from servers
 * (names, aliases, descriptions) must never become code.
 *
 *	struct hook_values v = { { 0 } };
 *	v.at[HOOK_FAILED_HOST] = "db1";
 *	hook_expand(&text, "/usr/bin/tell '{failedHost}' is gone", &v);
 *	env = hook_environment(&v, environ, &arena);
 */
#ifndef ORC_RECOVERY_HOOK_H
#define ORC_RECOVERY_HOOK_H

#include <stdbool.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/pack.h"

enum hook_value {
#define VALUE(symbol, name, old_name, variable, text) HOOK_##symbol,
#include "recovery/hook.def"
#undef VALUE
	HOOK_VALUES,
};

/* Longer ones do not fit into an environment: lists lose their last items. */
enum { HOOK_VALUE_MAX = 100000 };

/* NULL: there is none; its placeholder stays as it stands. */
struct hook_values {
	const char *at[HOOK_VALUES];
};

void hook_values_pack(struct buf *b, const struct hook_values *v);
/* Strings point into the cursor's bytes.  false: malformed. */
bool hook_values_unpack(struct pcur *c, struct hook_values *v);

/*
 * A command's text with its placeholders filled, for sh, bash and the like.
 *
 * A value of plain characters (letters, digits, . _ : / , - @ % +) is put there
 * as it is, an empty one too.  Any other becomes a reference to its environment
 * variable, quoted as the place needs it: bare, in quotes of either kind, in a
 * substitution or a here-document it stays one literal piece of text.  In
 * arithmetic it becomes 0, for a shell would evaluate it.
 *
 * What a command hands to a second shell (sh -c "...", ssh host "...") is read
 * anew by that one: there the variable itself must be used.
 */
void hook_expand(struct buf *out, const char *text,
    const struct hook_values *v);

/* Without a trailing "&": how much of text that leaves.  *background: had it. */
size_t hook_length(const char *text, bool *background);

/* NULL-ended: those of base that are not ours, then the values; in a. */
const char *const *hook_environment(const struct hook_values *v,
    char *const *base, struct arena *a);

/* For the manual: "{failureType}	ORC_FAILURE_TYPE" lines. */
void hook_manual(struct buf *b);

#endif
