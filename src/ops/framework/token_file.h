/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Access tokens of a raft group. The command line cannot write to the raft log,
 * so it leaves a file in RaftDataDir, named by the hash of the public token.
 * The daemon of that node adds the token to the log when the token is
 * presented.
 */
#ifndef ORC_OPS_TOKEN_FILE_H
#define ORC_OPS_TOKEN_FILE_H

#include "base/arena.h"
#include "base/err.h"
#include "config/conf.h"

/* 64 random hexadecimal digits. */
const char *token_random(struct arena *a);

/* Returns the public token; NULL on error. */
const char *token_file_create(const struct config *config, const char *owner,
    struct arena *a, struct err *err);

/* Removes the file and returns the owner; NULL: unknown, used or expired. */
const char *token_file_take(
    const struct config *config, const char *public, struct arena *a);

#endif
