/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Consul, by its HTTP API (Transactions, Consul 0.7 and later).
 *
 * All entries below the prefix are read at once; those of a cluster that differ
 * are written together, each only if it is still as it was read, with the
 * number of the change in its flags.  Then they are read again, until nothing
 * is to be written.
 */
#include "config.h"

#include <curl/curl.h>
#include <jansson.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>

#include "actors/kv/fetch.h"
#include "actors/kv/kv.h"
#include "base/json.h"
#include "base/mem.h"
#include "config/conf.h"

enum {
	CONNECT_MS = 2000,
	ANSWER_MS = 4000,
	ANSWER_MAX = 16 << 20,
	LOOKS_MAX = 8, /* the last one finds all as it should be */
	CENTERS_MAX = 64,
};

#define UNIX_PREFIX "unix://"

/* An entry that Consul has. */
struct entry {
	UT_hash_handle hh;
	const char *key;
	const char *value; /* base64 */
	uint64_t number, index;
};

struct client {
	struct kv_job *job;
	CURL *curl;
	struct curl_slist *headers;
	const char *center; /* of data; "": its own */
	json_t *answer;
	struct entry *entries; /* by key */
};

/* ---- one call ---- */

static void
set_options(struct client *c)
{
	const struct config *config = c->job->config;
	const char *ca = config->consul_ssl_ca_file;
	const char *token = config->consul_acl_token[0] != '\0' ?
	    config->consul_acl_token : getenv("CONSUL_HTTP_TOKEN");
	bool verify = !config->consul_ssl_skip_verify;

	if (token != NULL && token[0] != '\0')
		c->headers = curl_slist_append(NULL,
		    arena_printf(c->job->arena, "X-Consul-Token: %.*s",
			(int)strcspn(token, "\r\n"), token));
	if (strncmp(config->consul_address, UNIX_PREFIX, strlen(UNIX_PREFIX)) == 0)
		curl_easy_setopt(c->curl, CURLOPT_UNIX_SOCKET_PATH,
		    config->consul_address + strlen(UNIX_PREFIX));
	/* Or a large transaction waits a second for a word that does not come. */
	c->headers = curl_slist_append(c->headers, "Expect:");
	curl_easy_setopt(c->curl, CURLOPT_HTTPHEADER, c->headers);
	curl_easy_setopt(c->curl, CURLOPT_TIMEOUT_MS, (long)ANSWER_MS);
	curl_easy_setopt(c->curl, CURLOPT_SSL_VERIFYPEER, verify ? 1L : 0L);
	curl_easy_setopt(c->curl, CURLOPT_SSL_VERIFYHOST, verify ? 2L : 0L);
	if (ca[0] != '\0')
		curl_easy_setopt(c->curl, CURLOPT_CAINFO, ca);
	if (config->consul_ssl_cert_file[0] != '\0') {
		curl_easy_setopt(c->curl, CURLOPT_SSLCERT,
		    config->consul_ssl_cert_file);
		curl_easy_setopt(c->curl, CURLOPT_SSLKEY,
		    config->consul_ssl_private_key_file);
	}
}

/* ConsulAddress is host:port, a URL, or unix://PATH. */
static const char *
base_url(const struct config *config, struct arena *a)
{
	const char *address = config->consul_address;

	if (strncmp(address, UNIX_PREFIX, strlen(UNIX_PREFIX)) == 0)
		return "http://localhost";
	if (strstr(address, "://") == NULL)
		return arena_printf(a, "%s://%s", config->consul_scheme, address);
	return arena_strndup(a, address,
	    strlen(address) - (address[strlen(address) - 1] == '/'));
}

static void
set_url(struct client *c, const char *path)
{
	const struct config *config = c->job->config;
	char *center = curl_easy_escape(c->curl, c->center, 0);

	curl_easy_setopt(c->curl, CURLOPT_URL, arena_printf(c->job->arena,
	    "%s/v1/%s%s%s", base_url(config, c->job->arena),
	    path, c->center[0] != '\0' ? "?dc=" : "", center));
	curl_free(center);
}

/* The first line of what it says went wrong. */
static enum err_code
refusal(long status, const struct buf *text, struct err *err)
{
	int n = (int)strcspn(buf_text(text), "\r\n");

	return err_set(err, ERR_DENIED, "HTTP status %ld: %.*s", status,
	    n < 200 ? n : 200, buf_text(text));
}

