/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Copies of the TLS files for monitored servers, in memory. The client library
 * reads those files for each connection, so a bad file would take effect
 * although the reload has refused it. Any thread may call these functions.
 */
#ifndef ORC_MYSQL_TLS_COPIES_H
#define ORC_MYSQL_TLS_COPIES_H

enum { TLS_COPIES = 3 };

/* The files are valid: copies them, and uses the originals. A path may be "".
 */
void tls_copies_accept(const char *const paths[TLS_COPIES]);

/* The files were refused: uses the copies until the next tls_copies_accept().
 */
void tls_copies_activate(void);

/* The path to read: that of an active copy, or else the given one. */
const char *tls_copies_path(const char *path);

#endif
