/* SPDX-License-Identifier: Apache-2.0 */
/*
 * setup -nodes: the files of each node of a raft group; see setup.h.
 *
 *	DIR/ca.pem, DIR/ca.key		the CA; no key with -certificates
 *	DIR/raft-secret, DIR/password	generated once
 *	DIR/HOST/			the node_files of that node
 *
 * The configuration of a node is that of -file, plus the keys for raft, TLS
 * and the login.
 */
#include "config.h"

#include "cli/setup.h"

#include <ctype.h>
#include <jansson.h>
#include <openssl/evp.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/setup_tls.h"
#include "topology/host.h"

enum { NODES_MIN = 3, NODES_MAX = 9, SHARED_FILES_MAX = 4 };

struct setup_node {
	const char *host;
	const char *data_center; /* NULL: unknown */
	const char *text[NODE_FILES];
};

struct setup_group {
	struct setup_node node[NODES_MAX];
	size_t nodes;
	struct key_pair ca;
	const char *raft_secret, *user, *password;
	struct pem_file shared[SHARED_FILES_MAX]; /* to write directly to DIR */
	size_t shared_files;
};

static const char *
path_in(struct setup *s, const char *directory, const char *name)
{
	return arena_printf(&s->arena, "%s/%s", directory, name);
}

static const char *
node_path(struct setup *s, const struct setup_node *node, enum node_file file)
{
	return path_in(
	    s, path_in(s, s->flags->dir, node->host), node_files[file].name);
}

static bool
is_ipv6(const char *host)
{
	return strchr(host, ':') != NULL;
}

/* ---- input ---- */

/* "entry" is HOST or HOST=DATA_CENTER. */
static enum err_code
add_node(struct setup *s, char *entry, struct err *err)
{
	struct setup_group *g = s->group;
	struct setup_node node = { .host = entry };
	char *equals = strchr(entry, '=');
	json_t *previous;

	if (equals != NULL) {
		*equals = '\0';
		node.data_center = equals + 1;
	}
	if (host_check(entry, NULL) != ERR_NONE || strpbrk(entry, "[%") != NULL)
		return err_set(err, ERR_INVALID,
		    "-nodes: \"%.100s\" is not a host name or an IP address. "
		    "Give hosts without ports, as in orc1,orc2,orc3",
		    entry);
	if (equals != NULL &&
	    (equals[1] == '\0' || !setup_is_one_line(node.data_center)))
		return err_set(err, ERR_INVALID,
		    "-nodes: write the data center as in %s=dc1", entry);
	for (char *p = entry; *p != '\0'; p++)
		*p = (char)tolower((unsigned char)*p);
	for (size_t i = 0; i < g->nodes; i++)
		if (strcmp(g->node[i].host, entry) == 0)
			return err_set(err, ERR_INVALID,
			    "-nodes lists %s twice. Give each node its own host",
			    entry);
	previous = config_read_json(
	    node_path(s, &node, NODE_FILE_CONFIGURATION), &(struct err){ 0 });
	if (equals == NULL &&
	    json_is_string(setup_find(previous, CFG_node_data_center)))
		node.data_center = arena_strdup(
		    &s->arena, json_string_value(
				   setup_find(previous, CFG_node_data_center)));
	json_decref(previous);
	g->node[g->nodes++] = node;
	return ERR_NONE;
}

static enum err_code
parse_nodes(struct setup *s, struct err *err)
{
	char *list = arena_strdup(&s->arena, s->flags->nodes);

	while (list != NULL && s->group->nodes < NODES_MAX)
		if (add_node(s, strsep(&list, ","), err) != ERR_NONE)
			return err->code;
	if (list != NULL || s->group->nodes < NODES_MIN)
		return err_set(err, ERR_INVALID,
		    "-nodes needs %d to %d hosts, as in orc1,orc2,orc3. "
		    "With fewer, the loss of one node stops all failovers",
		    NODES_MIN, NODES_MAX);
	return ERR_NONE;
}

/* Refuses the settings of -file with which the written files would not work. */
static enum err_code
check_existing_settings(struct setup *s, struct err *err)
{
	static const enum config_key unsupported[] = { CFG_http_advertise,
		CFG_listen_socket, CFG_use_mutual_tls,
		CFG_mysql_orchestrator_host };
	const char *method = setup_previous(s, CFG_authentication_method);
	enum config_key key = CONFIG_KEYS;

	for (size_t i = 0; i < MEM_COUNT(unsupported); i++) {
		const json_t *value = setup_find(s->keys, unsupported[i]);

		if (json_is_true(value) || json_string_length(value) > 0)
			key = unsupported[i];
	}
	if (method != NULL && strcasecmp(method, "basic") != 0 &&
	    strcasecmp(method, "multi") != 0)
		key = CFG_authentication_method;
	if (key == CONFIG_KEYS)
		return ERR_NONE;
	return err_set(err, ERR_UNSUPPORTED,
	    "-nodes does not support the %s of %s. "
	    "Remove that key, or configure the nodes by hand; see raft.md",
	    config_info(key)->name, s->file);
}

