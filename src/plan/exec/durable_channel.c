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

/*
 * A named connection gets its credentials before its source. MariaDB refuses to
 * change it again in that state (error 1934), because it then has the same
 * empty host as the default connection. The change of its source flushes it.
 */
#define NAMED_CHANGE "CHANGE MASTER '"
#define IGNORE_EMPTY_HOST "BEGIN DECLARE CONTINUE HANDLER FOR 1934 BEGIN END; "

static bool
has_change(const char *text)
{
	static const char change[] = "CHANGE MASTER ";

	return strncmp(text, change, strlen(change)) == 0 ||
	       strstr(text, "\n;\nCHANGE MASTER ") != NULL;
}

/*
 * Finds a statement of sql_credentials() that has a password. Returns its
 * start, and sets *length to that of the part before the password; NULL: there
 * is none.
 */
static const char *
find_password_change(const char *text, int *length)
{
	static const char password[] = ", MASTER_PASSWORD = ", next[] = "\n;\n";
	const char *statement = text;
	bool quoted = false;

	/* Before the password, a quote inside a string is doubled. */
	for (const char *p = text; *p != '\0'; p++) {
		quoted ^= *p == '\'';
		if (!quoted && strncmp(p, next, strlen(next)) == 0)
			statement = p + strlen(next);
		if (!quoted && strncmp(p, password, strlen(password)) == 0) {
			*length = (int)(p - statement);
			return statement;
		}
	}
	return NULL;
}

const char *
durable_channel_text(
    const struct instance *in, const char *text, struct arena *a)
{
	bool resets = strcmp(text, "RESET SLAVE ALL") == 0;
	const char *change;
	int length;

	if (!sql_is_mariadb(in) || !(resets || has_change(text)))
		return text;
	/*
	 * The audit plugin masks a password only in a statement that begins
	 * with CHANGE MASTER. The block follows, and only sets the user again.
	 */
	change = find_password_change(text, &length);
	if (change != NULL &&
	    strncmp(change, NAMED_CHANGE, strlen(NAMED_CHANGE)) == 0)
		return arena_printf(a,
		    "%s\n;\n" BEGIN_FLUSHING IGNORE_EMPTY_HOST
		    "%.*s\n; END; " END_FLUSHING,
		    text, length, change);
	if (change != NULL)
		return arena_printf(a,
		    "%s\n;\n" BEGIN_FLUSHING "%.*s\n; " END_FLUSHING, text,
		    length, change);
	return arena_printf(a, BEGIN_FLUSHING "%s\n; %s" END_FLUSHING, text,
	    resets ? OVERWRITE_FILES : "");
}
