/* SPDX-License-Identifier: Apache-2.0 */
/* Settings that are missing, have no effect, or leave a port unprotected. */
#include "config.h"

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "config/build.h"
#include "topology/key.h"

static bool
is_loopback(const char *address)
{
	return strncmp(address, "127.", 4) == 0 ||
	       strncmp(address, "[::1]", 5) == 0 ||
	       strcmp(address, "::1") == 0 ||
	       strncmp(address, "localhost:", 10) == 0 ||
	       strcmp(address, "localhost") == 0;
}

static bool
has_password_auth(const struct config *c)
{
	return c->rules.auth == AUTH_BASIC || c->rules.auth == AUTH_MULTI;
}

static bool
has_proxy_auth(const struct config *c)
{
	return c->rules.auth == AUTH_PROXY;
}

static bool
has_raft(const struct config *c)
{
	return c->raft_enabled;
}

static bool
has_tcp(const struct config *c)
{
	return c->listen_socket[0] == '\0';
}

static bool
has_https(const struct config *c)
{
	return c->use_ssl && has_tcp(c);
}

static bool
has_client_certificates(const struct config *c)
{
	return has_https(c) && c->use_mutual_tls;
}

static bool
has_mysql_store(const struct config *c)
{
	return c->rules.on_server || c->import_mysql_backend;
}

static bool
has_sqlite_store(const struct config *c)
{
	return !c->rules.on_server;
}

static bool
has_consul(const struct config *c)
{
	return c->consul_address[0] != '\0';
}

#define NO_PASSWORD_AUTH "AuthenticationMethod is neither basic nor multi"
#define NO_PROXY_AUTH "AuthenticationMethod is not proxy"
#define NO_RAFT "RaftEnabled is false"

/* Keys that take effect only under a condition. */
static const struct {
	enum config_key key;
	bool (*applies)(const struct config *c);
	const char *otherwise;
} conditional[] = {
	{ CFG_http_auth_user, has_password_auth, NO_PASSWORD_AUTH },
	{ CFG_http_auth_password, has_password_auth, NO_PASSWORD_AUTH },
	{ CFG_auth_user_header, has_proxy_auth, NO_PROXY_AUTH },
	{ CFG_power_auth_users, has_proxy_auth, NO_PROXY_AUTH },
	{ CFG_power_auth_groups, has_proxy_auth, NO_PROXY_AUTH },
	{ CFG_raft_nodes, has_raft, NO_RAFT },
	{ CFG_raft_secret, has_raft, NO_RAFT },
	{ CFG_raft_use_tls, has_raft, NO_RAFT },
	{ CFG_raft_fence_when_alone, has_raft, NO_RAFT },
	{ CFG_raft_probes_per_server, has_raft, NO_RAFT },
	{ CFG_use_ssl, has_tcp, "ListenSocket is set" },
	{ CFG_use_mutual_tls, has_https,
	    "the listener does not use TLS (UseSSL)" },
	{ CFG_ssl_valid_ous, has_client_certificates,
	    "client certificates are not required (UseSSL, UseMutualTLS)" },
	{ CFG_mysql_orchestrator_host, has_mysql_store, "BackendDB is sqlite" },
	{ CFG_sqlite3_data_file, has_sqlite_store, "BackendDB is mysql" },
	{ CFG_consul_acl_token, has_consul, "ConsulAddress is empty" },
};

static void
review_conditional(const struct config *c, struct buf *out)
{
	struct config *defaults = config_new();

	for (size_t i = 0; i < MEM_COUNT(conditional); i++) {
		enum config_key key = conditional[i].key;
		const struct config_info *info = config_info(key);

		if (config_given(c, key) && config_is_set(c, key) &&
		    !conditional[i].applies(c) &&
		    !config_equal(info->type, config_value(c, key),
			config_value(defaults, key)))
			text_line(out, "%s has no effect, because %s",
			    info->name, conditional[i].otherwise);
	}
	config_free(defaults);
}

static bool
allows_every_user(const struct config *c)
{
	for (size_t i = 0; i < c->power_auth_users.count; i++)
		if (strcmp(c->power_auth_users.item[i], "*") == 0)
			return true;
	return false;
}

/* An empty list states that no other host needs access. */
static bool
lists_trusted_hosts(const struct config *c)
{
	return config_given(c, CFG_trusted_addresses);
}

