/* SPDX-License-Identifier: Apache-2.0 */
/* The hooks that follow a recovery; see pending_hooks.h. */
#include "config.h"

#include "control/pending_hooks.h"

#include "control/control_recovery.h"
#include "control/record_change.h"

const struct control_pending_hooks *
pending_hooks_of(const struct control *c, const char *uid)
{
	const struct control_recovery *r = control_recovery_uid(c, uid);

	return r != NULL && r->ended.us != 0
		   ? ROW_FIND(c, pending_hooks, .uid = uid)
		   : NULL;
}

bool
pending_hooks_are_obsolete(
    const struct control *c, const struct control_recovery *r, struct arena *a)
{
	struct key server =
	    r->successful ? key_of_text(r->successor, a) : r->failed;
	const struct control_cluster_record *record = record_of(c, server);

	if (record == NULL)
		return false;
	if (r->successful &&
	    recovery_kind_promotes(recovery_kind_named(r->kind)))
		return !key_eq(record->primary, server);
	return record_tenure(c, record)->recovery > r->id;
}

enum err_code
control_do_note_pending_hooks(
    struct change *ch, const struct command_note_pending_hooks *c)
{
	enum err_code code = change_check_owner(ch, c->owner);

	if (code != ERR_NONE)
		return code;
	if (c->next[0] != '\0')
		return CHANGE_PUT(ch, pending_hooks, .uid = c->uid,
		    .next = c->next, .owner = c->owner);
	CHANGE_TAKE(ch, pending_hooks, .uid = c->uid);
	return ERR_NONE;
}
