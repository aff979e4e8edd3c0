/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the TLS files; see certificates.h. */
#include "config.h"

#include "cli/certificates.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <time.h>

#include "actors/consensus/stream.h"
#include "actors/peer_name.h"
#include "base/digest.h"
#include "base/mem.h"
#include "http/http.h"
#include "http/tls.h"
#include "mysql/tls_copies.h"
#include "topology/host.h"
#include "topology/key.h"

struct file {
	const char *key, *path; /* the path is "" if the file is not in use */
};

struct file_set {
	struct file certificate, private_key, ca;
};

static struct file_set
node_files(const struct config *c)
{
	bool used = c->use_ssl || c->raft_enabled;
	bool verifies =
	    c->use_mutual_tls || c->raft_enabled || c->rules.on_server;

	return (struct file_set){
		{ "SSLCertFile", used ? c->ssl_cert_file : "" },
		{ "SSLPrivateKeyFile", used ? c->ssl_private_key_file : "" },
		{ "SSLCAFile", verifies ? c->ssl_ca_file : "" },
	};
}

static struct file_set
topology_files(const struct config *c)
{
	bool verifies = !c->mysql_topology_ssl_skip_verify;
	bool mutual = verifies && c->mysql_topology_use_mutual_tls;

	return (struct file_set){
		{ "MySQLTopologySSLCertFile",
		    mutual ? c->mysql_topology_ssl_cert_file : "" },
		{ "MySQLTopologySSLPrivateKeyFile",
		    mutual ? c->mysql_topology_ssl_private_key_file : "" },
		{ "MySQLTopologySSLCAFile",
		    verifies ? c->mysql_topology_ssl_ca_file : "" },
	};
}

/* Adds the contents to the digest. NULL: the file cannot be opened. */
static BIO *
open_file(struct file f, uint64_t *digest)
{
	BIO *in = f.path[0] != '\0' ? BIO_new_file(f.path, "re") : NULL;
	char block[4096];
	int n;

	if (in == NULL)
		return NULL;
	while ((n = BIO_read(in, block, sizeof block)) > 0)
		*digest = digest_bytes(*digest, block, (size_t)n);
	(void)BIO_reset(in);
	return in;
}

static void
refuse(struct file f, const char *reason, struct err *err)
{
	if (f.path[0] != '\0' && err->code == ERR_NONE)
		err_set(err, ERR_INVALID,
		    "%s %.200s %s. Correct the file, and reload again", f.key,
		    f.path, reason);
}

static void
check_validity(struct tls_files *out, struct file f, const X509 *certificate,
    struct err *err)
{
	struct tm tm;
	wall_t end;

	if (certificate == NULL ||
	    ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &tm) != 1) {
		refuse(f, "is unreadable or has no PEM certificate", err);
		return;
	}
	end.us = DUR_S(timegm(&tm)).us;
	if (out->expires.us == 0 || end.us < out->expires.us) {
		out->expires = end;
		out->expiring = f.key;
	}
	if (X509_cmp_current_time(X509_get0_notAfter(certificate)) < 0)
		refuse(f, "has expired", err);
}

static bool
outlasts(const X509 *a, const X509 *b)
{
	return ASN1_TIME_compare(X509_get0_notAfter(a), X509_get0_notAfter(b)) >
	       0;
}

/* The issuer of the certificate that lasts longest, or NULL. NULL matches any
 * CA. */
static X509 *
find_issuer(STACK_OF(X509) * bundle, X509 *certificate)
{
	X509 *found = NULL;

	for (int i = 0; i < sk_X509_num(bundle); i++) {
		X509 *ca = sk_X509_value(bundle, i);

		if ((certificate == NULL ||
			X509_check_issued(ca, certificate) == X509_V_OK) &&
		    (found == NULL || outlasts(ca, found)))
			found = ca;
	}
	return found;
}

/*
 * Reports the expiry of the CAs above "own", which is the end of this node's
 * chain, or NULL. If the bundle has none of them, any CA that is still valid
 * may be in use. The bundle is refused only if all its CAs have expired.
 */
