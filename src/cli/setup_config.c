/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The configuration that orchestrator setup writes; see setup.h. The values of
 * an existing file stay, unless the command line or the environment replaces
 * them.
 */
#include "config.h"

#include "cli/setup.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/text.h"
#include "config/build.h"

/* DurabilityPolicy=wait needs a spare replica after a failover. */
enum { DURABLE_SERVERS_MIN = 3, REAL_DIGITS = 15 };

static const struct {
	enum config_key key;
	const char *json, *why;
} recommended[] = {
	{ CFG_instance_poll_seconds, "1", "detect a failure quickly" },
	{ CFG_recover_primary_cluster_filters, "[\"*\"]",
	    "fail over automatically" },
	{ CFG_recover_intermediate_cluster_filters, "[\"*\"]",
	    "replace intermediate sources" },
	{ CFG_recover_non_writeable_primary, "true",
	    "make a restarted primary writable" },
	{ CFG_reopen_delay_seconds, "60",
	    "wait a minute before undoing a manual read_only" },
	{ CFG_auto_rejoin_old_primary, "true",
	    "make an undiverged former primary a replica" },
	{ CFG_recovery_period_max_failovers, "3",
	    "fail over again once healed, 3 times an hour" },
	{ CFG_audit_to_backend_db, "true", "record each change and its user" },
	{ CFG_prometheus_per_server_metrics, "true",
	    "export the lag of each replica" },
};

/* ---- keys ---- */

/* The daemon ignores the case of a key, and uses its last value. */
static const char *
spelling_of(const struct setup *s, enum config_key key)
{
	const char *name, *found = config_info(key)->name;
	json_t *value;

	json_object_foreach(s->keys, name, value)
	{
		if (config_key_find(name) == key && !json_is_null(value))
			found = name;
	}
	return found;
}

static json_t *
value_of(const struct setup *s, enum config_key key)
{
	return json_object_get(s->keys, spelling_of(s, key));
}

static const char *
string_of(const struct setup *s, enum config_key key)
{
	const char *text = json_string_value(value_of(s, key));

	return text != NULL ? text : "";
}

/* Before the first run, an empty value is a placeholder of the package. */
bool
setup_has_key(const struct setup *s, enum config_key key)
{
	const json_t *value = value_of(s, key);

	if (!s->is_rerun && (json_is_array(value) || json_is_string(value)))
		return json_array_size(value) + json_string_length(value) > 0;
	return value != NULL && !json_is_null(value);
}

bool
setup_manages_semi_sync(const struct setup *s)
{
	const char *policy = string_of(s, CFG_durability_policy);

	return policy[0] != '\0' && strcasecmp(policy, "off") != 0;
}

/* This function and the next take over the reference to the value. */
static void
set_key(struct setup *s, enum config_key key, json_t *value)
{
	json_object_set_new(s->keys, spelling_of(s, key), value);
}

static void
add_key(struct setup *s, enum config_key key, json_t *value)
{
	if (setup_has_key(s, key))
		json_decref(value);
	else
		set_key(s, key, value);
}

static const char *
json_text(struct setup *s, const json_t *value)
{
	char *text = json_dumps(
	    value, JSON_ENCODE_ANY | JSON_REAL_PRECISION(REAL_DIGITS) |
		       JSON_INDENT(json_is_object(value) ? 2 : 0));
	const char *copy = arena_strdup(&s->arena, text);

	free(text);
	return copy;
}

static void
recommend(
    struct setup *s, enum config_key key, const char *json, const char *why)
{
	const char *actual;

	add_key(s, key, json_loads(json, JSON_DECODE_ANY, NULL));
	actual = json_text(s, value_of(s, key));
	text_line(&s->choices, "# %s %s: %s", config_info(key)->name, actual,
	    strcmp(actual, json) == 0 ? why : "kept from your file");
}

/* ---- the existing file ---- */

