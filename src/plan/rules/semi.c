/* SPDX-License-Identifier: Apache-2.0 */
/* The order of semi-sync replicas; see semi.h. */
#include "config.h"

#include "plan/rules/semi.h"

#include <inttypes.h>
#include <string.h>

#include "analysis/note.h"
#include "plan/sql.h"

static bool
goes_before(const struct world *w, const struct instance *a,
    const struct instance *b)
{
	const struct control *c = w->control;

	if (a->semi_sync_priority != b->semi_sync_priority)
		return a->semi_sync_priority > b->semi_sync_priority;
	if (note_rule(c, a) != note_rule(c, b))
		return note_rule(c, a) < note_rule(c, b);
	return key_cmp(a->key, b->key) < 0;
}

int64_t
semi_place(const struct world *w, const struct instance *in)
{
	int64_t before = 0;

	for (size_t i = 0; i < w->n; i++) {
		const struct member *m = w->at[i];

		before += key_eq(m->in->source_key, in->source_key) &&
		    m->in->semi_sync_priority > 0 &&
		    world_is_fresh(w, m) && instance_is_running(m->in) &&
		    goes_before(w, m->in, in);
	}
	return before;
}

bool
semi_blocks_applier(const struct instance *in)
{
	return in->log_replica_updates && in->semi_sync_source_status &&
	    in->semi_sync_source_clients < server_durability(in).acks;
}

bool
semi_is_replica(const struct instance *in)
{
	return in->semi_sync_replica_enabled ||
	    (in->semi_sync_available && in->semi_sync_priority > 0);
}

const struct control_cluster_tenure *
semi_lost_tenure(const struct world *w, const struct instance *primary)
{
	const struct control_cluster_record *r =
	    w->control != NULL ? record_of(w->control, primary->key) : NULL;
	const struct control_cluster_tenure *t, *found = NULL;
	struct control_iter it;

	if (r == NULL || primary->semi_sync_available ||
	    primary->semi_sync_source_enabled)
		return NULL;
	record_tenures(w->control, r->id, &it);
	while ((t = control_next(&it)) != NULL && t->epoch < r->epoch) {
		const struct member *m = world_find(w, t->primary);

		if (t->acks > 0)
			found = t;
		else if (m != NULL && m->in->semi_sync_available)
			found = NULL;
	}
	return found;
}

static bool
has_source_plugin(const struct instance *in)
{
	return in->semi_sync_source_new || in->semi_sync_source_timeout_ms > 0;
}

/* MySQL refuses to load a plugin with the old name beside one with the new. */
static bool
uses_new_names(const struct instance *in)
{
	if (has_source_plugin(in))
		return in->semi_sync_source_new;
	if (in->semi_sync_replica_new || in->semi_sync_replica_enabled)
		return in->semi_sync_replica_new;
	return strcmp(sql_option_prefix(in), "SOURCE") == 0;
}

static const char *
install(const char *role, struct arena *a)
{
	return arena_printf(a,
	    "INSTALL PLUGIN rpl_semi_sync_%s SONAME 'semisync_%s.so'", role, role);
}

const char *
semi_install_sql(const struct instance *in, struct arena *a)
{
	const char *source = install(uses_new_names(in) ? "source" : "master", a);
	const char *replica = install(uses_new_names(in) ? "replica" : "slave", a);
	const char *sql = source;

	if (has_source_plugin(in))
		sql = replica;
	else if (!in->semi_sync_replica_new && !in->semi_sync_replica_enabled)
		sql = arena_printf(a, "%s; %s", source, replica);
	if (!in->super_read_only)
		return sql;
	return arena_printf(a, "SET GLOBAL super_read_only = 0; %s; "
	    "SET GLOBAL super_read_only = 1", sql);
}

const char *
semi_restore_sql(const struct instance *in,
    const struct control_cluster_tenure *t, struct arena *a)
{
	const char *role = uses_new_names(in) ? "source" : "master";
	const char *count = t->acks <= 1 ? "" : arena_printf(a,
	    "rpl_semi_sync_%s_wait_for_%s_count = %" PRIu64 ", GLOBAL ", role,
	    uses_new_names(in) ? "replica" : "slave", (uint64_t)t->acks);
	const char *sql = semi_install_sql(in, a);

	if (in->replicas.n < t->acks)
		return "";
	/* A replica acknowledges only if it connects after the installation. */
	for (size_t i = 0; !has_source_plugin(in) && i < in->replicas.n; i++)
		sql = arena_printf(a, "%s; SET @id = (SELECT MIN(id) FROM "
		    "information_schema.processlist WHERE command LIKE "
		    "'Binlog Dump%%'); KILL @id", sql);
	return arena_printf(a, "%s; SET GLOBAL %srpl_semi_sync_%s_timeout = %"
	    PRIu64 ", GLOBAL rpl_semi_sync_%s_enabled = 1",
	    sql, count, role, (uint64_t)t->ack_timeout, role);
}

const struct member *
semi_awaited_replica(const struct world *w, struct key primary, uint64_t acks)
{
	const struct member *waiting = NULL;
	uint64_t connected = 0;

	for (size_t i = 0; i < w->n; i++) {
		const struct member *m = w->at[i];

		if (!world_is_fresh(w, m) || !m->in->semi_sync_replica_enabled ||
		    !key_eq(m->in->source_key, primary))
			continue;
		connected += m->in->io_state == THREAD_RUNNING;
		if (m->in->io_state == THREAD_OTHER)
			waiting = m;
	}
	return connected < acks ? waiting : NULL;
}
