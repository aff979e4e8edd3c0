/* SPDX-License-Identifier: Apache-2.0 */
/*
 * orchestrator setup HOST: inspects a topology with an administrator's login,
 * and prints the accounts, my.cnf changes and configuration that it needs.
 */
#ifndef ORC_CLI_SETUP_H
#define ORC_CLI_SETUP_H

#include "base/buf.h"
#include "cli/flags.h"
#include "config/conf.h"
#include "mysql/blocking.h"
#include "topology/key.h"
#include "topology/version.h"

/* Both return the exit status. */
int setup_help(void);
int setup_run(const struct flags *f);

/* ---- for setup*.c only ---- */

enum { SETUP_SERVERS_MAX = 1000 };

struct setup_server {
	struct key key;
	struct st_mysql *connection;
	struct text_table variables; /* name and value */
	struct version version;
	bool is_mariadb;
	struct key source; /* KEY_NONE: it is not a replica */
	const char *replication_user;
	bool replicates_by_gtid;
};

struct setup_account {
	const char *user;
	const char *password;	 /* NULL: it exists, with an unknown password */
	const char *variable;	 /* of the environment, for the password */
	struct text_table hosts; /* with which it exists on the primary */
};

struct setup {
	struct arena arena;
	const char *user, *password; /* of the administrator */
	const char *account_host;
	const char *file; /* -file; "": none */
	struct setup_server *server;
	size_t servers;
	size_t uninspected; /* named by the topology, but the login failed */
	const struct setup_server *primary; /* NULL: unknown or ambiguous */
	bool needs_tls;
	struct setup_account topology;
	struct setup_account replication; /* user NULL: none is configured */
	/* The keys of the existing file, and then of the new one. */
	struct json_t *keys;
	struct config *previous; /* that file; NULL if it cannot be loaded */
	bool is_rerun; /* that file has a login, so a daemon may be using it */
	enum { REBUILD_UNDECIDED, REBUILD_OFF, REBUILD_ON } rebuild;
	struct buf choices;  /* explains each recommended key in a line */
	struct buf warnings; /* one per line */
};

/* ---- setup_inspect.c ---- */

/* Finds the servers and the primary. Fails only for the first server. */
enum err_code setup_inspect(struct setup *s, struct key first, struct err *err);
void setup_disconnect(struct setup *s);
struct st_mysql *setup_connect(struct key key, const char *user,
    const char *password, struct connect_outcome *outcome);
enum err_code setup_query(struct setup *s, const struct setup_server *server,
    const char *sql, struct text_table *result, struct err *err);
/* NULL if the server has no such variable. */
const char *setup_variable(const struct setup_server *server, const char *name);
bool setup_has_value(
    const struct setup_server *server, const char *name, const char *value);
const char *setup_name(struct setup *s, struct key key);

/* ---- setup_advice.c: no access to servers ---- */

/* An SQL string for the primary. */
const char *setup_quote(struct setup *s, const char *text);
/* One statement per line. */
void setup_account_sql(struct setup *s, struct buf *out);
/* The lines that the server lacks; may add warnings. */
void setup_options(
    struct setup *s, const struct setup_server *server, struct buf *out);
bool setup_has_report_host(const struct setup_server *server);
/* Whether the server would use lossless semi-sync, without a timeout. */
bool setup_is_lossless(struct setup *s, const struct setup_server *server);

/* ---- setup_config.c ---- */

/* Reads s->file if it exists. With "force", an invalid file counts as empty. */
enum err_code
setup_read_configuration(struct setup *s, bool force, struct err *err);
/* Whether the configuration has a DurabilityPolicy other than off. */
bool setup_manages_semi_sync(const struct setup *s);
bool setup_has_key(const struct setup *s, enum config_key key);
/* A string of the existing file; NULL if it is empty or unknown. */
const char *setup_previous(struct setup *s, enum config_key key);
void setup_configuration(struct setup *s, struct buf *out);
void setup_free_configuration(struct setup *s);

#endif
