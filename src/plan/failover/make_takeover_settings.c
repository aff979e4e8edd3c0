/* SPDX-License-Identifier: Apache-2.0 */
/* Settings and versions that would leave a switchover incomplete. */
#include "config.h"

#include "plan/make.h"
#include "plan/sql.h"

enum err_code
make_check_sessions(struct making *m, const struct member *target)
{
	if (!target->in->sessions_read_only || m->r->force)
		return ERR_NONE;
	return err_set(m->err, ERR_INVALID,
	    "%s has transaction_read_only=ON, so writes would fail after the "
	    "switchover. Run %s on it",
	    make_name(m, target->in->key), sql_sessions_read_write(target->in));
}

enum err_code
make_check_former_follows(
    struct making *m, const struct member *former, const struct member *target)
{
	struct err why = ERR_INIT;

	if (former->in->is_co_primary ||
	    !may_is_older(former->in, target->in) ||
	    may_replicate(m->w, former, target, NULL, &why) == ERR_NONE)
		return make_may_replicate(m, former, target);
	return err_set(m->err, ERR_INVALID,
	    "%.350s. For an upgrade, use graceful-master-takeover, which "
	    "leaves %s without a source",
	    why.text, make_name(m, former->in->key));
}
