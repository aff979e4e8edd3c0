/* SPDX-License-Identifier: Apache-2.0 */
/* Whose a lock, an operation or a recovery is; see owner.h. */
#include "config.h"

#include "control/owner.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *
owner_name(char out[OWNER_MAX], const char *token, uint64_t term)
{
	if (term == 0)
		snprintf(out, OWNER_MAX, "%s", token);
	else
		snprintf(out, OWNER_MAX, "%.*s.%" PRIu64, OWNER_MAX - 22,
		    token, term != UINT64_MAX ? term : 0);
	return out;
}

bool
owner_term(const char *name, uint64_t *term)
{
	const char *dot = strchr(name, '.');

	*term = dot != NULL ? strtoull(dot + 1, NULL, 10) : 0;
	return dot != NULL;
}

bool
owner_has(const char *owner, const char *name)
{
	size_t n = strlen(owner);

	return strncmp(name, owner, n) == 0 && name[n] == '-';
}
