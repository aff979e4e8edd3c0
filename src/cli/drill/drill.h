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
};

struct drill_options {
	struct keys addresses;
	const char *user, *password, *schema;
	const char *ca_file; /* "": TLS only if the server requires it */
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

struct verification {
	bool complete;
	struct err error; /* otherwise */
	struct wrong_rows lost, duplicated;
	uint64_t unknown_present;
};

struct drill {
	struct drill_options options;
	struct arena arena;
	const char *table; /* quoted, with its schema */
	struct drill_client *client;
	atomic_bool stopping;

	pthread_mutex_t lock; /* of the next two fields */
	struct observations seen;
	size_t last_address; /* of the latest acknowledged commit */

	atomic_bool switching; /* the switchovers have not ended yet */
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
void *drill_switch_over(void *drill);

/* table.c */
enum err_code drill_create_table(struct drill *d, struct err *err);
/* One attempt on each address; it sets d->verification. */
void drill_verify(struct drill *d);
enum err_code drill_drop_table(struct drill *d, struct err *err);

/* report.c */
enum drill_status drill_status(const struct drill *d);
void drill_report(const struct drill *d, struct buf *out);

#endif
