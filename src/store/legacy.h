/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Importing a backend database of orchestrator 3; see doc/migration.md. The old
 * tables are only read. Every step can be repeated after an interruption.
 */
#ifndef ORC_STORE_LEGACY_H
#define ORC_STORE_LEGACY_H

#include "store/store.h"

/* Appended to the name of an SQLite file that belongs to orchestrator 3. */
#define LEGACY_SUCCESSOR_SUFFIX ".v4"

struct legacy_options {
	wall_t now;
	dur_t recovery_block;  /* RecoveryPeriodBlockSeconds */
	dur_t detection_block; /* FailureDetectionPeriodBlockMinutes */
	/* The state is in a replicated log: later imports return a command. */
	bool replicated;
	bool first_only; /* do nothing if there was an import before */
	void (*report)(void *arg, const char *line);
	void *arg;
};

/* *old is NULL if there are no tables of orchestrator 3 at that place. */
enum err_code
legacy_open(struct store **old, const struct store_arg *place, struct err *err);

/*
 * Imports what has changed in "old" since the last import. If "command" is not
 * empty afterwards, the caller replicates it and then calls legacy_confirm().
 */
enum err_code legacy_import(struct store *s, struct store *old,
    const struct legacy_options *options, struct buf *command, struct err *err);
enum err_code legacy_confirm(struct store *s, struct err *err);

struct legacy_daemon {
	char host[CONTROL_NAME_MAX + 1]; /* "": none has ever run */
	wall_t heartbeat;
	dur_t silence; /* since the heartbeat, by the database's clock */
};

/* Finds the daemon of orchestrator 3 that wrote to the database last. */
enum err_code legacy_last_daemon(
    struct store *old, struct legacy_daemon *daemon, struct err *err);

#endif
