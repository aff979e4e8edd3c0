/* SPDX-License-Identifier: Apache-2.0 */
/* The variables of ProxySQL that put writes at risk when a primary changes. */
#ifndef ORC_ACTORS_ROUTING_PROXYSQL_SETTINGS_H
#define ORC_ACTORS_ROUTING_PROXYSQL_SETTINGS_H

#include "actors/routing/proxysql_admin.h"

enum { PROXY_VARIABLES = 5 };

/* The value of each variable that is outside its safe range. */
struct proxy_settings {
	bool unsafe[PROXY_VARIABLES];
	int64_t value[PROXY_VARIABLES];
};

/* Leaves s unchanged after an error. */
void proxy_settings_read(struct proxy_settings *s, struct admin *a);

/*
 * Sets mysql-query_retries_on_failure to 0. Otherwise ProxySQL sends a write
 * whose answer was lost in a failover to the new primary, which may have it.
 * Returns whether the variable was changed.
 */
bool proxy_disable_retries(struct proxy_settings *s, struct admin *a);

/* The risk and the fix of one variable; NULL if it is safe. */
const char *proxy_setting_warning(const struct proxy_settings *s,
    size_t variable, const struct config *config, struct arena *a);
/* Why a drain may not finish, as a further sentence; or "". */
const char *proxy_drain_advice(const struct proxy_settings *s, struct arena *a);

#endif