static void
review_api(const struct config *c, struct buf *out)
{
	bool exposed = has_tcp(c) && !is_loopback(c->listen_address) &&
		       !has_client_certificates(c);

	if (has_password_auth(c) && c->http_auth_password[0] == '\0')
		text_line(out,
		    "HTTPAuthPassword is empty, so every login as HTTPAuthUser is refused. "
		    "Set a password, or remove AuthenticationMethod");
	if (c->read_only)
		return;
	if (c->rules.auth == AUTH_NONE && exposed && !lists_trusted_hosts(c))
		text_line(out,
		    "Authentication is off, so changes from other hosts than the orchestrator nodes are refused, "
		    "and promotions ignore load balancers that are not in ProxyCheckAddresses. "
		    "Set AuthenticationMethod, or list those hosts, as in \"TrustedAddresses\": [\"10.0.0.0/8\"]. "
		    "If browsers use an alias of this node, add \"http://ALIAS\"");
	if (has_proxy_auth(c) && allows_every_user(c))
		text_line(out,
		    "PowerAuthUsers contains \"*\" (the default): "
		    "every user of the proxy can change servers%s. "
		    "Changes without a user name in %s are refused. "
		    "List the users, or set it to []",
		    c->power_auth_groups.count > 0
			? ", and PowerAuthGroups has no effect"
			: "",
		    c->auth_user_header);
	if (has_proxy_auth(c) && exposed && !lists_trusted_hosts(c))
		text_line(out,
		    "AuthenticationMethod is proxy, but changes through a proxy on another host are refused. "
		    "List its address, as in \"TrustedAddresses\": [\"10.0.0.5\"]");
}

static void
review_raft(const struct config *c, struct buf *out)
{
	if (!c->raft_enabled)
		return;
	if (c->raft_secret[0] == '\0' && !c->raft_use_tls)
		text_line(out,
		    "RaftSecret is empty, so raft accepts only the addresses of its nodes, and any process on those hosts "
		    "can act as a member. A node behind NAT is rejected unless TrustedAddresses has its address. "
		    "Set RaftSecret or RaftUseTLS on all nodes");
	if (!config_given(c, CFG_raft_bind) && c->raft_nodes.count > 1)
		text_line(out,
		    "RaftBind is not set, so nodes on other hosts cannot connect: the default is %s",
		    c->raft_bind);
}

static void
review_account(const struct config *c, struct buf *out)
{
	const char *user = c->mysql_topology_user;
	size_t n = strlen(user);

	if (n > 0 && (user[0] == ' ' || user[n - 1] == ' '))
		text_line(out,
		    "MySQLTopologyUser \"%s\" begins or ends with a space",
		    user);
	if (n == 0 && c->credential_sets.count == 0)
		text_line(out,
		    "MySQLTopologyUser is not set, so orchestrator has no account on the servers. "
		    "Set it, or set user in MySQLTopologyCredentialsConfigFile");
}

static void
review_replication_account(const struct config *c, struct buf *out)
{
	bool has_user = c->mysql_replication_user[0] != '\0';

	if (!has_user && c->mysql_replication_password[0] != '\0')
		text_line(out,
		    "MySQLReplicationPassword has no effect without MySQLReplicationUser");
	if (has_user && c->replication_credentials_query[0] != '\0')
		text_line(out,
		    "MySQLReplicationUser has no effect, "
		    "because ReplicationCredentialsQuery takes precedence");
}

static void
review_seeds(const struct config *c, struct buf *out)
{
	struct arena arena;
	struct key key;

	arena_init(&arena);
	for (size_t i = 0; i < c->discovery_seeds.count; i++) {
		const char *seed = c->discovery_seeds.item[i];
		struct err err = ERR_INIT;

		if (key_parse(&key, seed, (unsigned)c->default_instance_port,
			&arena, &err) != ERR_NONE ||
		    key_check(key, &err) != ERR_NONE)
			text_line(out,
			    "DiscoverySeeds: \"%.100s\" is ignored: %s", seed,
			    strchr(seed, ',') != NULL
				? "give each server a string of its own, "
				  "as in [\"db1:3306\", \"db2:3306\"]"
				: err.text);
	}
	arena_fini(&arena);
}

static void
review_graphite(const struct config *c, struct buf *out)
{
	struct err err = ERR_INIT;
	struct arena arena;
	struct key key;

	arena_init(&arena);
	if (c->graphite_addr[0] != '\0' &&
	    key_parse(&key, c->graphite_addr, 0, &arena, &err) != ERR_NONE)
		text_line(out, "GraphiteAddr must be HOST:PORT: %s", err.text);
	arena_fini(&arena);
}

void
config_review(const struct config *c, struct buf *out)
{
	review_conditional(c, out);
	review_account(c, out);
	review_replication_account(c, out);
	review_seeds(c, out);
	review_graphite(c, out);
	review_api(c, out);
	review_raft(c, out);
}
