/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by hook_*.c only. */
#ifndef ORC_RECOVERY_HOOK_IMPL_H
#define ORC_RECOVERY_HOOK_IMPL_H

#include "recovery/hook.h"

struct hook_name {
	const char *name;     /* of the placeholder, without braces */
	const char *old_name; /* "" */
	const char *variable;
	const char *text;
};

extern const struct hook_name hook_names[HOOK_VALUES];

#endif
