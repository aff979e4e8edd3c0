/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sharing a backend database with orchestrator 3, which does not know the
 * lease. No node is active while any of its daemons runs: a standby would elect
 * itself. Its last changes are imported before a node becomes active.
 */
#include "config.h"

#include <stdio.h>

#include "actors/consensus/lease_state.h"
#include "actors/state/import.h"

/* The time after which orchestrator 3 takes a node for dead. */
#define SILENCE DUR_S(5)

enum err_code
lease_watch_legacy(struct lease_actor *l, struct ctx *ctx, struct err *err)
{
	struct legacy_daemon daemon;
	enum err_code code;
	bool runs;

	if (!store_has_legacy_tables(l->store))
		return ERR_NONE;
	code = legacy_last_daemon(l->store, &daemon, err);
	if (code != ERR_NONE)
		return code;
	runs = daemon.host[0] != '\0' && daemon.silence.us <= SILENCE.us;
	if (runs && l->legacy_host[0] == '\0')
		act_log(ctx, LOG_WARNING,
		    "orchestrator 3 is running on %s with this backend database. "
		    "This node stands by, and refuses changes, "
		    "until all daemons of orchestrator 3 have stopped",
		    daemon.host);
	else if (!runs && l->legacy_host[0] != '\0')
		act_log(ctx, LOG_NOTICE, "orchestrator 3 has stopped");
	snprintf(l->legacy_host, sizeof l->legacy_host, "%s",
	    runs ? daemon.host : "");
	l->legacy_imported &= !runs;
	return ERR_NONE;
}

enum err_code
lease_import_legacy(struct lease_actor *l, struct ctx *ctx, struct err *err)
{
	enum err_code code = ERR_NONE;

	if (app_of(ctx)->daemon)
		code = import_before_election(l->store, ctx, err);
	l->legacy_imported = code == ERR_NONE;
	if (l->legacy_imported)
		act_send(ctx, act_self(ctx), lease_tick);
	return code;
}
