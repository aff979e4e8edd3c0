/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The program's actors in one process: the same for the daemon and for a command
 * that runs by itself on the store.
 */
#ifndef ORC_CLI_DAEMON_H
#define ORC_CLI_DAEMON_H

#include "actors/app.h"
#include "runtime/runtime.h"

struct daemon {
	struct app app;
	struct rt *rt;
	struct port *port; /* main's own */
	const struct config *config; /* the one loaded at start; of the board */
	char hostname[256];
	char fqdn[256]; /* "" when nobody wanted to know it */
	char token[65];
};

struct daemon_arg {
	struct config *config;	     /* taken over */
	struct config_source source; /* where it came from, for reloads */
	const char *command;	     /* "http", or the name of a command */
	bool probe;
	bool noop; /* the flag */
	bool daemon;		     /* goes on until it is stopped */
	bool skip_binlog_search;     /* as in struct app */
	bool skip_unresolve, skip_unresolve_check; /* likewise */
	const struct certificates *certificates; /* of a daemon; taken over */
	int workers;
	int ports; /* besides main's */
	bool raft; /* a member of a group; with it: */
	int raft_fd;		     /* where other members call; taken over */
};

/* Build everything, wire the addresses, start the threads. */
void daemon_start(struct daemon *d, struct daemon_arg *arg);

/* Takes the lease of a shared backend database from the active node. */
void daemon_grab_election(struct daemon *d);

/*
 * Wait until what the store knew is published; IO and such when it cannot be
 * read, CLOSED when *stop became true meanwhile (NULL: never).
 */
enum err_code daemon_wait_up(struct daemon *d, bool (*stop)(void),
    struct err *err);
/*
 * When the store is a database that daemons may share: until all that they agreed
 * on is here; with active also until it is known who is, which may be this process.
 */
enum err_code daemon_wait_shared(struct daemon *d, bool active,
    struct err *err);

/* A line for the audit: no server's, the process's own. */
void daemon_audit(struct daemon *d, const char *type, const char *message);

/* Wait until what was done so far is in the store; IO and such when it is not. */
enum err_code daemon_sync(struct daemon *d, struct err *err);

/*
 * Gives the leadership to another node, and then waits until the running hooks have
 * ended and their results are stored. No job starts another hook afterwards. Only a
 * running recovery or operation, and the end of an interrupted copy, come first.
 */
void daemon_hand_over(struct daemon *d);

/* End all threads. */
void daemon_stop(struct daemon *d);
void daemon_free(struct daemon *d);

#endif
