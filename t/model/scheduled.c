/* SPDX-License-Identifier: Apache-2.0 */
/* The scheduled event shop.tick. It does not run, and is not replicated. */
#include "config.h"

#include <string.h>

#include "base/mem.h"
#include "model/stmt.h"
#include "mysql/rows.h"

void
stmt_list_scheduled(struct stmt *st)
{
	static const char *const columns[] = { "STATUS", "EVENT_SCHEMA",
		"EVENT_NAME", "DEFINER", "CHARACTER_SET_CLIENT",
		"COLLATION_CONNECTION", "scheduler" };
	const char *const row[] = { st->s->event_status, "shop", "tick",
		"app@%", "utf8mb4", "utf8mb4_bin", "ON" };
	bool exists = st->s->event_status != NULL;

	rows_put_result(st->out, columns, MEM_COUNT(columns), exists);
	for (size_t i = 0; exists && i < MEM_COUNT(row); i++)
		stmt_put(st, row[i]);
}

void
stmt_alter_scheduled(struct stmt *st)
{
	if (!stmt_may_change(st))
		return;
	if (st->s->super_read_only) {
		stmt_fail(st, 1290,
		    "The MySQL server is running with the --super-read-only option");
		return;
	}
	if (strstr(st->text, " ENABLE") != NULL)
		st->s->event_status = "ENABLED";
	else if (strstr(st->text, " DISABLE ON ") != NULL)
		st->s->event_status = "SLAVESIDE_DISABLED";
	else
		st->s->event_status = "DISABLED";
	stmt_ok(st);
}