enum err_code
setup_read_configuration(struct setup *s, bool force, struct err *err)
{
	struct err why = ERR_INIT;

	s->keys = s->file[0] != '\0' ? config_read_json(s->file, &why) : NULL;
	if (s->keys != NULL) {
		s->previous = config_load(
		    &(struct config_source){ .file = s->file }, &why);
		s->is_rerun = setup_has_key(s, CFG_mysql_topology_password) ||
			      setup_has_key(s,
				  CFG_mysql_topology_credentials_config_file) ||
			      setup_has_key(s, CFG_credential_sets);
		return ERR_NONE;
	}
	s->keys = json_object();
	if (why.code == ERR_NONE || why.code == ERR_NOT_FOUND)
		return ERR_NONE;
	if (!force)
		return err_set(err, why.code,
		    "the file exists, but its settings cannot be kept: %s. "
		    "Correct it, or replace it with -force",
		    why.text);
	text_line(&s->warnings, "No previous setting was kept: %s", why.text);
	return ERR_NONE;
}

const char *
setup_previous(struct setup *s, enum config_key key)
{
	const char *text = string_of(s, key);

	/* Loading has expanded the variables, and read the option file. */
	if (s->previous != NULL)
		text = *(const char **)config_field(s->previous, key);
	else if (strncmp(text, "${", 2) == 0)
		return NULL;
	return text[0] != '\0' ? arena_strdup(&s->arena, text) : NULL;
}

void
setup_free_configuration(struct setup *s)
{
	json_decref(s->keys);
	config_free(s->previous);
	buf_fini(&s->choices);
}

/* ---- the new file ---- */

/* A password that the user keeps outside the file is not copied into it. */
static void
add_account(struct setup *s, const struct setup_account *a,
    enum config_key user, enum config_key password)
{
	const char *old = string_of(s, password);
	bool is_external =
	    strncmp(old, "${", 2) == 0 ||
	    (a == &s->topology &&
		string_of(s, CFG_mysql_topology_credentials_config_file)[0] !=
		    '\0');

	if (is_external && a->hosts.rows == 0)
		text_line(&s->warnings,
		    "%s comes from outside %s. Check that it is the password "
		    "of the new account %s",
		    config_info(password)->name, s->file, a->user);
	if (is_external)
		return;
	set_key(s, user, json_string(a->user));
	if (a->password != NULL)
		set_key(s, password, json_string(a->password));
	else if (old[0] == '\0')
		set_key(s, password, json_sprintf("${%s}", a->variable));
}

/* Returns whether the file also has seeds that this run has not found. */
static bool
add_seeds(struct setup *s)
{
	struct key *seed = arena_alloc(&s->arena, s->servers * sizeof *seed);
	struct keys seeds;
	json_t *list;
	size_t n = 0;

	/* A writable replica that is probed first looks like a primary. */
	for (size_t i = 0; i < s->servers; i++)
		if (s->primary == NULL || s->primary == &s->server[i] ||
		    !setup_has_value(&s->server[i], "read_only", "OFF"))
			seed[n++] = s->server[i].key;
	seeds = keys_sorted(seed, n, &s->arena);
	add_key(s, CFG_discovery_seeds, json_array());
	list = value_of(s, CFG_discovery_seeds);
	for (size_t i = 0; i < seeds.n; i++) {
		const char *name = setup_name(s, seeds.at[i]);
		bool listed = false;

		for (size_t j = 0; j < json_array_size(list); j++)
			listed |=
			    strcmp(json_string_value(json_array_get(list, j)),
				name) == 0;
		if (!listed)
			json_array_append_new(list, json_string(name));
	}
	return json_array_size(list) > s->servers;
}

