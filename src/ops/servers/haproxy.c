/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prints a haproxy.cfg for one or more clusters. Each cluster has a complete
 * set of sections with names and addresses of its own, so files can be joined.
 *
 * It uses agent checks, because HAProxy keeps the state of a server when its
 * agent gives no answer. The agent is a frontend of the same HAProxy, which
 * asks a ready daemon and turns the status into "ready", "drain" or "maint".
 */
#include "config.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <inttypes.h>
#include <string.h>

#include "actors/consensus/consensus.h"
#include "ops/framework/record_view.h"
#include "ops/servers/routing.h"

enum {
	WRITER_PORT = 6446,
	READER_PORT = 6447,
	AGENT_PORT = 6448,
	STATS_PORT = 6449,
	PORT_STEP = 10, /* between the clusters of one file */
	PORT_MAX = 65535,
	CLUSTERS_MAX = 100,
};

struct haproxy {
	struct op_call *call;
	struct buf out;

	/* of the whole file */
	const char *user, *group; /* NULL: HAProxy keeps its user */
	const char *socket;	  /* NULL: the statistics socket uses TCP */
	bool dns;
	const char *prefix; /* URLPrefix, encoded */

	/* of the current cluster */
	const struct control_cluster_record *record;
	const char *name; /* prefix of section names */
	const char *hint; /* the cluster, encoded for a URL */
	struct key writer, reader, agent, stats;
	bool uses_dns;
};

static bool
is_address(const char *text)
{
	for (const char *p = text; *p != '\0'; p++)
		if (!isalnum((unsigned char)*p) && strchr("._-:", *p) == NULL)
			return false;
	return *text != '\0';
}

/* The result is also safe inside quotes and comments of haproxy.cfg. */
static const char *
url_encode(const char *text, const char *also_plain, struct arena *a)
{
	char *out = arena_alloc(a, 3 * strlen(text) + 1), *to = out;

	for (const unsigned char *p = (const void *)text; *p != '\0'; p++) {
		if ((*p < 0x80 && isalnum(*p)) || strchr("._-", *p) != NULL ||
		    strchr(also_plain, *p) != NULL) {
			*to++ = (char)*p;
			continue;
		}
		*to++ = '%';
		*to++ = "0123456789ABCDEF"[*p >> 4];
		*to++ = "0123456789ABCDEF"[*p & 15];
	}
	*to = '\0';
	return out;
}

static const char *
address_text(struct key key, struct arena *a)
{
	return arena_printf(a, "%s%s:%u",
	    strchr(key.host, ':') != NULL ? "ipv6@" : "", key.host, key.port);
}

/* ---- servers ---- */

static bool
may_change_address(const struct haproxy *h, const char *host)
{
	struct in_addr ip;

	return h->dns && strchr(host, ':') == NULL &&
	       inet_pton(AF_INET, host, &ip) != 1 &&
	       strcmp(host, "localhost") != 0;
}

/*
 * HAProxy's resolver ignores /etc/hosts and search domains, and disables a
 * server that it cannot resolve. A host name therefore gets a second line, with
 * the address that it had at the start.
 */
static void
add_server(struct haproxy *h, const char *name, struct key key,
    const char *fixed, const char *options)
{
	const char *address = address_text(key, &h->call->arena);
	bool twice = may_change_address(h, key.host);

	if (twice)
		buf_printf(&h->out,
		    "    server %s-dns %s resolvers %s-dns init-addr none "
		    "resolve-prefer ipv4 resolve-opts allow-dup-ip%s\n",
		    name, address, h->name, options);
	buf_printf(&h->out, "    server %s %s%s%s\n", name, address,
	    twice ? fixed : "", options);
	h->uses_dns |= twice;
}

static void
add_backend(struct haproxy *h, const char *role, const char *interval,
    const char *query)
{
	struct arena *a = &h->call->arena;
	const struct control_cluster_member *m;
	struct control_iter it;

	buf_printf(&h->out,
	    "\nbackend %s-%s\n"
	    "    option allbackups\n"
	    "    timeout check 3s\n"
	    "    default-server agent-check agent-addr %s agent-port %u "
	    "agent-inter %s"
	    " on-marked-down shutdown-sessions init-addr libc,none\n",
	    h->name, role, h->agent.host, h->agent.port, interval);
	record_members(view_control(h->call), h->record->id, &it);
	while ((m = control_next(&it)) != NULL) {
		const char *host = url_encode(m->key.host, ":", a);

		if (!is_address(m->key.host)) {
			buf_printf(&h->out,
			    "    # Omitted, invalid host name: %s\n", host);
			continue;
		}
		add_server(h, arena_printf(a, "%s:%u", host, m->key.port),
		    m->key, " backup",
		    arena_printf(a,
			" disabled agent-send "
			"\"GET %s/api/check-%s/%s/%s/%u%s "
			"HTTP/1.0\\r\\n\\r\\n\"",
			h->prefix, role, h->hint, host, m->key.port, query));
	}
}

