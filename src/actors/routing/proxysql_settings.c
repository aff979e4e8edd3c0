/* SPDX-License-Identifier: Apache-2.0 */
/* Unsafe variables of ProxySQL; see proxysql_settings.h. */
#include "config.h"

#include "actors/routing/proxysql_settings.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* The row of the variable that orchestrator sets itself. */
enum { QUERY_RETRIES };

static const struct variable {
	const char *name;
	int64_t min, max;
	const char *recommended;
	bool pins; /* it keeps connections in use, which defeats a drain */
	const char *risk;
} variables[PROXY_VARIABLES] = {
	[QUERY_RETRIES] = { "mysql-query_retries_on_failure", 0, 0, "0", false,
	    "a failover can apply a write twice" },
	{ "mysql-auto_increment_delay_multiplex", 0, 0, "0", true,
	    "clients that insert into AUTO_INCREMENT tables "
	    "cannot be drained, and get errors in a switchover" },
	{ "mysql-connection_delay_multiplex_ms", 0, 0, "0", true,
	    "busy clients cannot be drained, and get errors in a switchover" },
	{ "mysql-multiplexing", 1, 1, "true", true,
	    "clients cannot be drained, and get errors in a switchover" },
	{ "mysql-connect_timeout_server_max", 3000, INT64_MAX, "10000", false,
	    "statements may fail before a new primary is ready" },
};

void
proxy_settings_read(struct proxy_settings *s, struct admin *a)
{
	struct buf names = { 0 };
	struct text_table t;

	for (size_t i = 0; i < PROXY_VARIABLES; i++)
		buf_printf(
		    &names, "%s'%s'", i > 0 ? ", " : "", variables[i].name);
	t = admin_variables(a, buf_text(&names));
	buf_fini(&names);
	for (size_t row = 0; row < t.rows; row++)
		for (size_t i = 0; i < PROXY_VARIABLES; i++) {
			const char *text = t.cell[2 * row + 1];

			if (strcmp(t.cell[2 * row], variables[i].name) != 0)
				continue;
			s->value[i] = strcmp(text, "true") == 0
					  ? 1
					  : strtoll(text, NULL, 10);
			s->unsafe[i] = s->value[i] < variables[i].min ||
				       s->value[i] > variables[i].max;
		}
}

bool
proxy_disable_retries(struct proxy_settings *s, struct admin *a)
{
	if (!s->unsafe[QUERY_RETRIES])
		return false;
	admin_run(a, arena_printf(&a->arena,
			 "UPDATE global_variables SET variable_value = '0' "
			 "WHERE variable_name = '%s'",
			 variables[QUERY_RETRIES].name));
	admin_run(a, "LOAD MYSQL VARIABLES TO RUNTIME");
	admin_run(a, "SAVE MYSQL VARIABLES TO DISK");
	s->unsafe[QUERY_RETRIES] = false; /* until it is read again */
	return a->err.code == ERR_NONE;
}

const char *
proxy_setting_warning(const struct proxy_settings *s, size_t variable,
    const struct config *config, struct arena *a)
{
	const struct variable *v = &variables[variable];

	if (!s->unsafe[variable] ||
	    (v->pins && config->proxysql_drain_milliseconds == 0))
		return NULL;
	return arena_printf(a, "%s is %" PRId64 ", so %s. Set it to %s",
	    v->name, s->value[variable], v->risk, v->recommended);
}

const char *
proxy_drain_advice(const struct proxy_settings *s, struct arena *a)
{
	for (size_t i = 0; i < PROXY_VARIABLES; i++)
		if (s->unsafe[i] && variables[i].pins)
			return arena_printf(a,
			    ". %s=%" PRId64 " pins connections; set it to %s",
			    variables[i].name, s->value[i],
			    variables[i].recommended);
	return "";
}
