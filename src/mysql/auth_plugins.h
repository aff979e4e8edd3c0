/* SPDX-License-Identifier: Apache-2.0 */
/* Any server can request a plugin that sends the password in clear text. */
#ifndef ORC_MYSQL_AUTH_PLUGINS_H
#define ORC_MYSQL_AUTH_PLUGINS_H

#define AUTH_PLUGINS                                   \
	"mysql_native_password,caching_sha2_password," \
	"sha256_password,client_ed25519,parsec"

/* CR_PLUGIN_NOT_ALLOWED, which Connector/C 3.2 does not define. */
enum { AUTH_PLUGIN_REFUSED = 5010 };

struct st_mysql;

/* Call it before each connection attempt. */
void auth_plugins_restrict(struct st_mysql *m);

#endif
