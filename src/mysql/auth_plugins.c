/* SPDX-License-Identifier: Apache-2.0 */
/* See auth_plugins.h. */
#include "config.h"

#include "mysql/auth_plugins.h"

#include <mysql.h>

#if MARIADB_PACKAGE_VERSION_ID >= 30300

void
auth_plugins_restrict(MYSQL *m)
{
	mysql_options(m, MARIADB_OPT_RESTRICTED_AUTH, AUTH_PLUGINS);
}

#else

#include <mysql/client_plugin.h>
#include <pthread.h>
#include <stdio.h>

static int
refuse_login(MYSQL_PLUGIN_VIO *vio, MYSQL *m)
{
	(void)vio;
	m->net.last_errno = AUTH_PLUGIN_REFUSED;
	snprintf(m->net.last_error, sizeof m->net.last_error,
	    "Authentication plugin is not allowed: it would expose the password");
	return CR_ERROR;
}

/* Connector/C 3.2 has no list of allowed plugins, so the unsafe ones are
 * disabled. */
static void
disable_unsafe_plugins(void)
{
	static const char *const names[] = { "mysql_clear_password", "dialog",
		"mysql_old_password", NULL };
	MYSQL *m = mysql_init(NULL);

	for (const char *const *name = names; *name != NULL; name++) {
		struct st_mysql_client_plugin_AUTHENTICATION *plugin =
		    (void *)mysql_client_find_plugin(
			m, *name, MYSQL_CLIENT_AUTHENTICATION_PLUGIN);

		if (plugin != NULL)
			plugin->authenticate_user = refuse_login;
	}
	mysql_close(m);
}

void
auth_plugins_restrict(MYSQL *m)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	(void)m;
	pthread_once(&once, disable_unsafe_plugins);
}

#endif
