/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the TLS files of the API, of raft and of connections to servers. */
#ifndef ORC_CLI_CERTIFICATES_H
#define ORC_CLI_CERTIFICATES_H

#include "actors/certificates.h"
#include "config/conf.h"

/*
 * Returns a counted reference. "old" is NULL at the start. At a reload, files
 * that have changed must be usable and valid now; otherwise the result is NULL.
 */
const struct certificates *certificates_load(
    const struct config *c, const struct certificates *old, struct err *err);

#endif