/* body: NULL: GET.  BUSY: the transaction was not carried out. */
static enum err_code
call(struct client *c, const char *path, const char *body, struct err *err)
{
	enum err_code code = ERR_NONE;
	struct buf text = { 0 };
	json_error_t wrong;
	long status = 0;
	CURLcode result;

	set_url(c, path);
	curl_easy_setopt(c->curl, CURLOPT_HTTPGET, 1L);
	if (body != NULL)
		curl_easy_setopt(c->curl, CURLOPT_POSTFIELDS, body);
	curl_easy_setopt(c->curl, CURLOPT_CUSTOMREQUEST,
	    body != NULL ? "PUT" : NULL);
	fetch_into(c->curl, &(struct fetched){ &text, ANSWER_MAX }, CONNECT_MS);
	result = curl_easy_perform(c->curl);
	curl_easy_getinfo(c->curl, CURLINFO_RESPONSE_CODE, &status);
	json_decref(c->answer);
	c->answer = NULL;
	if (result != CURLE_OK)
		code = err_set(err, ERR_UNREACHABLE, "%s",
		    curl_easy_strerror(result));
	else if (status == 409 && strcasestr(buf_text(&text),
	    "permission denied") != NULL)
		code = err_set(err, ERR_DENIED, "permission denied. Set "
		    "ConsulAclToken to a token that may write below "
		    "KVClusterMasterPrefix");
	else if (status == 409)
		code = err_set(err, ERR_BUSY,
		    "another client changed the keys concurrently");
	else if (status != 200)
		code = refusal(status, &text, err);
	else if ((c->answer = json_loadb(buf_text(&text), text.len, 0,
	    &wrong)) == NULL)
		code = err_set(err, ERR_MALFORMED,
		    "the response is not valid Consul JSON: %.100s", wrong.text);
	buf_fini(&text);
	return code;
}

/* ---- what it has ---- */

static void
keep_entry(struct client *c, json_t *result)
{
	json_t *kv = json_object_get(result, "KV");
	const char *key = json_string_value(json_object_get(kv, "Key"));
	const char *value = json_string_value(json_object_get(kv, "Value"));
	struct entry *e;

	if (key == NULL)
		return;
	e = arena_alloc(c->job->arena, sizeof *e);
	*e = (struct entry){
		.key = arena_strdup(c->job->arena, key),
		.value = arena_strdup(c->job->arena, value != NULL ? value : ""),
		.number = (uint64_t)json_integer_value(
		    json_object_get(kv, "Flags")),
		.index = (uint64_t)json_integer_value(
		    json_object_get(kv, "ModifyIndex")),
	};
	HASH_ADD_KEYPTR(hh, c->entries, e->key, strlen(e->key), e);
}

/* All of them, or one cluster's when nothing else is to be written. */
static enum err_code
read_entries(struct client *c, struct err *err)
{
	const char *prefix = c->job->config->kv_cluster_primary_prefix;
	enum err_code code;
	struct buf b = { 0 };
	struct json w;
	json_t *results, *one;
	size_t i;

	prefix += strspn(prefix, "/");
	json_init(&w, &b);
	json_arr(&w);
	json_obj(&w);
	json_key(&w, "KV");
	json_obj(&w);
	json_kstr(&w, "Verb", "get-tree");
	json_kstr(&w, "Key", arena_printf(c->job->arena, "%s%s", prefix,
	    c->job->n == 1 ? c->job->writer[0]->alias : ""));
	json_end(&w);
	json_end(&w);
	json_end(&w);
	HASH_CLEAR(hh, c->entries);
	code = call(c, "txn", buf_text(&b), err);
	buf_fini(&b);
	if (code != ERR_NONE)
		return code;
	results = json_object_get(c->answer, "Results");
	if (!json_is_array(results))
		return err_set(err, ERR_MALFORMED,
		    "the response is not valid Consul JSON");
	json_array_foreach(results, i, one)
		keep_entry(c, one);
	return ERR_NONE;
}

/* ---- what it lacks ---- */

static const char *
base64(const char *text, struct arena *a)
{
	size_t n = strlen(text);
	char *out = arena_alloc(a, (n + 2) / 3 * 4 + 1);

	EVP_EncodeBlock((unsigned char *)out, (const unsigned char *)text,
	    (int)n);
	return out;
}

static void
add_write(struct json *w, const struct writer_entry *want,
    const struct entry *have, uint64_t number)
{
	json_obj(w);
	json_key(w, "KV");
	json_obj(w);
	json_kstr(w, "Verb", "cas");
	json_kstr(w, "Key", want->key);
	json_kstr(w, "Value", want->value);
	json_kuint(w, "Flags", number);
	json_kuint(w, "Index", have != NULL ? have->index : 0);
	json_end(w);
	json_end(w);
}

static void
note_newer(struct kv_job *j, const char *alias)
{
	buf_printf(&j->newer, "%s%s", j->newer.len > 0 ? ", " : "", alias);
}

/* false: there is nothing to write. */
static bool
add_writer(struct client *c, const struct control_writer *writer,
    struct json *w)
{
	struct writer_entry want[WRITER_ENTRIES];
	struct entry *have[WRITER_ENTRIES];
	enum writer_state state;
	uint64_t number = 0;
	bool same = true;