static void
inspect_ca(struct tls_files *out, struct file f, X509 *own, struct err *err)
{
	BIO *in = open_file(f, &out->digest);
	STACK_OF(X509) *bundle = sk_X509_new_null();
	struct err ignored = ERR_INIT;
	X509 *ca, *issuer;

	while (in != NULL &&
	       (ca = PEM_read_bio_X509_AUX(in, NULL, NULL, NULL)) != NULL)
		sk_X509_push(bundle, ca);
	check_validity(out, f, find_issuer(bundle, NULL), err);
	issuer = own != NULL ? find_issuer(bundle, own) : NULL;
	for (int i = 0; issuer == NULL && i < sk_X509_num(bundle); i++) {
		ca = sk_X509_value(bundle, i);
		if (X509_cmp_current_time(X509_get0_notAfter(ca)) > 0)
			check_validity(out, f, ca, &ignored);
	}
	/* The count ends the loop, because a root CA is its own issuer. */
	for (int i = 0; issuer != NULL && i < sk_X509_num(bundle); i++) {
		check_validity(out, f, issuer, &ignored);
		issuer = find_issuer(bundle, issuer);
	}
	sk_X509_pop_free(bundle, X509_free);
	BIO_free(in);
}

/*
 * An expired one is reported but not refused: a peer may know another path.
 * Returns the last one, which the caller frees, or NULL.
 */
static X509 *
inspect_intermediates(struct tls_files *out, struct file f, BIO *chain)
{
	struct err ignored = ERR_INIT;
	X509 *last = NULL, *next;

	while (chain != NULL &&
	       (next = PEM_read_bio_X509(chain, NULL, NULL, NULL)) != NULL) {
		check_validity(out, f, next, &ignored);
		X509_free(last);
		last = next;
	}
	return last;
}

static struct tls_files
inspect(const struct file_set *set, struct err *err)
{
	struct tls_files out = { .digest = DIGEST_START };
	BIO *chain = open_file(set->certificate, &out.digest);
	BIO *secret = open_file(set->private_key, &out.digest);
	char no_password[] = "";
	X509 *leaf = chain != NULL
			 ? PEM_read_bio_X509_AUX(chain, NULL, NULL, NULL)
			 : NULL;
	EVP_PKEY *key = secret != NULL ? PEM_read_bio_PrivateKey(
					     secret, NULL, NULL, no_password)
				       : NULL;
	X509 *last;

	check_validity(&out, set->certificate, leaf, err);
	if (leaf != NULL &&
	    X509_cmp_current_time(X509_get0_notBefore(leaf)) > 0)
		refuse(set->certificate, "is not valid yet", err);
	if (key == NULL)
		refuse(set->private_key,
		    "is unreadable, encrypted or not a PEM key", err);
	else if (leaf != NULL && X509_check_private_key(leaf, key) != 1)
		refuse(set->private_key, "does not match the certificate", err);
	last = inspect_intermediates(&out, set->certificate, chain);
	inspect_ca(&out, set->ca, last != NULL ? last : leaf, err);
	X509_free(last);
	EVP_PKEY_free(key);
	X509_free(leaf);
	BIO_free(secret);
	BIO_free(chain);
	ERR_clear_error();
	return out;
}

static void
free_certificates(struct shared *shared)
{
	struct certificates *s = (struct certificates *)shared;

	SSL_CTX_free(s->raft);
	SSL_CTX_free(s->api);
	SSL_CTX_free(s->forwarding);
	mem_free(s);
}

static SSL_CTX *
context_ref(SSL_CTX *context)
{
	if (context != NULL)
		SSL_CTX_up_ref(context);
	return context;
}

static void
make_contexts(struct certificates *s, const struct config *c,
    const struct certificates *old, struct err *err)
{
	if (old != NULL && old->files[TLS_FILES_NODE].digest ==
			       s->files[TLS_FILES_NODE].digest) {
		s->raft = context_ref(old->raft);
		s->api = context_ref(old->api);
		s->forwarding = context_ref(old->forwarding);
		return;
	}
	if (c->raft_enabled)
		s->raft = stream_tls(c, err);
	if (old != NULL && err->code == ERR_NONE && c->use_ssl)
		s->api = http_renew_tls(c, err);
	if (old != NULL && err->code == ERR_NONE &&
	    (c->raft_enabled || c->rules.on_server))
		s->forwarding = tls_member_new(c, err);
}

