/* SPDX-License-Identifier: Apache-2.0 */
/* See trusted.h. */
#include "config.h"

#include "config/trusted.h"

#include <string.h>
#include <strings.h>

#include "config/build.h"
#include "topology/host.h"

static const char *
without_scheme(const char *text)
{
	const char *mark = strstr(text, "://");

	return mark != NULL ? mark + strlen("://") : text;
}

static bool
is_name_entry(const char *entry)
{
	return strncmp(entry, "http://", strlen("http://")) == 0 ||
	       strncmp(entry, "https://", strlen("https://")) == 0;
}

enum err_code
config_check_trusted(struct config *c, struct err *err)
{
	for (size_t i = 0; i < c->trusted_addresses.count; i++) {
		const char *entry = c->trusted_addresses.item[i];
		const char *host = without_scheme(entry);
		struct ip_network network;

		if (is_name_entry(entry) ? !host_valid(arena_strndup(&c->arena,
					       host, strcspn(host, ":/")))
					 : !ip_network_parse(&network, entry))
			return config_fail(c, CFG_trusted_addresses, err,
			    "\"%.80s\" is not an IP address, a network such as 10.0.0.0/8, "
			    "or a name of this node in the form http://NAME",
			    entry);
	}
	return ERR_NONE;
}

bool
config_trusts_address(const struct config *c, struct ip ip)
{
	struct ip_network network;

	for (size_t i = 0; i < c->trusted_addresses.count; i++)
		if (ip_network_parse(&network, c->trusted_addresses.item[i]) &&
		    ip_network_contains(&network, ip))
			return true;
	return false;
}

/* The address has the form [SCHEME://]HOST[:PORT]. */
static bool
has_host(const char *address, const char *host)
{
	const char *start = without_scheme(address);
	size_t len = strcspn(start, ":/");

	return len > 0 && len == strlen(host) &&
	       strncasecmp(start, host, len) == 0;
}

static bool
list_has_host(const struct str_list *list, const char *host)
{
	for (size_t i = 0; i < list->count; i++)
		if (has_host(list->item[i], host))
			return true;
	return false;
}

bool
config_names_host(const struct config *c, const char *host)
{
	return has_host(c->listen_address, host) ||
	       has_host(c->http_advertise, host) ||
	       has_host(c->raft_advertise, host) ||
	       has_host(c->raft_bind, host) ||
	       list_has_host(&c->raft_nodes, host) ||
	       list_has_host(&c->trusted_addresses, host);
}