/* ---- orchestrator nodes ---- */

/* orchestrator-client also prints these comments on standard error. */
#define WARNING "    # Warning: "
#define AGAIN "Generate this file again when that node runs\n"

/* uri: SCHEME://HOST:PORT */
static void
add_daemon(struct haproxy *h, const char *uri, unsigned number)
{
	struct arena *a = &h->call->arena;
	bool tls = strncmp(uri, "https://", strlen("https://")) == 0;
	const char *authority = strstr(uri, "://");
	const char *options;
	struct key key;

	if (authority == NULL ||
	    key_parse(&key, authority + 3, tls ? 443 : 80, a, NULL) !=
		ERR_NONE ||
	    !is_address(key.host)) {
		buf_printf(&h->out,
		    WARNING
		    "The HTTP address of orchestrator node %u is unknown. " AGAIN,
		    number);
		return;
	}
	options = arena_printf(a, "%s%s",
	    tls ? " ssl verify required ca-file \"$ORCHESTRATOR_CA_FILE\"" : "",
	    tls && view_config(h->call)->use_mutual_tls
		? " crt \"$ORCHESTRATOR_CLIENT_CERT_FILE\""
		: "");
	add_server(h, arena_printf(a, "node%u", number), key, "", options);
}

static void
add_this_daemon(struct haproxy *h)
{
	const struct config *config = view_config(h->call);
	const char *listen = config->listen_address;
	bool wildcard = listen[0] == ':' ||
			strncmp(listen, "0.0.0.0:", 8) == 0 ||
			strncmp(listen, "[::]:", 5) == 0;
	char uri[LINK_TEXT_MAX];

	if (config->listen_socket[0] != '\0') {
		buf_printf(&h->out, "    server node1 unix@%s\n",
		    url_encode(config->listen_socket, "/", &h->call->arena));
		return;
	}
	consensus_uri(uri, config,
	    wildcard ? arena_printf(
			   &h->call->arena, "%s:", op_app(h->call)->hostname)
		     : listen);
	add_daemon(h, uri, 1);
}

static void
add_daemons(struct haproxy *h)
{
	const struct raft_shared *raft = raft_shared_ref(op_ctx(h->call));

	for (unsigned i = 0; raft != NULL && i < raft->n; i++)
		add_daemon(h, raft->member[i].uri, i + 1);
	if (raft == NULL || raft->n == 0)
		add_this_daemon(h);
	else if (!raft->by_lease &&
		 raft->n < view_config(h->call)->raft_nodes.count)
		buf_str(&h->out, WARNING
		    "A node of RaftNodes is not a member of the raft group. " AGAIN);
	shared_unref(raft);
}

#define AUTHORIZATION "Authorization \"Basic ${ORCHESTRATOR_BASIC_AUTH}\""

static bool
needs_password(const struct haproxy *h)
{
	enum auth_method auth = view_config(h->call)->rules.auth;

	return auth == AUTH_BASIC || auth == AUTH_MULTI;
}

/* The rest of a section that passes requests to the first ready node. */
static void
add_ready_nodes(
    struct haproxy *h, const char *connect_limit, const char *check_options)
{
	buf_printf(&h->out,
	    "    mode http\n"
	    "    balance first\n"
	    "    http-reuse always\n"
	    "    timeout connect %s\n"
	    "    timeout server 1s\n"
	    "    option httpchk GET %s/health/ready\n"
	    "    default-server check %s fall 1 rise 1 init-addr libc,none\n",
	    connect_limit, h->prefix, check_options);
	add_daemons(h);
}

/*
 * Each check is a new connection, and a TLS handshake is expensive. So with TLS
 * the agent's own requests reveal a failed node. The interval and "timeout
 * connect" add up to "timeout server": a hung node is down when requests to it
 * time out.
 */
#define NEARBY_TLS_CHECKS                                             \
	"inter 800ms fastinter 200ms downinter 200ms observe layer7 " \
	"error-limit 1 on-error mark-down"

