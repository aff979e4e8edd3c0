/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Maps the keys of ProxySQL's fork of orchestrator to ours. That fork updates
 * one pair of hostgroups in one proxy, if it has both an address and a writer
 * hostgroup. A key of ours that is set is never replaced.
 *
 * From: go/config/config.go and docs/proxysql-hooks.md of that fork.
 */
#include "config.h"

#include <string.h>

#include "config/build.h"
#include "topology/key.h"

enum { PORT_MAX = 65535, HOSTGROUP_MAX = 999999999 };

/* The cases exclude each other, so there is at most one. */
static void
report_unmapped(struct config *c, const char *sentence)
{
	c->unmapped_key = sentence;
	config_note(c, LOG_WARNING, "%s", sentence);
}

static void
note_overridden(struct config *c, enum config_key theirs, enum config_key ours)
{
	if (config_given(c, theirs) && config_is_set(c, theirs))
		config_note(c, LOG_NOTICE, "%s is ignored because %s is set",
		    config_info(theirs)->name, config_info(ours)->name);
}

static enum err_code
map_address(struct config *c, struct err *err)
{
	int port = c->fork_proxysql_admin_port;
	const char **item;

	if (config_is_set(c, CFG_proxysql_admin_addresses)) {
		note_overridden(c, CFG_fork_proxysql_admin_address,
		    CFG_proxysql_admin_addresses);
		return ERR_NONE;
	}
	if (port < 1 || port > PORT_MAX)
		return config_fail(c, CFG_fork_proxysql_admin_port, err,
		    "must be from 1 to %d, is %d", PORT_MAX, port);
	item = arena_alloc(&c->arena, sizeof *item);
	item[0] = arena_printf(
	    &c->arena, "%s:%d", c->fork_proxysql_admin_address, port);
	if (key_parse(&(struct key){ 0 }, item[0], 0, &c->arena, NULL) !=
	    ERR_NONE)
		return config_fail(c, CFG_fork_proxysql_admin_address, err,
		    "must be a host without a port, not \"%.80s\"",
		    c->fork_proxysql_admin_address);
	c->proxysql_admin_addresses = (struct str_list){ item, 1 };
	c->from[CFG_proxysql_admin_addresses] =
	    c->from[CFG_fork_proxysql_admin_address];
	if (!config_given(c, CFG_proxysql_admin_user))
		c->proxysql_admin_user = "admin";
	config_note(c, LOG_NOTICE,
	    "ProxySQLAdminAddress is read as \"ProxySQLAdminAddresses\": [\"%s\"]",
	    item[0]);
	return ERR_NONE;
}

static enum err_code
map_hostgroups(struct config *c, struct err *err)
{
	int writer = c->fork_proxysql_writer_hostgroup;
	int reader = c->fork_proxysql_reader_hostgroup;
	struct str_pair *entry;

	if (config_is_set(c, CFG_proxysql_hostgroups)) {
		note_overridden(c, CFG_fork_proxysql_writer_hostgroup,
		    CFG_proxysql_hostgroups);
		note_overridden(c, CFG_fork_proxysql_reader_hostgroup,
		    CFG_proxysql_hostgroups);
		return ERR_NONE;
	}
	if (writer > HOSTGROUP_MAX || reader > HOSTGROUP_MAX)
		return config_fail(c,
		    writer > HOSTGROUP_MAX ? CFG_fork_proxysql_writer_hostgroup
					   : CFG_fork_proxysql_reader_hostgroup,
		    err, "must be at most %d", HOSTGROUP_MAX);
	if (reader == writer)
		return config_fail(c, CFG_fork_proxysql_reader_hostgroup, err,
		    "must differ from ProxySQLWriterHostgroup, or be 0");
	entry = arena_alloc(&c->arena, sizeof *entry);
	entry->key = PROXYSQL_ANY_ALIAS;
	entry->value = reader > 0
			   ? arena_printf(&c->arena, "%d,%d", writer, reader)
			   : arena_printf(&c->arena, "%d,none", writer);
	c->proxysql_hostgroups = (struct str_map){ entry, 1 };
	c->from[CFG_proxysql_hostgroups] =
	    c->from[CFG_fork_proxysql_writer_hostgroup];
	config_note(c, LOG_NOTICE,
	    "ProxySQLWriterHostgroup and ProxySQLReaderHostgroup are read as \"ProxySQLHostgroups\": "
	    "{\"%s\": \"%s\"}",
	    entry->key, entry->value);
	return ERR_NONE;
}

/* Our drain of a switchover is OFFLINE_SOFT, as the fork's default action is.
 */
static void
map_action(struct config *c)
{
	const char *action = c->fork_proxysql_pre_failover_action;

	if (action[0] == '\0' || strcmp(action, "offline_soft") == 0)
		return;
	if (config_given(c, CFG_proxysql_drain_milliseconds)) {
		note_overridden(c, CFG_fork_proxysql_pre_failover_action,
		    CFG_proxysql_drain_milliseconds);
	} else if (strcmp(action, "none") == 0) {
		c->proxysql_drain_milliseconds = 0;
		config_note(c, LOG_NOTICE,
		    "ProxySQLPreFailoverAction is read as \"ProxySQLDrainMilliseconds\": 0");
	} else {
		report_unmapped(c,
		    arena_printf(&c->arena,
			"ProxySQLPreFailoverAction \"%.40s\" is not supported: "
			"orchestrator takes a primary out of service "
			"by its status, OFFLINE_SOFT or OFFLINE_HARD",
			action));
	}
}

enum err_code
config_map_proxysql_fork(struct config *c, struct err *err)
{
	bool fork_address = config_is_set(c, CFG_fork_proxysql_admin_address);
	bool fork_writer = c->fork_proxysql_writer_hostgroup > 0;
	bool has_address =
	    fork_address || config_is_set(c, CFG_proxysql_admin_addresses);
	bool has_writer =
	    fork_writer || config_is_set(c, CFG_proxysql_hostgroups);

	if (has_address && has_writer) {
		map_action(c);
		if (map_address(c, err) != ERR_NONE)
			return err->code;
		return map_hostgroups(c, err);
	}
	if (fork_address)
		report_unmapped(c,
		    "ProxySQLAdminAddress has no effect without ProxySQLWriterHostgroup, "
		    "so ProxySQL would not follow a new primary");
	else if (fork_writer)
		report_unmapped(c,
		    "ProxySQLWriterHostgroup has no effect without ProxySQLAdminAddress, "
		    "so ProxySQL would not follow a new primary");
	return ERR_NONE;
}
