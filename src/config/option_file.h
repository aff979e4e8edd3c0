/* SPDX-License-Identifier: Apache-2.0 */
/* Credentials from a MySQL option file, read as the mysql client reads them. */
#ifndef ORC_CONFIG_OPTION_FILE_H
#define ORC_CONFIG_OPTION_FILE_H

#include "base/arena.h"
#include "base/err.h"

/* From the group [client]; in the arena. NULL if the option is absent. */
struct credentials {
	const char *user;
	const char *password;
	/* Why that value may not be what its author meant; NULL: no reason. */
	const char *user_warning;
	const char *password_warning;
	const char *ssl_ca;
	const char *other_tls_option; /* the name of one, such as ssl-cert */
};

/*
 * Follows !include and !includedir, and ignores other groups and options.
 * An error names the file and the line, but never quotes the line.
 */
enum err_code option_file_read(
    struct credentials *cr, struct arena *a, const char *path, struct err *err);

#endif