/* Named after the writer's address, so that "haproxy -c" refuses a duplicate.
 */
static void
add_agent(struct haproxy *h, const char *identity)
{
	buf_printf(&h->out,
	    "\n# Answers the agent checks. Any other status changes nothing, "
	    "so\n"
	    "# routing stays as it is while no orchestrator node is ready.\n"
	    "listen agent-for-%s:%u\n"
	    "    bind %s\n"
	    "    no log\n"
	    "    timeout client 5s\n"
	    "    acl check path_beg %s/api/check-writer/ %s/api/check-reader/\n"
	    "    http-request deny if !check || { path_sub .. }\n"
	    "    http-request set-query %%[query]&%s&drain=true\n",
	    h->writer.host, h->writer.port,
	    address_text(h->agent, &h->call->arena), h->prefix, h->prefix,
	    identity);
	if (needs_password(h))
		buf_str(
		    &h->out, "    http-request set-header " AUTHORIZATION "\n");
	buf_printf(&h->out,
	    "    http-response set-status 200 reason ready if { status 200 }\n"
	    "    http-response set-status 409 reason maint if { status 409 }\n"
	    "    http-response set-status 423 reason drain if { status 423 }\n"
	    "    use_backend %s-distant if { nbsrv eq 0 }\n",
	    h->name);
	add_ready_nodes(h, "200ms",
	    view_config(h->call)->use_ssl ? NEARBY_TLS_CHECKS : "inter 200ms");
	buf_printf(&h->out,
	    "\n# Allows more time for the TCP and TLS handshakes, in case no "
	    "nearby\n"
	    "# orchestrator node is ready.\n"
	    "backend %s-distant\n",
	    h->name);
	add_ready_nodes(h, "2s", "inter 2s downinter 500ms");
}

static void
add_report(struct haproxy *h, const char *identity)
{
	const struct control_cluster_member *m;
	const char *separator = "";
	char name[KEY_TEXT_MAX];
	struct control_iter it;

	buf_printf(&h->out,
	    "\n# Tells every orchestrator node which servers this file has.\n"
	    "backend %s-report\n"
	    "    mode http\n"
	    "    option httpchk\n"
	    "    http-check send meth GET uri "
	    "%s/api/check-proxy/%s?%s&servers=",
	    h->name, h->prefix, h->hint, identity);
	record_members(view_control(h->call), h->record->id, &it);
	while ((m = control_next(&it)) != NULL) {
		if (!is_address(m->key.host))
			continue;
		buf_printf(&h->out, "%s%s", separator,
		    url_encode(key_text(m->key, name), ":", &h->call->arena));
		separator = ",";
	}
	buf_printf(&h->out,
	    "%s\n    default-server check inter 1s init-addr libc,none\n",
	    needs_password(h) ? " hdr " AUTHORIZATION : "");
	add_daemons(h);
}

/* ---- one cluster ---- */

static void
add_global(struct haproxy *h, bool first)
{
	buf_printf(&h->out,
	    "%s# Cluster %s, generated by orchestrator. Generate this file "
	    "again\n"
	    "# after adding a server or an orchestrator node.\n",
	    first ? "" : "\n", h->hint);
	if (!first)
		return;
	buf_str(&h->out, "global\n"
			 "    # After a reload, the old process runs no "
			 "checks, and would keep its\n"
			 "    # connections to a former primary.\n"
			 "    hard-stop-after 2s\n"
			 "    max-spread-checks 50ms\n"
			 "    noreuseport\n");
	if (h->socket != NULL)
		buf_printf(&h->out,
		    "    stats socket unix@%s mode 600 level admin\n",
		    h->socket);
	else
		buf_printf(&h->out, "    stats socket ipv4@%s:%u level user\n",
		    h->stats.host, h->stats.port);
	if (h->user != NULL)
		buf_printf(
		    &h->out, "    user %s\n    group %s\n", h->user, h->group);
	buf_chr(&h->out, '\n');
}

#define WAIT_FOR_SERVER "    tcp-request content accept if WAIT_END\n"

static void
add_frontend(struct haproxy *h, const char *role, struct key address)
{
	buf_printf(&h->out,
	    "\nfrontend %s-%s\n"
	    "    bind %s\n"
	    "    option tcplog\n"
	    "    # Without a server, as just after a reload, wait for the next "
	    "check.\n"
	    "    tcp-request inspect-delay 100ms\n"
	    "    tcp-request content accept if { nbsrv(%s-writer) gt 0 }\n",
	    h->name, role, address_text(address, &h->call->arena), h->name);
}

