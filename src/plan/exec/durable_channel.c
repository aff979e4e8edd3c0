/* SPDX-License-Identifier: Apache-2.0 */
/* See durable_channel.h. */
#include "config.h"

#include "plan/exec/durable_channel.h"

#include <string.h>

#include "plan/sql.h"

/* A value of 1 may be that of a concurrent block, which restores it. */
#define RESTORE                                                    \
	"IF m <> 1 THEN SET GLOBAL sync_master_info = m; END IF; " \
	"IF r <> 1 THEN SET GLOBAL sync_relay_log_info = r; END IF; "

/*
 * MariaDB flushes master.info and relay-log.info only at every 10,000th write.
 * Both are needed: replication does not start if relay-log.info is empty, or
 * names a relay log that CHANGE MASTER has deleted. The variables need the same
 * privilege as that statement.
 */
#define BEGIN_FLUSHING                                            \
	"BEGIN NOT ATOMIC "                                       \
	"DECLARE m BIGINT DEFAULT @@global.sync_master_info; "    \
	"DECLARE r BIGINT DEFAULT @@global.sync_relay_log_info; " \
	"DECLARE EXIT HANDLER FOR SQLEXCEPTION "                  \
	"BEGIN " RESTORE "RESIGNAL; END; "                        \
	"SET GLOBAL sync_master_info = 1, GLOBAL sync_relay_log_info = 1;\n"
#define END_FLUSHING RESTORE "END"

/*
 * RESET SLAVE ALL deletes both files, and does not flush the directory. After
 * this, a power cut can only bring back files that name no source. The removal
 * of a named connection is durable by itself.
 */
#define OVERWRITE_FILES "CHANGE MASTER TO MASTER_DELAY = 0; RESET SLAVE ALL; "

static bool
has_change(const char *text)
{
	static const char change[] = "CHANGE MASTER ";

	return strncmp(text, change, strlen(change)) == 0 ||
	       strstr(text, "\n;\nCHANGE MASTER ") != NULL;
}

const char *
durable_channel_text(
    const struct instance *in, const char *text, struct arena *a)
{
	bool resets = strcmp(text, "RESET SLAVE ALL") == 0;

	if (!sql_is_mariadb(in) || !(resets || has_change(text)))
		return text;
	return arena_printf(a, BEGIN_FLUSHING "%s\n; %s" END_FLUSHING, text,
	    resets ? OVERWRITE_FILES : "");
}
