/* SPDX-License-Identifier: Apache-2.0 */
/*
 * "orchestrator drill" writes through the address that applications use, and
 * reports what they would have seen; see doc/drill.md. It is a client, and
 * shares no state with the daemon.
 *
 * Each client numbers its rows. A number advances when its commit is
 * acknowledged or has an unknown outcome, so only the latter must be listed.
 */
#ifndef ORC_CLI_DRILL_DRILL_H
#define ORC_CLI_DRILL_DRILL_H

#include <pthread.h>
#include <stdatomic.h>

#include "cli/drill/observations.h"
#include "mysql/blocking.h"
#include "topology/key.h"

enum drill_status {
	DRILL_PASSED,
	DRILL_UNVERIFIED,
	DRILL_USAGE,
	DRILL_WRONG_ROWS,
	DRILL_LONG_PAUSE,
	DRILL_TABLE_REMAINS,
};

struct drill_options {
	struct keys addresses;
	const char *user, *password, *schema;
	const char *ca_file; /* "": unverified TLS, if the server offers it */
	const char *cluster; /* to switch over and back; "": none */
	unsigned rate, clients;
	dur_t duration, timeout;
	dur_t max_pause; /* 0: no limit */
	bool new_connections, json, yes;
};

struct drill_connection {
	struct st_mysql *mysql; /* NULL: closed */
	size_t address;		/* an index; it moves on after an error */
};

struct drill_client {
	struct drill *drill;
	pthread_t thread;
	unsigned number;
	struct drill_connection connection;
	mono_t last_commit;
	uint64_t rows;	   /* its numbers start at 0 */
	uint64_t *unknown; /* the numbers whose outcome is unknown, ascending */
	size_t unknowns;
};

/* Consecutive rows of one client. */
struct row_range {
	unsigned client;
	uint64_t first, last;
};

enum { DRILL_RANGES_MAX = 1000 };

struct wrong_rows {
	uint64_t count;
	struct row_range range[DRILL_RANGES_MAX]; /* the first ones */
	size_t ranges;
};

struct writable_server {
	uint64_t id;		 /* @@server_id */
	char name[KEY_TEXT_MAX]; /* @@hostname and @@port; "": none was found */
};

struct verification {
	bool complete;
	struct err error;	       /* otherwise */
	struct writable_server server; /* whose rows were read */
	bool lacks_table;
	struct wrong_rows lost, duplicated;
	uint64_t unknown_present;
};

struct drill {
	struct drill_options options;
	struct arena arena;
	const char *table; /* quoted, with its schema */
	bool table_may_exist, create_is_unanswered;
	bool was_interrupted;
	struct drill_client *client;
	atomic_bool stopping;

	pthread_mutex_t lock; /* of the next two fields */
	struct observations seen;
	size_t last_address; /* of the latest acknowledged commit */

	atomic_bool switching;	   /* the switchovers have not ended yet */
	const char *first_primary; /* as orchestrator names it */
	struct err switchover_error;
	struct verification verification;
};

/* The arguments begin with "drill". Returns the exit status. */
int drill_run(int argc, char **argv);

/* options.c. Returns false if the drill is not to run; *status is then set. */
bool drill_read_options(struct drill *d, int argc, char **argv, int *status);
int drill_help(void);

/* clients.c */
mono_t drill_now(void);
/* Returns early when the drill is stopping. */
void drill_sleep_until(struct drill *d, mono_t until);
/* Opens the connection if necessary. On an error, *errnum is the server's code.
 */
enum err_code drill_connect(const struct drill *d, struct drill_connection *c,
    unsigned *errnum, struct err *err);
/* Closes the connection, so that the next one goes to the next address. */
void drill_give_up_address(const struct drill *d, struct drill_connection *c);
void drill_start_clients(struct drill *d);
void drill_stop_clients(struct drill *d);

/* switchover.c. The thread switches the cluster over and back. */
enum err_code drill_find_primary(struct drill *d, struct err *err);
void *drill_switch_over(void *drill);

/* session.c: statements besides those of the clients. */
struct drill_session {
	struct drill *drill;
	struct drill_connection connection;
	struct arena arena;
	struct text_table result;
	struct err *err;
};

bool drill_query(struct drill_session *s, const char *sql);
/* Tries each address once, starting with the one that has worked last. */
enum err_code drill_on_primary(
    struct drill *d, bool (*work)(struct drill_session *s), struct err *err);
/* Fails if read_only would not stop the account. */
bool drill_check_account(struct drill_session *s);
/* Starts a transaction, and names its server if that is writable. */
bool drill_begin(struct drill_session *s, struct writable_server *out);
/* Fails if the addresses lead to two writable servers, counting the given one.
 */
enum err_code drill_check_one_writable(
    struct drill *d, struct writable_server first, struct err *err);

/* table.c */
enum err_code drill_create_table(struct drill *d, struct err *err);
/* One attempt on each address; it sets d->verification. */
enum err_code drill_verify(struct drill *d, struct err *err);
enum err_code drill_drop_table(struct drill *d, struct err *err);

/* report.c */
enum drill_status drill_status(const struct drill *d);
void drill_report(const struct drill *d, struct buf *out);

#endif