static void
add_frontends(struct haproxy *h)
{
	buf_str(&h->out, "defaults\n"
			 "    mode tcp\n"
			 "    log stdout format short daemon\n"
			 "    option dontlog-normal\n"
			 "    option tcpka\n"
			 "    retries 0\n"
			 "    timeout connect 1s\n"
			 "    timeout check 1s\n"
			 "    timeout client 8h\n"
			 "    timeout server 8h\n");
	add_frontend(h, "writes", h->writer);
	buf_printf(&h->out, WAIT_FOR_SERVER "    default_backend %s-writer\n",
	    h->name);
	add_frontend(h, "reads", h->reader);
	buf_printf(&h->out,
	    "    tcp-request content accept if { nbsrv(%s-reader) gt 0 "
	    "}\n" WAIT_FOR_SERVER
	    "    use_backend %s-writer if { nbsrv(%s-reader) eq 0 }\n"
	    "    default_backend %s-reader\n",
	    h->name, h->name, h->name, h->name);
}

static void
add_resolvers(struct haproxy *h)
{
	buf_printf(&h->out,
	    "\n# A failure of DNS leaves the addresses as they are.\n"
	    "resolvers %s-dns\n"
	    "    parse-resolv-conf\n"
	    "    hold nx 1d\n"
	    "    hold other 1d\n"
	    "    hold refused 1d\n"
	    "    hold timeout 1d\n",
	    h->name);
}

/* false: the error was answered. */
static bool
add_cluster(struct haproxy *h, bool first)
{
	struct op_call *c = h->call;
	struct cluster_info info = view_record_info(c, h->record);
	const char *identity = arena_printf(&c->arena,
	    "cluster-id=%" PRIu64 "&proxy=HAProxy&frontend=%u", info.id,
	    h->writer.port);
	const char *lag = op_arg(c, "lag");
	dur_t checked;

	if (!routing_lag_arg(c, h->record->primary, &checked))
		return false;
	/* An alias outlasts the loss of the store, and an id a change of alias.
	 */
	h->hint = strcmp(info.alias, info.name) != 0
		      ? url_encode(info.alias, "", &c->arena)
		      : arena_printf(&c->arena, "id:%" PRIu64, info.id);
	h->uses_dns = false;
	add_global(h, first);
	add_frontends(h);
	add_backend(h, "writer", "100ms", "");
	add_backend(h, "reader", "1s",
	    lag != NULL ? arena_printf(&c->arena, "?lag=%s", lag) : "");
	buf_str(&h->out, "    retries 2\n    option redispatch 1\n");
	add_agent(h, identity);
	add_report(h, identity);
	if (h->uses_dns)
		add_resolvers(h);
	return true;
}

/* ---- arguments; false: the error was answered ---- */

/* HOST:PORT, HOST or PORT; as in HAProxy, :PORT and *:PORT mean all addresses.
 */
static bool
address_arg(
    struct op_call *c, const char *name, unsigned offset, struct key *address)
{
	const char *given = op_arg(c, name), *text = given;

	if (text != NULL && text[strspn(text, "0123456789")] == '\0')
		text = arena_printf(&c->arena, "%s:%s", address->host, text);
	else if (text != NULL && text[text[0] == '*'] == ':' &&
		 strchr(text + 1 + (text[0] == '*'), ':') == NULL)
		text = arena_printf(&c->arena, "0.0.0.0%s", strchr(text, ':'));
	if (text != NULL &&
	    (key_parse(address, text, address->port, &c->arena, NULL) !=
		    ERR_NONE ||
		!is_address(address->host) || address->port == 0 ||
		address->port + offset > PORT_MAX)) {
		reply_error(c,
		    "Invalid %s address: %.100s. Use HOST:PORT or PORT", name,
		    given);
		return false;
	}
	address->port += offset;
	return true;
}

/* A loopback address that depends on the writer's, and so is not used twice. */
static const char *
private_loopback(struct key writer, struct arena *a)
{
	unsigned hash = 0;

	for (const unsigned char *p = (const void *)writer.host; *p != '\0';
	     p++)
		hash = hash * 31 + *p;
	return arena_printf(a, "127.%u.%u.%u", 1 + hash % 251, writer.port >> 8,
	    writer.port & 255);
}

static bool
overlap(struct key a, struct key b)
{
	return a.port == b.port &&
	       (strcmp(a.host, b.host) == 0 || strcmp(a.host, "0.0.0.0") == 0 ||
		   strcmp(b.host, "0.0.0.0") == 0);
}

