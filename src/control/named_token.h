/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Access tokens with a name, a role and perhaps a list of clusters. The
 * credential is "NAME:SECRET", and is hashed like the cookie of token.h. A
 * named token lasts until it expires or is revoked. ops/framework/access.h
 * decides what it permits.
 */
#ifndef ORC_CONTROL_NAMED_TOKEN_H
#define ORC_CONTROL_NAMED_TOKEN_H

#include <string.h>

#include "control/control.h"

/* A secret is this prefix and NAMED_TOKEN_DIGITS hexadecimal digits. */
#define NAMED_TOKEN_PREFIX "orc_"

enum { NAMED_TOKEN_DIGITS = 64, NAMED_TOKEN_NAME_MAX = 64 };

/* Each role includes the ones before it. The values are stored. */
enum token_role { TOKEN_VIEWER, TOKEN_OPERATOR, TOKEN_ADMIN, TOKEN_ROLES };

const char *token_role_name(uint64_t role);
/* TOKEN_ROLES if there is no such role. */
enum token_role token_role_named(const char *name);

/* NULL if there is none. */
const struct control_named_token *
named_token_find(const struct control *c, const char *name);
/* When the token stops working; unset if it never expires. */
wall_t named_token_expiry(const struct control *c, const char *name);
bool
named_token_has_expired(const struct control *c, const char *name, wall_t now);

/* Tells the secret of a named token from a password, by its form. */
static inline bool
named_token_is_secret(const char *text)
{
	const size_t prefix = strlen(NAMED_TOKEN_PREFIX);

	return strlen(text) == prefix + NAMED_TOKEN_DIGITS &&
	       strncmp(text, NAMED_TOKEN_PREFIX, prefix) == 0 &&
	       strspn(text + prefix, "0123456789abcdef") == NAMED_TOKEN_DIGITS;
}

#endif
