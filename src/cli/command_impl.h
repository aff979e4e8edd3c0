/* SPDX-License-Identifier: Apache-2.0 */
/* What the files command*.c share. */
#ifndef ORC_CLI_COMMAND_IMPL_H
#define ORC_CLI_COMMAND_IMPL_H

#include "cli/command.h"
#include "cli/daemon.h"
#include "ops/framework/op.h"
#include "topology/key.h"

enum whom { NOBODY, SERVER, NAMED, CLUSTER, ANY, LIST };
enum on_error { ERRORS, UNKNOWN_OK };

/* A row of cli.def. */
struct command {
	const char *name;
	const char *synonyms;
	const char *section;
	const char *op; /* of ops.def; NULL: own */
	enum whom whom;
	const char *arguments;
	const char *print;
	enum on_error on_error;
	const char *help;
	int (*own)(const struct flags *f, const struct config_source *source);
};

struct run {
	const struct flags *f;
	const struct command *cmd;
	struct daemon daemon;
	struct ops *ops;
	bool done;
	int storage; /* of the last answer; see struct op_reply */
	struct buf out;
	struct err err;
	size_t step, steps; /* of a list, when that is to be shown */
};

/* ---- command_table.c ---- */

/* Is word one of the blank separated words of list? */
bool command_has_word(const char *list, const char *word);
/* By name or synonym; NULL if there is none. */
const struct command *command_find(const char *name);
/* NULL if more than a third of the letters differ from every command. */
const char *command_most_similar(const char *name);
/* Whether it is a command of orchestrator 3 that is not supported. */
bool command_comes_later(const char *name);

/* ---- command_flags.c ---- */

enum err_code command_check_flags(
    const struct command *cmd, const struct flags *f, struct err *err);
void command_warn_unused(const struct command *cmd, const struct flags *f);

/* ---- command_call.c ---- */

void command_set_key(
    struct op_call *call, const char *host, const char *port, struct key key);
/* One call with the arguments so far; errors are in run->err. */
enum err_code command_call(struct run *run, struct op_call *call);

/* ---- command.c ---- */

/* The name of the effective Unix user; "" if it is unknown. */
const char *command_user(void);

#endif