static bool
check_addresses(struct haproxy *h)
{
	static const char *const name[] = { "writer", "reader", "agent",
		"statistics" };
	const struct key all[] = { h->writer, h->reader, h->agent, h->stats };

	for (size_t i = 0; i < (h->socket != NULL ? 3 : 4); i++)
		for (size_t k = 0; k < i; k++)
			if (overlap(all[i], all[k])) {
				reply_error(h->call,
				    "The %s and %s addresses both use port %u. Choose another port",
				    name[k], name[i], all[i].port);
				return false;
			}
	return true;
}

static bool
choose_addresses(struct haproxy *h, unsigned index)
{
	const struct key standard = { "127.0.0.1", WRITER_PORT };
	struct op_call *c = h->call;
	unsigned offset = index * PORT_STEP;
	const char *loopback = standard.host;

	h->writer = standard;
	h->reader = (struct key){ standard.host, READER_PORT };
	if (!address_arg(c, "writer", offset, &h->writer) ||
	    !address_arg(c, "reader", offset, &h->reader))
		return false;
	h->name = arena_printf(&c->arena, "cluster%" PRIu64, h->record->id);
	if (!key_eq(h->writer, standard)) {
		loopback = private_loopback(h->writer, &c->arena);
		h->name =
		    arena_printf(&c->arena, "%s-%u", h->name, h->writer.port);
	}
	h->stats = (struct key){ loopback, STATS_PORT };
	h->agent = (struct key){ loopback, AGENT_PORT };
	if (op_arg(c, "agent") != NULL) {
		h->agent.host = standard.host;
		if (!address_arg(c, "agent", offset, &h->agent))
			return false;
	}
	return check_addresses(h);
}

static bool
read_options(struct haproxy *h)
{
	struct op_call *c = h->call;
	const char *user = op_arg(c, "user"), *dns = op_arg(c, "dns");
	size_t len = user != NULL ? strcspn(user, ":") : 0;

	h->socket = op_arg(c, "socket");
	h->dns = dns == NULL || strcmp(dns, "true") == 0;
	h->prefix = url_encode(view_config(c)->url_prefix, "/", &c->arena);
	if (user != NULL) {
		h->user = arena_strndup(&c->arena, user, len);
		h->group = user[len] != '\0' ? user + len + 1 : user;
	}
	if (user != NULL && (!is_address(h->user) || !is_address(h->group)))
		reply_error(
		    c, "Invalid user: %.100s. Use USER or USER:GROUP", user);
	else if (h->socket != NULL &&
		 (h->socket[0] != '/' ||
		     strcmp(url_encode(h->socket, "/", &c->arena), h->socket) !=
			 0))
		reply_error(c,
		    "Invalid socket: %.200s. "
		    "Use an absolute path of letters, digits, dots, dashes and underscores",
		    h->socket);
	else if (!h->dns && strcmp(dns, "false") != 0)
		reply_error(c, "Invalid dns: %.100s. Use true or false", dns);
	else
		return true;
	return false;
}

/* The hint is a list, unless a cluster has it as its alias. */
static bool
add_clusters(struct haproxy *h)
{
	struct op_call *c = h->call;
	const char *list = op_arg(c, "clusterHint");

	if (list == NULL || strchr(list, ',') == NULL ||
	    view_cluster_by_hint(c, list) != NULL) {
		h->record = view_record_arg(c);
		return h->record != NULL && choose_addresses(h, 0) &&
		       add_cluster(h, true);
	}
	for (unsigned i = 0; list != NULL; i++) {
		const char *comma = strchr(list, ',');
		size_t len = strcspn(list, ",");

		if (len == 0 || i == CLUSTERS_MAX) {
			reply_error(c,
			    "Name 1 to %d clusters, separated by single commas",
			    CLUSTERS_MAX);
			return false;
		}
		h->record =
		    view_record_named(c, arena_strndup(&c->arena, list, len));
		if (h->record == NULL || !choose_addresses(h, i) ||
		    !add_cluster(h, i == 0))
			return false;
		list = comma != NULL ? comma + 1 : NULL;
	}
	return true;
}

void
op_run_haproxy_config(struct op_call *c)
{
	struct haproxy h = { .call = c };

	if (read_options(&h) && add_clusters(&h)) {
		json_str(reply_raw(c), buf_text(&h.out));
		reply_sent(c, 200);
	}
	buf_fini(&h.out);
}