/* ---- secrets and certificates ---- */

static void
add_shared_file(struct setup_group *g, struct pem_file file)
{
	if (file.text != NULL)
		g->shared[g->shared_files++] = file;
}

/* The value in -file, or else that in DIR/name, or else a new one. */
static const char *
choose_secret(
    struct setup *s, enum config_key key, const char *name, struct err *err)
{
	const char *path = path_in(s, s->flags->dir, name);
	const char *secret = setup_previous(s, key);

	if (secret == NULL && json_string_length(setup_find(s->keys, key)) > 0)
		err_set(err, ERR_NOT_FOUND,
		    "cannot expand %s of %s. "
		    "Export the variables of /etc/orchestrator.env, and run setup again",
		    config_info(key)->name, s->file);
	if (secret != NULL || err->code != ERR_NONE ||
	    setup_read_file(s, path, &secret, err) != ERR_NONE)
		return secret;
	if (secret != NULL && strcspn(secret, "\r\n") > 0)
		return arena_strndup(
		    &s->arena, secret, strcspn(secret, "\r\n"));
	secret = setup_random_password(s, err);
	if (secret != NULL)
		add_shared_file(
		    s->group, (struct pem_file){ path,
				  arena_printf(&s->arena, "%s\n", secret) });
	return secret;
}

static enum err_code
choose_secrets(struct setup *s, struct err *err)
{
	struct setup_group *g = s->group;

	g->user = setup_previous(s, CFG_http_auth_user);
	if (g->user == NULL)
		g->user = "admin";
	g->raft_secret = choose_secret(s, CFG_raft_secret, "raft-secret", err);
	if (err->code == ERR_NONE)
		g->password =
		    choose_secret(s, CFG_http_auth_password, "password", err);
	if (err->code == ERR_NONE &&
	    !(setup_is_one_line(g->user) && setup_is_one_line(g->password) &&
		setup_is_one_line(g->raft_secret)))
		err_set(err, ERR_INVALID,
		    "HTTPAuthUser, HTTPAuthPassword or RaftSecret contains a line break, "
		    "or is not UTF-8. Change that value");
	return err->code;
}

static enum err_code
read_pem(struct setup *s, struct pem_file *file, const char *path,
    bool is_required, struct err *err)
{
	file->path = path;
	if (setup_read_file(s, path, &file->text, err) == ERR_NONE &&
	    file->text == NULL && is_required)
		err_set(err, ERR_NOT_FOUND,
		    "%s does not exist. -certificates names a directory with ca.pem, "
		    "and with HOST.pem and HOST.key for each node",
		    path);
	return err->code;
}

static enum err_code
choose_ca(struct setup *s, struct err *err)
{
	const char *given = s->flags->certificates, *dir = s->flags->dir;
	const char *path = path_in(s, dir, "ca.pem");
	struct key_pair *ca = &s->group->ca;

	if (given[0] != '\0')
		read_pem(s, &ca->certificate, path_in(s, given, "ca.pem"), true,
		    err);
	else if (read_pem(s, &ca->certificate, path, false, err) == ERR_NONE)
		read_pem(s, &ca->key, path_in(s, dir, "ca.key"), false, err);
	if (err->code != ERR_NONE)
		return err->code;
	if (ca->certificate.text == NULL && ca->key.text == NULL &&
	    setup_previous(s, CFG_ssl_cert_file) != NULL)
		return err_set(err, ERR_EXISTS,
		    "%s already has an SSLCertFile, but %s has no CA, and a new CA would not be trusted. "
		    "Give the -dir of the earlier run, or -certificates",
		    s->file, dir);
	if (ca->certificate.text == NULL &&
	    setup_tls_create_ca(ca, &s->arena, err) != ERR_NONE)
		return err->code;
	add_shared_file(s->group, ca->key);
	add_shared_file(
	    s->group, (struct pem_file){ path, ca->certificate.text });
	return ERR_NONE;
}

static enum err_code
read_given_certificate(struct setup *s, const struct setup_node *node,
    struct key_pair *pair, struct err *err)
{
	const char *base = path_in(s, s->flags->certificates, node->host);

	if (read_pem(s, &pair->certificate,
		arena_printf(&s->arena, "%s.pem", base), true,
		err) != ERR_NONE ||
	    read_pem(s, &pair->key, arena_printf(&s->arena, "%s.key", base),
		true, err) != ERR_NONE)
		return err->code;
	/* The daemon's certificate file is readable by all users. */
	if (strstr(pair->certificate.text, "PRIVATE KEY-----") != NULL)
		return err_set(err, ERR_INVALID,
		    "%s contains a private key. Keep the key only in %s",
		    pair->certificate.path, pair->key.path);
	return setup_check_key_is_kept(
	    s, node_path(s, node, NODE_FILE_KEY), pair->key.text, err);
}

