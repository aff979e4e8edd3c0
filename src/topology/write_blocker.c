/* SPDX-License-Identifier: Apache-2.0 */
/* See write_blocker.h. */
#include "config.h"

#include "topology/write_blocker.h"

#include <strings.h>

#include "topology/version.h"

/* MariaDB accepts writes up to this innodb_force_recovery, and MySQL at 0. */
enum { MARIADB_WRITABLE_RECOVERY_MAX = 4 };

static const struct write_blocker forced_recovery = {
	"innodb_force_recovery enabled",
	"Restart the server without innodb_force_recovery. If its data is corrupt, replace the server"
};
static const struct write_blocker read_only_engine = { "innodb_read_only=ON",
	"Restart the server without innodb_read_only" };
static const struct write_blocker statement_format = {
	"binlog_format=STATEMENT with an isolation level below REPEATABLE READ",
	"Set binlog_format=ROW, also in my.cnf, and reconnect the clients"
};

const struct write_blocker *
write_blocker_of(const struct instance *in)
{
	if (in->innodb_force_recovery > MARIADB_WRITABLE_RECOVERY_MAX ||
	    (in->innodb_force_recovery > 0 &&
		version_flavour(in->version, in->version_comment) !=
		    FLAVOUR_MARIADB))
		return &forced_recovery;
	if (in->innodb_read_only)
		return &read_only_engine;
	if (in->isolation_needs_rows && in->log_bin &&
	    strcasecmp(in->binlog_format, "STATEMENT") == 0)
		return &statement_format;
	return NULL;
}
