/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prints a haproxy.cfg for one cluster.
 *
 * It uses agent checks, because HAProxy keeps the state of a server when its
 * agent gives no answer. The agent is a frontend of the same HAProxy, which
 * asks a ready daemon and turns the status into the word "ready" or "maint".
 */
#include "config.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>

#include "actors/consensus/consensus.h"
#include "ops/record_view.h"
#include "ops/routing.h"

struct haproxy {
	struct op_call *call;
	const struct control_cluster_record *record;
	const char *name; /* prefix of section names */
	const char *hint; /* the cluster, encoded for a URL */
	struct key agent;
	struct buf out;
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

/* false: the error was answered. */
static bool
address_arg(
    struct op_call *c, const char *name, unsigned port, struct key *address)
{
	const char *text = op_arg(c, name);

	*address = (struct key){ "127.0.0.1", port };
	if (text == NULL ||
	    (key_parse(address, text, port, &c->arena, NULL) == ERR_NONE &&
		is_address(address->host)))
		return true;
	reply_error(c, "Invalid %s address: %.100s. Use HOST:PORT", name, text);
	return false;
}

static void
add_servers(struct haproxy *h, const char *role, const char *query)
{
	struct arena *a = &h->call->arena;
	const char *prefix =
	    url_encode(view_config(h->call)->url_prefix, "/", a);
	const struct control_cluster_member *m;
	struct control_iter it;

	record_members(view_control(h->call), h->record->id, &it);
	while ((m = control_next(&it)) != NULL) {
		const char *host = url_encode(m->key.host, ":", a);

		if (!is_address(m->key.host)) {
			buf_printf(&h->out,
			    "    # Omitted, invalid host name: %s\n", host);
			continue;
		}
		buf_printf(&h->out,
		    "    server %s:%u %s disabled agent-send "
		    "\"GET %s/api/check-%s/%s/%s/%u%s HTTP/1.0\\r\\n\\r\\n\"\n",
		    host, m->key.port, address_text(m->key, a), prefix, role,
		    h->hint, host, m->key.port, query);
	}
}

static void
add_backend(
    struct haproxy *h, const char *role, const char *options, const char *query)
{
	buf_printf(&h->out,
	    "\nbackend %s-%s\n"
	    "    default-server agent-check agent-addr %s agent-port %u %s"
	    " init-addr libc,none\n",
	    h->name, role, h->agent.host, h->agent.port, options);
	add_servers(h, role, query);
}

/* uri: SCHEME://HOST:PORT */
static void
add_daemon(struct haproxy *h, const char *uri, unsigned number)
{
	struct arena *a = &h->call->arena;
	bool tls = strncmp(uri, "https://", strlen("https://")) == 0;
	const char *authority = strstr(uri, "://");
	struct key key;

	if (authority == NULL ||
	    key_parse(&key, authority + 3, tls ? 443 : 80, a, NULL) !=
		ERR_NONE ||
	    !is_address(key.host)) {
		buf_printf(&h->out,
		    "    # Add node %u here: its address is unknown\n", number);
		return;
	}
	buf_printf(&h->out, "    server node%u %s%s%s\n", number,
	    address_text(key, a),
	    tls ? " ssl verify required ca-file \"$ORCHESTRATOR_CA_FILE\"" : "",
	    tls && view_config(h->call)->use_mutual_tls
		? " crt \"$ORCHESTRATOR_CLIENT_CERT_FILE\""
		: "");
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
add_agent(struct haproxy *h)
{
	const struct config *config = view_config(h->call);
	const struct raft_shared *raft = raft_shared_ref(op_ctx(h->call));
	struct arena *a = &h->call->arena;

	buf_printf(&h->out,
	    "\n# Answers the agent checks. Any other status changes nothing, "
	    "so\n"
	    "# routing stays as it is while no orchestrator node is ready.\n"
	    "listen %s-agent\n"
	    "    bind %s\n"
	    "    mode http\n"
	    "    balance first\n"
	    "    http-reuse always\n"
	    "    timeout connect 500ms\n"
	    "    timeout server 500ms\n"
	    "    timeout client 5s\n"
	    "    acl check path_beg %s/api/check-writer/ %s/api/check-reader/\n"
	    "    http-request deny if !check || { path_sub .. }\n"
	    "    http-response set-status 200 reason ready if { status 200 }\n"
	    "    http-response set-status 409 reason maint if { status 409 }\n"
	    "    option httpchk GET %s/health/ready\n"
	    "    default-server check inter 200ms fall 1 rise 1 "
	    "init-addr libc,none\n",
	    h->name, address_text(h->agent, a),
	    url_encode(config->url_prefix, "/", a),
	    url_encode(config->url_prefix, "/", a),
	    url_encode(config->url_prefix, "/", a));
	if (config->rules.auth == AUTH_BASIC ||
	    config->rules.auth == AUTH_MULTI)
		buf_str(&h->out, "    http-request set-header Authorization "
				 "\"Basic ${ORCHESTRATOR_BASIC_AUTH}\"\n");
	for (unsigned i = 0; raft != NULL && i < raft->n; i++)
		add_daemon(h, raft->member[i].uri, i + 1);
	if (raft == NULL || raft->n == 0)
		add_this_daemon(h);
	shared_unref(raft);
}

static void
add_frontends(struct haproxy *h, struct key writer, struct key reader)
{
	struct arena *a = &h->call->arena;

	buf_printf(&h->out,
	    "# Cluster %s, generated by orchestrator. Generate this file "
	    "again\n"
	    "# after adding a server or an orchestrator node.\n"
	    "defaults\n"
	    "    mode tcp\n"
	    "    retries 0\n"
	    "    timeout connect 1s\n"
	    "    timeout check 1s\n"
	    "    timeout client 8h\n"
	    "    timeout server 8h\n",
	    h->hint);
	buf_printf(&h->out,
	    "\nfrontend %s-writes\n    bind %s\n    default_backend "
	    "%s-writer\n",
	    h->name, address_text(writer, a), h->name);
	buf_printf(&h->out,
	    "\nfrontend %s-reads\n    bind %s\n"
	    "    use_backend %s-writer if { nbsrv(%s-reader) eq 0 }\n"
	    "    default_backend %s-reader\n",
	    h->name, address_text(reader, a), h->name, h->name, h->name);
}

void
op_run_haproxy_config(struct op_call *c)
{
	struct haproxy h = { .call = c, .record = view_record_arg(c) };
	struct key writer, reader;
	struct cluster_info info;
	dur_t lag;

	if (h.record == NULL || !address_arg(c, "writer", 6446, &writer) ||
	    !address_arg(c, "reader", 6447, &reader) ||
	    !address_arg(c, "agent", 6448, &h.agent) ||
	    !routing_lag_arg(c, h.record->primary, &lag))
		return;
	info = view_record_info(c, h.record);
	h.name = arena_printf(&c->arena, "cluster%" PRIu64, info.id);
	/* An alias outlasts even the loss of the store; an id does not. */
	h.hint = strcmp(info.alias, info.name) != 0
		     ? url_encode(info.alias, "", &c->arena)
		     : arena_printf(&c->arena, "id:%" PRIu64, info.id);
	add_frontends(&h, writer, reader);
	add_backend(&h, "writer",
	    "agent-inter 100ms on-marked-down shutdown-sessions", "");
	add_backend(&h, "reader", "agent-inter 1s",
	    arena_printf(&c->arena, "?lag=%" PRId64, lag.us / 1000000));
	buf_str(&h.out, "    retries 2\n    option redispatch 1\n");
	add_agent(&h);
	h.out.data[--h.out.len] = '\0'; /* the client ends the last line */
	json_str(reply_raw(c), buf_text(&h.out));
	buf_fini(&h.out);
	reply_sent(c, 200);
}
