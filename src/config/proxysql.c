/* SPDX-License-Identifier: Apache-2.0 */
/* Validation of the routing and ProxySQL keys. */
#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "config/build.h"
#include "topology/key.h"

enum { PROXIES_MAX = 32, HOSTGROUP_DIGITS_MAX = 9 };

static const char *
parse_hostgroup(const char *text, uint32_t *hostgroup)
{
	size_t digits;

	text += strspn(text, " ");
	digits = strspn(text, "0123456789");
	if (digits == 0 || digits > HOSTGROUP_DIGITS_MAX)
		return NULL;
	*hostgroup = (uint32_t)strtoul(text, NULL, 10);
	return text + digits + strspn(text + digits, " ");
}

bool
config_parse_hostgroups(const char *text, uint32_t *writer, uint32_t *reader)
{
	text = parse_hostgroup(text, writer);
	if (text == NULL || *text != ',')
		return false;
	*reader = PROXYSQL_NO_HOSTGROUP;
	if (strcmp(text + 1 + strspn(text + 1, " "), "none") == 0)
		return true;
	text = parse_hostgroup(text + 1, reader);
	return text != NULL && *text == '\0';
}

static enum err_code
check_hostgroups(struct config *c, struct err *err)
{
	const struct str_map *map = &c->proxysql_hostgroups;
	uint32_t *used = mem_zalloc((2 * map->count + 1) * sizeof *used);
	enum err_code code = ERR_NONE;

	for (size_t i = 0; code == ERR_NONE && i < map->count; i++)
		if (!config_parse_hostgroups(
			map->item[i].value, &used[2 * i], &used[2 * i + 1]))
			code = config_fail(c, CFG_proxysql_hostgroups, err,
			    "must map \"%.80s\" to \"WRITER,READER\", such as \"10,20\", not \"%.80s\"",
			    map->item[i].key, map->item[i].value);
	for (size_t i = 0; i < 2 * map->count; i++)
		for (size_t k = 0; code == ERR_NONE && k < i; k++)
			if (used[i] == used[k] &&
			    used[i] != PROXYSQL_NO_HOSTGROUP)
				code = config_fail(c, CFG_proxysql_hostgroups,
				    err, "uses hostgroup %u twice", used[i]);
	mem_free(used);
	return code;
}

static enum err_code
check_addresses(struct config *c, struct err *err)
{
	const struct str_list *all = &c->proxysql_admin_addresses;
	enum err_code code = ERR_NONE;
	struct arena a;
	struct key key;

	if (all->count > PROXIES_MAX)
		return config_fail(c, CFG_proxysql_admin_addresses, err,
		    "must have at most %d entries", PROXIES_MAX);
	arena_init(&a);
	for (size_t i = 0; code == ERR_NONE && i < all->count; i++) {
		if (key_parse(&key, all->item[i], PROXYSQL_ADMIN_PORT, &a,
			NULL) != ERR_NONE)
			code = config_fail(c, CFG_proxysql_admin_addresses, err,
			    "must list HOST:PORT, not \"%.80s\"", all->item[i]);
		for (size_t k = 0; code == ERR_NONE && k < i; k++)
			if (strcmp(all->item[i], all->item[k]) == 0)
				code = config_fail(c,
				    CFG_proxysql_admin_addresses, err,
				    "lists \"%.80s\" twice", all->item[i]);
	}
	arena_fini(&a);
	return code;
}

/* Each term of a condition is [~!]NAME[=VALUE]; commas join them. */
static enum err_code
check_reader_tags(struct config *c, struct err *err)
{
	const struct str_list *all = &c->reader_exclude_tags;

	for (size_t i = 0; i < all->count; i++)
		for (const char *term = all->item[i]; term != NULL;) {
			const char *comma = strchr(term, ',');

			if (strcspn(term + strspn(term, " ~!"), "=,") == 0)
				return config_fail(c, CFG_reader_exclude_tags,
				    err,
				    "has a tag without a name in \"%.80s\"",
				    all->item[i]);
			term = comma != NULL ? comma + 1 : NULL;
		}
	return ERR_NONE;
}

enum err_code
config_check_proxysql(struct config *c, struct err *err)
{
	enum err_code code = check_addresses(c, err);

	if (code == ERR_NONE)
		code = check_reader_tags(c, err);
	return code == ERR_NONE ? check_hostgroups(c, err) : code;
}