static bool
is_trusted_for(SSL_CTX *tls, int purpose)
{
	X509_STORE_CTX *check = X509_STORE_CTX_new();
	STACK_OF(X509) *chain = NULL;
	bool trusted;

	SSL_CTX_get0_chain_certs(tls, &chain);
	trusted = check != NULL &&
		  X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(tls),
		      SSL_CTX_get0_certificate(tls), chain) == 1 &&
		  X509_STORE_CTX_set_purpose(check, purpose) == 1 &&
		  X509_verify_cert(check) == 1;
	X509_STORE_CTX_free(check);
	return trusted;
}

static bool
names_host(X509 *certificate, const char *address)
{
	char host[HOST_MAX + 1];
	struct arena a;
	struct key key;
	bool named;

	arena_init(&a);
	named = key_parse(&key, address, 1, &a, NULL) == ERR_NONE &&
		certificate_names_host(
		    certificate, host_without_brackets(key.host, host));
	arena_fini(&a);
	return named;
}

/*
 * Open connections would hide a useless certificate until the next restart, so
 * the new certificate of a raft node must be good for all that the old one was.
 */
static void
check_uses(struct certificates *s, const struct config *c,
    const struct certificates *old, struct err *err)
{
	static const char *const reason[CERTIFICATE_USES] = {
		[USE_AS_SERVER] =
		    "is not signed by a CA in SSLCAFile, or lacks the usage serverAuth",
		[USE_AS_CLIENT] =
		    "lacks the usage clientAuth, which connections to other nodes need",
		[USE_FOR_HOST] =
		    "no longer has the host name of this node (RaftAdvertise)",
	};

	s->fits[USE_AS_SERVER] =
	    is_trusted_for(s->raft, X509_PURPOSE_SSL_SERVER);
	s->fits[USE_AS_CLIENT] =
	    (c->raft_use_tls || c->use_mutual_tls) &&
	    is_trusted_for(s->raft, X509_PURPOSE_SSL_CLIENT);
	s->fits[USE_FOR_HOST] =
	    (c->use_ssl || c->raft_use_tls) &&
	    names_host(SSL_CTX_get0_certificate(s->raft), c->raft_advertise);
	ERR_clear_error();
	if (old == NULL || old->raft == s->raft)
		return;
	for (int use = 0; use < CERTIFICATE_USES; use++)
		if (old->fits[use] && !s->fits[use])
			refuse(node_files(c).certificate, reason[use], err);
}

const struct certificates *
certificates_load(
    const struct config *c, const struct certificates *old, struct err *err)
{
	const struct file_set sets[TLS_FILE_SETS] = { node_files(c),
		topology_files(c) };
	struct certificates *s = mem_zalloc(sizeof *s);
	const struct file_set *topology = &sets[TLS_FILES_TOPOLOGY];
	bool topology_refused = false;

	shared_init(&s->shared, free_certificates);
	for (size_t i = 0; i < TLS_FILE_SETS; i++) {
		struct err fault = ERR_INIT;

		s->files[i] = inspect(&sets[i], &fault);
		if (fault.code != ERR_NONE && old != NULL &&
		    old->files[i].digest != s->files[i].digest) {
			*err = fault;
			topology_refused |= i == TLS_FILES_TOPOLOGY;
		}
	}
	if (err->code == ERR_NONE)
		make_contexts(s, c, old, err);
	if (err->code == ERR_NONE && s->raft != NULL)
		check_uses(s, c, old, err);
	if (err->code != ERR_NONE) {
		if (topology_refused)
			tls_copies_activate();
		shared_unref(s);
		return NULL;
	}
	tls_copies_accept((const char *[]){ topology->certificate.path,
	    topology->private_key.path, topology->ca.path });
	return s;
}