/* Keeps the certificate of an earlier run, unless the CA can renew it. */
static enum err_code
keep_or_issue_certificate(struct setup *s, const struct setup_node *node,
    struct key_pair *pair, struct err *err)
{
	const struct key_pair *ca = &s->group->ca;

	if (read_pem(s, &pair->certificate,
		node_path(s, node, NODE_FILE_CERTIFICATE), false,
		err) != ERR_NONE ||
	    read_pem(s, &pair->key, node_path(s, node, NODE_FILE_KEY), false,
		err) != ERR_NONE)
		return err->code;
	if (pair->certificate.text != NULL && pair->key.text != NULL &&
	    (ca->key.text == NULL ||
		!setup_tls_needs_renewal(pair, ca, &s->arena)))
		return ERR_NONE;
	if (ca->key.text == NULL)
		return err_set(err, ERR_NOT_FOUND,
		    "%s needs a certificate, but %s does not exist. "
		    "Restore that file, or give -certificates",
		    node->host, ca->key.path);
	return setup_tls_issue(pair, node->host, ca, &s->arena, err);
}

static enum err_code
choose_certificate(struct setup *s, struct setup_node *node, struct err *err)
{
	struct pem_file ca = s->group->ca.certificate;
	struct key_pair pair = { 0 };

	if (s->flags->certificates[0] != '\0')
		read_given_certificate(s, node, &pair, err);
	else
		keep_or_issue_certificate(s, node, &pair, err);
	if (err->code != ERR_NONE)
		return err->code;
	if (strstr(ca.text, "PRIVATE KEY-----") != NULL)
		return err_set(err, ERR_INVALID,
		    "%s contains a private key. Remove the key from that file",
		    ca.path);
	node->text[NODE_FILE_CA] = ca.text;
	node->text[NODE_FILE_CERTIFICATE] = pair.certificate.text;
	node->text[NODE_FILE_KEY] = pair.key.text;
	return setup_tls_check(&pair, node->host, ca, &s->arena, err);
}

enum err_code
setup_prepare_group(struct setup *s, struct err *err)
{
	s->group = arena_alloc(&s->arena, sizeof *s->group);
	if (parse_nodes(s, err) != ERR_NONE ||
	    check_existing_settings(s, err) != ERR_NONE ||
	    choose_secrets(s, err) != ERR_NONE || choose_ca(s, err) != ERR_NONE)
		return err->code;
	for (size_t i = 0; i < s->group->nodes; i++)
		if (choose_certificate(s, &s->group->node[i], err) != ERR_NONE)
			return err->code;
	return ERR_NONE;
}

bool
setup_group_spans_data_centers(const struct setup *s)
{
	const char *first = NULL;

	for (size_t i = 0; s->group != NULL && i < s->group->nodes; i++) {
		const char *name = s->group->node[i].data_center;

		if (first == NULL)
			first = name;
		if (name != NULL && strcmp(name, first) != 0)
			return true;
	}
	return false;
}

/* ---- the text of the files ---- */

/* ":PORT" of the API, which is also the ListenAddress for all interfaces. */
static const char *
api_port(struct setup *s)
{
	const char *address = setup_previous(s, CFG_listen_address);
	const char *colon = address != NULL ? strrchr(address, ':') : NULL;

	return colon != NULL ? colon : ":3000";
}

static const char *
api_url(struct setup *s, const struct setup_node *node)
{
	const char *prefix = setup_previous(s, CFG_url_prefix);

	return arena_printf(&s->arena,
	    is_ipv6(node->host) ? "https://[%s]%s%s" : "https://%s%s%s",
	    node->host, api_port(s), prefix != NULL ? prefix : "");
}

static void
set_string(json_t *keys, enum config_key key, const char *value)
{
	setup_set(keys, key, json_string(value));
}

static void
add_string(json_t *keys, enum config_key key, const char *value)
{
	if (json_string_length(setup_find(keys, key)) == 0)
		set_string(keys, key, value);
}

