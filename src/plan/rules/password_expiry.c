/* SPDX-License-Identifier: Apache-2.0 */
/* See password_expiry.h. */
#include "config.h"

#include "plan/rules/password_expiry.h"

#include <stdlib.h>

/* A lifetime of NULL, or of -1 on MariaDB, means the default; 0 means never. */
const char *
password_expiry_sql(struct arena *a, bool is_mariadb, const char *users)
{
	const char *table =
	    is_mariadb
		? "SELECT User, Host, "
		  "CAST(JSON_VALUE(Priv, '$.password_last_changed') AS SIGNED) changed, "
		  "NULLIF(CAST(JSON_VALUE(Priv, '$.password_lifetime') AS SIGNED), -1) days "
		  "FROM mysql.global_priv"
		: "SELECT User, Host, UNIX_TIMESTAMP(password_last_changed) changed, "
		  "password_lifetime days FROM mysql.user";

	return arena_printf(a,
	    "SELECT User, Host, changed + 86400 * IFNULL(days, @@default_password_lifetime) "
	    "FROM (%s) accounts WHERE User IN (%s) AND changed > 0 "
	    "AND IFNULL(days, @@default_password_lifetime) > 0 ORDER BY 3, 1, 2",
	    table, users);
}

wall_t
password_expiry_time(const char *cell)
{
	uint64_t seconds = strtoull(cell, NULL, 10);

	return (wall_t){
		DUR_S(seconds < UINT32_MAX ? (int64_t)seconds : UINT32_MAX).us
	};
}