static void
add_durability(struct setup *s, bool has_other_seeds)
{
	const char *obstacle = NULL;
	size_t lossless = 0;

	for (size_t i = 0; i < s->servers; i++)
		lossless += setup_is_lossless(s, &s->server[i]);
	if (lossless < DURABLE_SERVERS_MIN || s->primary == NULL ||
	    !setup_is_lossless(s, s->primary))
		obstacle = "it needs 3 servers with the semi-sync of step 2";
	else if (has_other_seeds)
		obstacle = "it would also apply to your other DiscoverySeeds";
	else if (json_is_true(
		     value_of(s, CFG_enforce_exact_semi_sync_replicas)) ||
		 json_is_true(
		     value_of(s, CFG_recover_locked_semi_sync_primary)))
		obstacle = "other keys of your file manage semi-sync";
	if (obstacle == NULL || setup_has_key(s, CFG_durability_policy))
		recommend(s, CFG_durability_policy, "\"wait\"",
		    "in every cluster, each commit waits for a replica");
	else
		text_line(&s->choices, "# No DurabilityPolicy: %s", obstacle);
}

static void
add_rebuild(struct setup *s)
{
	if (s->rebuild != REBUILD_UNDECIDED)
		set_key(s, CFG_auto_rebuild,
		    json_boolean(s->rebuild == REBUILD_ON));
	if (!json_is_true(value_of(s, CFG_auto_rebuild))) {
		text_line(&s->choices, "# No AutoRebuild: a diverged former "
				       "primary stays out. See -auto-rebuild");
		return;
	}
	recommend(s, CFG_auto_rebuild, "true",
	    "replace the data of a diverged former primary");
	if ((s->server->is_mariadb ||
		!version_at_least(s->server->version, 8, 0, 17)) &&
	    json_array_size(value_of(s, CFG_rebuild_processes)) == 0)
		text_line(&s->warnings,
		    "These servers have no clone plugin, so AutoRebuild needs "
		    "a hook in RebuildProcesses. See rebuild.md");
}

static void
write_keys(struct setup *s, struct buf *out)
{
	const char *name, *separator = "{";
	json_t *value;

	json_object_foreach(s->keys, name, value)
	{
		json_t *key = json_string(name);

		buf_printf(out, "%s\n  %s: ", separator, json_text(s, key));
		for (const char *p = json_text(s, value); *p != '\0'; p++)
			buf_printf(out, "%c%s", *p, *p == '\n' ? "  " : "");
		json_decref(key);
		separator = ",";
	}
	buf_str(out, "\n}\n");
}

/* In a running installation, these keys would move the store or rename servers.
 */
static void
add_installation(struct setup *s)
{
	bool all_report = true;

	for (size_t i = 0; i < s->servers; i++)
		all_report &= setup_has_report_host(&s->server[i]);
	add_key(s, CFG_listen_address, json_string("127.0.0.1:3000"));
	if (!setup_has_key(s, CFG_mysql_orchestrator_host)) {
		add_key(s, CFG_backend_db, json_string("sqlite"));
		add_key(s, CFG_sqlite3_data_file,
		    json_string("/var/lib/orchestrator/orchestrator.db"));
	}
	if (s->needs_tls && !setup_has_key(s, CFG_mysql_topology_ssl_ca_file))
		add_key(s, CFG_mysql_topology_ssl_skip_verify, json_true());
	add_key(s, CFG_mysql_hostname_resolve_method,
	    json_string(all_report ? "@@report_host" : "none"));
	add_key(s, CFG_discover_by_show_replica_hosts, json_true());
}

void
setup_configuration(struct setup *s, struct buf *out)
{
	bool has_other_seeds;

	if (!s->is_rerun)
		add_installation(s);
	add_account(s, &s->topology, CFG_mysql_topology_user,
	    CFG_mysql_topology_password);
	if (s->replication.user != NULL)
		add_account(s, &s->replication, CFG_mysql_replication_user,
		    CFG_mysql_replication_password);
	has_other_seeds = add_seeds(s);
	for (size_t i = 0; i < MEM_COUNT(recommended); i++)
		recommend(s, recommended[i].key, recommended[i].json,
		    recommended[i].why);
	add_durability(s, has_other_seeds);
	add_rebuild(s);
	write_keys(s, out);
}
