/* SPDX-License-Identifier: Apache-2.0 */
/* See feature.h. */
#include "config.h"

#include "control/feature.h"

#include "control/control_table.h"
#include "control/recovery_kind.h"

unsigned
feature_level(const struct control *c)
{
	return record_is_replicated(c) ? FEATURE_RECORDS : FEATURE_BASE;
}

enum command_scope
feature_scope(const struct control *c, struct bin command)
{
	struct pcur cursor;
	size_t fields;
	enum command which = command_open(command, &cursor, &fields);

	if (which < COMMAND_create_cluster || which == COMMAND_import_records ||
	    which >= COMMAND_import_legacy || record_is_replicated(c))
		return SCOPE_SHARED;
	/* The next leader would not know of the pause, and would act. */
	if (which == COMMAND_pause_cluster || which == COMMAND_resume_cluster ||
	    which == COMMAND_restore)
		return SCOPE_UNAVAILABLE;
	return SCOPE_LOCAL;
}

unsigned
feature_shared_tables(const struct control *c)
{
	return record_is_replicated(c) ? CONTROL_TABLES
				       : CONTROL_cluster_record;
}

struct control *
feature_with_provisional(const struct control *c, const struct control *from)
{
	unsigned shared = feature_shared_tables(c);
	struct control *next;

	if (shared == CONTROL_TABLES)
		return control_ref(c);
	next = control_new();
	for (unsigned i = 0; i < shared; i++)
		next->table[i] = table_ref(c->table[i]);
	for (unsigned i = shared; from != NULL && i < CONTROL_TABLES; i++)
		next->table[i] = table_ref(from->table[i]);
	return next;
}

const struct control_recovery *
feature_blocking_recovery(const struct control *c)
{
	const struct control_recovery *r;
	struct control_iter it;

	control_each(c, CONTROL_recovery, &it);
	while ((r = control_next(&it)) != NULL)
		if (r->ended.us == 0 &&
		    recovery_kind_promotes(recovery_kind_named(r->kind)))
			return r;
	return NULL;
}