	writer_entries(writer, c->job->config->kv_cluster_primary_prefix, want,
	    c->job->arena);
	for (int i = 0; i < WRITER_ENTRIES; i++) {
		HASH_FIND_STR(c->entries, want[i].key, have[i]);
		want[i].value = base64(want[i].value, c->job->arena);
		same &= have[i] != NULL &&
		    strcmp(have[i]->value, want[i].value) == 0;
		if (have[i] != NULL && have[i]->number > number)
			number = have[i]->number;
	}
	state = writer_compare(writer, same, number);
	if (state == WRITER_NEWER)
		note_newer(c->job, writer->alias);
	for (int i = 0; state == WRITER_LATE && i < WRITER_ENTRIES; i++)
		add_write(w, &want[i], have[i], writer->number);
	return state == WRITER_LATE;
}

/*
 * As many clusters as a transaction takes, each with all of its entries; from:
 * the first to look at, and then the next one.  count: how many were written.
 */
static enum err_code
write_some(struct client *c, size_t *from, size_t *count, struct err *err)
{
	size_t most = (size_t)c->job->config->consul_max_kvs_per_transaction /
	    WRITER_ENTRIES;
	enum err_code code = ERR_NONE;
	struct buf b = { 0 };
	struct json w;

	*count = 0;
	json_init(&w, &b);
	json_arr(&w);
	while (*from < c->job->n && *count < most)
		*count += add_writer(c, c->job->writer[(*from)++], &w);
	json_end(&w);
	if (*count > 0)
		code = call(c, "txn", buf_text(&b), err);
	if (code == ERR_NONE)
		c->job->written += (uint32_t)*count * WRITER_ENTRIES;
	buf_fini(&b);
	return code;
}

/*
 * BUSY: it is to be looked at again.  Neither a cluster that may not be written
 * nor another node that writes at the same time keeps the others from being
 * written.
 */
static enum err_code
look(struct client *c, struct err *err)
{
	enum err_code code = read_entries(c, err);
	size_t from = 0, count, all = 0;

	buf_reset(&c->job->newer);
	while (code == ERR_NONE && from < c->job->n) {
		struct err one = ERR_INIT;

		code = write_some(c, &from, &count, &one);
		all += count;
		if (code != ERR_NONE && err->code != ERR_DENIED)
			*err = one;
		if (code == ERR_BUSY || code == ERR_DENIED)
			code = ERR_NONE;
	}
	if (err->code == ERR_NONE && all > 0)
		return err_set(err, ERR_BUSY, "the write succeeded, but reading "
		    "it back returned a different value");
	return err->code;
}

/* ---- data centers ---- */

static enum err_code
open_client(struct client *c, struct kv_job *j, struct err *err)
{
	*c = (struct client){ .job = j, .curl = curl_easy_init(), .center = "" };
	if (c->curl == NULL)
		return err_set(err, ERR_UNREACHABLE, "cannot initialize libcurl");
	set_options(c);
	return ERR_NONE;
}

static void
close_client(struct client *c)
{
	HASH_CLEAR(hh, c->entries);
	json_decref(c->answer);
	curl_easy_cleanup(c->curl);
	curl_slist_free_all(c->headers);
}

static enum err_code
write_center(struct client *c, struct err *err)
{
	enum err_code code = ERR_BUSY;

	for (int i = 0; code == ERR_BUSY && i < LOOKS_MAX; i++) {
		err_clear(err);
		code = look(c, err);
	}
	return code;
}

enum err_code
kv_consul(struct kv_job *j, struct err *err)
{
	enum err_code code;
	struct client c;

	code = open_client(&c, j, err);
	if (code == ERR_NONE)
		code = write_center(&c, err);
	close_client(&c);
	return code;
}

/* Each of them, whatever the others do; the first error counts. */
static enum err_code
write_centers(struct client *c, const json_t *names, struct err *err)
{
	size_t n = json_array_size(names);

	for (size_t i = 0; i < n && i < CENTERS_MAX; i++) {
		struct err one = ERR_INIT;

		c->center = json_string_value(json_array_get(names, i));
		if (c->center != NULL && write_center(c, &one) != ERR_NONE &&
		    err->code == ERR_NONE)
			err_set(err, one.code, "%.60s: %s", c->center, one.text);
	}
	return err->code;
}

enum err_code
kv_consul_far(struct kv_job *j, struct err *err)
{
	json_t *names = NULL;
	enum err_code code;
	struct client c;

	code = open_client(&c, j, err);
	if (code == ERR_NONE)
		code = call(&c, "catalog/datacenters", NULL, err);
	if (code == ERR_NONE && !json_is_array(c.answer))
		code = err_set(err, ERR_MALFORMED,
		    "the response is not valid Consul JSON");
	if (code == ERR_NONE) {
		names = json_incref(c.answer);
		code = write_centers(&c, names, err);
	}
	json_decref(names);
	close_client(&c);
	return code;
}
