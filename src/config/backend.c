/* SPDX-License-Identifier: Apache-2.0 */
/* Where state is kept: an SQLite file, or a database of a MySQL server. */
#include "config.h"

#include <string.h>
#include <unistd.h>

#include "config/build.h"

const char config_state_directory[] = LOCALSTATEDIR "/lib/orchestrator";

static enum err_code
adjust_file(struct config *c, struct err *err)
{
	enum config_key key = CFG_sqlite3_data_file;
	const char *file = c->sqlite3_data_file;

	if (!config_given(c, key))
		c->sqlite3_data_file = config_default_data_file(c);
	else if (file[0] == '\0')
		return config_fail(c, key, err, "must not be empty");
	else if (strncmp(file, "file:", 5) == 0 && (strstr(file, ":memory:") !=
	    NULL || strstr(file, "mode=memory") != NULL))
		c->sqlite3_data_file = ":memory:";
	else
		config_note_unused_data_file(c);
	return ERR_NONE;
}

static enum err_code
check_server(struct config *c, struct err *err)
{
	static const enum config_key needed[] = { CFG_mysql_orchestrator_host,
		CFG_mysql_orchestrator_database, CFG_mysql_orchestrator_user };
	int most = c->mysql_orchestrator_max_pool_connections;

	for (size_t i = 0; i < sizeof needed / sizeof needed[0]; i++)
		if (!config_is_set(c, needed[i]))
			return config_fail(c, needed[i], err,
			    "must not be empty when BackendDB is mysql");
	if (c->mysql_orchestrator_port == 0)
		c->mysql_orchestrator_port = 3306;
	if (most > 0 && most < CONFIG_STORE_CONNECTIONS)
		return config_fail(c,
		    CFG_mysql_orchestrator_max_pool_connections, err,
		    "is %d, but each process needs %d connections",
		    most, CONFIG_STORE_CONNECTIONS);
	return ERR_NONE;
}

/*
 * The default backend of orchestrator 3 is MySQL, whatever SQLite3DataFile says.
 * A file that exists stays in use: an earlier release preferred it.
 */
static void
choose_default(struct config *c)
{
	const char *file = c->sqlite3_data_file;

	if (config_given(c, CFG_backend_db) || c->import_mysql_backend ||
	    c->mysql_orchestrator_host[0] == '\0')
		return;
	if (strcmp(file, ":memory:") == 0 || access(file, F_OK) == 0) {
		c->rules.backend_ambiguous = true;
		config_note(c, LOG_WARNING, "MySQLOrchestratorHost is set and "
		    "BackendDB is not: using SQLite3DataFile %s. Set BackendDB "
		    "to mysql or sqlite", file);
		return;
	}
	c->backend_db = "mysql";
	if (file[0] != '\0')
		config_note(c, LOG_WARNING, "MySQLOrchestratorHost is set and "
		    "BackendDB is not: using the MySQL backend, because "
		    "SQLite3DataFile %s does not exist. Set BackendDB to mysql "
		    "or sqlite", file);
	else
		config_note(c, LOG_NOTICE, "MySQLOrchestratorHost is set and "
		    "BackendDB is not: using the MySQL backend");
}

enum err_code
config_backend(struct config *c, struct err *err)
{
	choose_default(c);
	c->rules.on_server = c->backend_db[0] == '\0' ||
	    strcmp(c->backend_db, "mysql") == 0;
	if (c->rules.on_server && c->import_mysql_backend)
		return config_fail(c, CFG_import_mysql_backend, err,
		    "needs BackendDB sqlite; a MySQL backend is imported in place");
	if (c->rules.on_server)
		return check_server(c, err);
	if (c->import_mysql_backend && check_server(c, err) != ERR_NONE)
		return err->code;
	if (strstr(c->backend_db, "sqlite") == NULL)
		return config_fail(c, CFG_backend_db, err, "must be \"sqlite\" "
		    "or \"mysql\", is \"%.80s\"", c->backend_db);
	return adjust_file(c, err);
}
