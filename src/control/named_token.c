/* SPDX-License-Identifier: Apache-2.0 */
/* The table of named tokens; see named_token.h. */
#include "config.h"

#include "control/named_token.h"

#include "control/control_change.h"

static const char *const role_names[TOKEN_ROLES] = { "viewer", "operator",
	"admin" };

const char *
token_role_name(uint64_t role)
{
	return role < TOKEN_ROLES ? role_names[role] : "unknown";
}

enum token_role
token_role_named(const char *name)
{
	enum token_role role = TOKEN_VIEWER;

	while (role < TOKEN_ROLES && strcmp(role_names[role], name) != 0)
		role++;
	return role;
}

const struct control_named_token *
named_token_find(const struct control *c, const char *name)
{
	return ROW_FIND(c, named_token, .name = name);
}

wall_t
named_token_expiry(const struct control *c, const char *name)
{
	const struct control_token_expiry *row =
	    ROW_FIND(c, token_expiry, .name = name);

	return row != NULL ? row->end : (wall_t){ 0 };
}

bool
named_token_has_expired(const struct control *c, const char *name, wall_t now)
{
	wall_t end = named_token_expiry(c, name);

	return end.us != 0 && end.us <= now.us;
}

enum err_code
control_do_create_token(struct change *ch, const struct command_create_token *c)
{
	if (c->role >= TOKEN_ROLES)
		return err_set(
		    ch->err, ERR_INVALID, "the role of the token is unknown");
	if (named_token_find(ch->c, c->name) != NULL)
		return err_set(ch->err, ERR_EXISTS,
		    "The token %s exists. Revoke it, or choose another name",
		    c->name);
	return CHANGE_PUT(ch, named_token, .name = c->name, .hash = c->hash,
	    .role = c->role, .clusters = c->clusters, .by = c->by,
	    .created = c->at);
}

enum err_code
control_do_create_expiring_token(
    struct change *ch, const struct command_create_expiring_token *c)
{
	const struct command_create_token token = { .at = c->at,
		.name = c->name,
		.hash = c->hash,
		.role = c->role,
		.clusters = c->clusters,
		.by = c->by };
	enum err_code code = control_do_create_token(ch, &token);

	if (code != ERR_NONE)
		return code;
	return CHANGE_PUT(ch, token_expiry, .name = c->name, .end = c->end);
}

enum err_code
control_do_revoke_token(struct change *ch, const struct command_revoke_token *c)
{
	CHANGE_TAKE(ch, token_expiry, .name = c->name);
	if (!CHANGE_TAKE(ch, named_token, .name = c->name))
		return err_set(ch->err, ERR_NOT_FOUND,
		    "There is no token %.80s. To list the tokens: orchestrator-client tokens",
		    c->name);
	return ERR_NONE;
}