static const char *
configuration_of(struct setup *s, const struct setup_node *node)
{
	const struct setup_group *g = s->group;
	json_t *keys = json_deep_copy(s->keys), *hosts = json_array();
	const char *text;

	for (size_t i = 0; i < g->nodes; i++)
		json_array_append_new(hosts, json_string(g->node[i].host));
	set_string(keys, CFG_listen_address, api_port(s));
	add_string(keys, CFG_authentication_method, "basic");
	add_string(keys, CFG_http_auth_user, g->user);
	add_string(keys, CFG_http_auth_password, g->password);
	setup_set(keys, CFG_use_ssl, json_true());
	set_string(keys, CFG_ssl_ca_file, node_files[NODE_FILE_CA].installed);
	set_string(keys, CFG_ssl_cert_file,
	    node_files[NODE_FILE_CERTIFICATE].installed);
	set_string(keys, CFG_ssl_private_key_file,
	    node_files[NODE_FILE_KEY].installed);
	setup_set(keys, CFG_raft_enabled, json_true());
	setup_set(keys, CFG_raft_use_tls, json_true());
	add_string(keys, CFG_raft_secret, g->raft_secret);
	add_string(keys, CFG_raft_data_dir, "/var/lib/orchestrator/raft");
	setup_set(keys, CFG_raft_nodes, hosts);
	/* Debian resolves the host's own name to a loopback address. */
	set_string(keys, CFG_raft_bind, is_ipv6(node->host) ? "::" : "0.0.0.0");
	set_string(keys, CFG_raft_advertise, node->host);
	setup_set(keys, CFG_node_data_center,
	    node->data_center != NULL ? json_string(node->data_center) : NULL);
	text = setup_json_file(s, keys);
	json_decref(keys);
	return text;
}

static const char *
base64(struct setup *s, const char *text)
{
	size_t len = strlen(text);
	char *out = arena_alloc(&s->arena, (4 * ((len + 2) / 3)) + 1);

	EVP_EncodeBlock(
	    (unsigned char *)out, (const unsigned char *)text, (int)len);
	return out;
}

static void
compose_files(struct setup *s, struct setup_node *node)
{
	const struct setup_group *g = s->group;
	const char *ca = node_files[NODE_FILE_CA].installed;
	const char *urls = api_url(s, g->node);
	struct arena *a = &s->arena;
	/* The client removes spaces and quotes around a value. */
	const char *quote = strpbrk(g->password, " \t'\"") != NULL ? "'" : "";

	for (size_t i = 1; i < g->nodes; i++)
		urls = arena_printf(a, "%s %s", urls, api_url(s, &g->node[i]));
	node->text[NODE_FILE_CLIENT] = arena_printf(
	    a, "ORCHESTRATOR_API=%s\nORCHESTRATOR_CA_FILE=%s\n", urls, ca);
	node->text[NODE_FILE_LOGIN] = arena_printf(a,
	    "ORCHESTRATOR_AUTH_USER=%s\nORCHESTRATOR_AUTH_PASSWORD=%s%s%s\n",
	    g->user, quote, g->password, quote);
	node->text[NODE_FILE_HAPROXY_VARIABLES] = arena_printf(a,
	    "ORCHESTRATOR_BASIC_AUTH=%s\nORCHESTRATOR_CA_FILE=%s\n",
	    base64(s, arena_printf(a, "%s:%s", g->user, g->password)), ca);
	node->text[NODE_FILE_HAPROXY_UNIT] =
	    arena_printf(a, "[Service]\nEnvironmentFile=%s\n",
		node_files[NODE_FILE_HAPROXY_VARIABLES].installed);
	node->text[NODE_FILE_CONFIGURATION] = configuration_of(s, node);
}

/* ---- output ---- */

enum err_code
setup_write_group(struct setup *s, struct err *err)
{
	struct setup_group *g = s->group;

	for (size_t i = 0; i < g->shared_files && err->code == ERR_NONE; i++)
		setup_write_private_file(
		    s, g->shared[i].path, g->shared[i].text, err);
	for (struct setup_node *node = g->node; node < g->node + g->nodes;
	     node++) {
		compose_files(s, node);
		for (unsigned i = 0; i < NODE_FILES && err->code == ERR_NONE;
		     i++)
			setup_write_private_file(
			    s, node_path(s, node, i), node->text[i], err);
	}
	if (strstr(g->node->text[NODE_FILE_CONFIGURATION], "\"${") != NULL)
		text_line(&s->warnings,
		    "%s refers to environment variables. Set them in /etc/orchestrator.env on every node",
		    s->file);
	return err->code;
}

void
setup_report_group(struct setup *s, struct buf *out)
{
	const struct setup_group *g = s->group;
	const char *dir = s->flags->dir;

	text_line(out,
	    "# 4. Install the files of each node. Keep %s for later runs", dir);
	for (size_t i = 0; i < g->nodes; i++) {
		const char *host = g->node[i].host;

		text_line(out,
		    "scp -r %s root@%s%s%s: && ssh root@%s orchestrator setup -install %s",
		    path_in(s, dir, host), is_ipv6(host) ? "[" : "", host,
		    is_ipv6(host) ? "]" : "", host, host);
	}
	text_line(out, "# The web interface is %s. The password of %s is in %s",
	    api_url(s, g->node), g->user,
	    node_files[NODE_FILE_LOGIN].installed);
}
