/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How a replica logs in to its source, and the login block with which a source
 * rejects that login. A readiness check stores the login while the replica is
 * connected. plan/rules/removed_replica.h decides which logins are blocked.
 *
 * A login block is a statement at the start of init_connect that fails for the
 * blocked logins only. It is not persisted, replicated or cloned, and each
 * probe reads it, so the control state has no record of it.
 */
#ifndef ORC_CONTROL_REPLICA_LOGIN_H
#define ORC_CONTROL_REPLICA_LOGIN_H

#include "control/record.h"
#include "topology/instance.h"

/* Whether init_connect applies to the account. The values are stored. */
enum login_privileges {
	LOGIN_ORDINARY,
	LOGIN_PRIVILEGED,	 /* SUPER or CONNECTION_ADMIN: it is exempt */
	LOGIN_PRIVILEGES_HIDDEN, /* the grant tables cannot be read */
};

struct blocked_login {
	struct key replica; /* with a valid host */
	const char *user, *host;
};

/* NULL if there is no row, or no control state. */
const struct control_replica_login *
replica_login(const struct control *c, struct key replica);

/* The number of replicas in the login block, at the source's last probe. */
size_t login_block_count(const struct instance *source);
/* Whether that block has the login of the replica. */
bool login_block_has(const struct instance *source, struct key replica);
/*
 * The statement that replaces the login block of a server, or removes it if n
 * is 0. It keeps the rest of init_connect.
 */
const char *
login_block_sql(const struct blocked_login *logins, size_t n, struct arena *a);

#endif
