/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A configuration file that also serves other clusters; see setup.h. Its
 * top-level keys stay as they are. The inspected cluster gets an entry in
 * ClusterPolicies that lists its servers, and one in CredentialSets.
 */
#include "config.h"

#include "cli/setup.h"

#include <ctype.h>
#include <jansson.h>
#include <string.h>

#include "config/policy.h"

/* The name of the cluster, as the daemon forms it, if this server is primary.
 */
static const char *
cluster_name(struct setup *s, const struct setup_server *server)
{
	enum server_name method = s->previous != NULL
				      ? s->previous->rules.server_name
				      : SERVER_NAME_NONE;
	const char *host = server->key.host;

	if (method == SERVER_NAME_REPORT_HOST && setup_has_report_host(server))
		host = setup_variable(server, "report_host");
	else if (method == SERVER_NAME_HOSTNAME &&
		 setup_variable(server, "hostname") != NULL)
		host = setup_variable(server, "hostname");
	return arena_printf(&s->arena, "%s:%u", host, server->key.port);
}

/* A cluster filter that matches exactly that name. */
static const char *
filter_for(struct setup *s, const char *name)
{
	struct buf escaped = { 0 };
	const char *filter;

	for (; *name != '\0'; name++) {
		if (ispunct((unsigned char)*name) &&
		    strchr("-_:", *name) == NULL)
			buf_chr(&escaped, '\\');
		buf_chr(&escaped, *name);
	}
	filter = arena_printf(&s->arena, "^%s$", buf_text(&escaped));
	buf_fini(&escaped);
	return filter;
}

/* Finds the entry of an earlier run. Returns a server that it lists, or NULL.
 */
static const struct setup_server *
find_own_policy(struct setup *s)
{
	const char *name;
	json_t *policy;

	json_object_foreach(
	    setup_find(s->keys, CFG_cluster_policies), name, policy)
	{
		for (size_t i = 0; i < s->servers; i++)
			if (setup_list_has(json_object_get(policy, "Clusters"),
				filter_for(
				    s, cluster_name(s, &s->server[i])))) {
				s->policy_name = arena_strdup(&s->arena, name);
				return &s->server[i];
			}
	}
	return NULL;
}

enum err_code
setup_find_other_clusters(struct setup *s, struct err *err)
{
	const json_t *seeds = setup_find(s->keys, CFG_discovery_seeds);
	const struct setup_server *named;
	const char *name, *alias;
	size_t own_seeds = 0;

	if (!s->is_rerun)
		return ERR_NONE;
	for (size_t i = 0; i < s->servers; i++) {
		struct key key = s->server[i].key;

		own_seeds += setup_list_has(seeds, setup_name(s, key));
		own_seeds += key.port == SETUP_DEFAULT_PORT &&
			     setup_list_has(seeds, key.host);
	}
	named = find_own_policy(s);
	s->shares_file = named != NULL || json_array_size(seeds) > own_seeds;
	s->is_new_cluster = s->shares_file && own_seeds == 0;
	s->shares_accounts = s->shares_file || own_seeds == 0;
	if (s->previous == NULL && s->shares_accounts &&
	    json_object_size(setup_find(s->keys, CFG_cluster_policies)) > 0)
		return err_set(err, ERR_INVALID,
		    "cannot evaluate the ClusterPolicies of %s. "
		    "Export the variables of /etc/orchestrator.env, "
		    "and check the file with orchestrator -c check-config",
		    s->file);
	if (s->previous == NULL)
		return ERR_NONE;
	if (named == NULL)
		named = s->primary != NULL ? s->primary : s->server;
	name = cluster_name(s, named);
	alias = config_cluster_alias(s->previous, name);
	s->previous_cluster = config_for_cluster(s->previous, name,
	    alias != NULL ? alias : name, &(struct str_map){ 0 });
	return ERR_NONE;
}

const json_t *
setup_cluster_value(const struct setup *s, enum config_key key)
{
	json_t *policies = setup_find(s->keys, CFG_cluster_policies);
	const struct config_override *origin =
	    s->previous_cluster != NULL
		? config_policy_origin(s->previous_cluster, key)
		: NULL;
	const json_t *value = NULL;

	if (s->policy_name != NULL)
		value =
		    setup_find(json_object_get(policies, s->policy_name), key);
	if (value == NULL && origin != NULL)
		value =
		    setup_find(json_object_get(policies, origin->policy), key);
	if (value == NULL && setup_has_key(s, key))
		value = setup_find(s->keys, key);
	return value;
}

/* The entry s->policy_name in ClusterPolicies or CredentialSets. */
static json_t *
own_entry(struct setup *s, enum config_key list)
{
	json_t *entries = setup_entries(s->keys, list);

	if (json_object_get(entries, s->policy_name) == NULL)
		json_object_set_new(entries, s->policy_name, json_object());
	return json_object_get(entries, s->policy_name);
}

static void
choose_policy_name(struct setup *s)
{
	struct key key = (s->primary != NULL ? s->primary : s->server)->key;
	char *base = arena_printf(&s->arena, "%.48s-%u", key.host, key.port);
	const json_t *policies = setup_find(s->keys, CFG_cluster_policies);
	const json_t *sets = setup_find(s->keys, CFG_credential_sets);

	for (char *p = base; (p = strpbrk(p, ":%")) != NULL;)
		*p = '-';
	s->policy_name = base;
	for (unsigned n = 2;
	     json_object_get(policies, s->policy_name) != NULL ||
	     json_object_get(sets, s->policy_name) != NULL;
	     n++)
		s->policy_name = arena_printf(&s->arena, "%s-%u", base, n);
}

json_t *
setup_own_policy(struct setup *s)
{
	json_t *policy, *filters;

	if (s->policy_name == NULL)
		choose_policy_name(s);
	policy = own_entry(s, CFG_cluster_policies);
	if (json_object_get(policy, "Clusters") == NULL)
		json_object_set_new(policy, "Clusters", json_array());
	filters = json_object_get(policy, "Clusters");
	for (size_t i = 0; i < s->servers; i++) {
		const char *filter =
		    filter_for(s, cluster_name(s, &s->server[i]));

		if (!setup_list_has(filters, filter))
			json_array_append_new(filters, json_string(filter));
	}
	return policy;
}

json_t *
setup_own_credentials(struct setup *s)
{
	const char *used =
	    json_string_value(setup_cluster_value(s, CFG_credential_set));
	json_t *policy = setup_own_policy(s);
	json_t *own = own_entry(s, CFG_credential_sets);

	/* Other clusters may use the previous set, so it is copied. */
	if (used != NULL && strcmp(used, s->policy_name) != 0)
		json_object_update_missing(
		    own, json_object_get(
			     setup_find(s->keys, CFG_credential_sets), used));
	setup_set(policy, CFG_credential_set, json_string(s->policy_name));
	return own;
}
