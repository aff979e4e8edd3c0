/* SPDX-License-Identifier: Apache-2.0 */
/* Keys and certificates for orchestrator setup; see setup_tls.h. */
#include "config.h"

#include "cli/setup_tls.h"

#include <arpa/inet.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <time.h>

#include "base/mem.h"

enum {
	DAY_S = 86400,
	CA_DAYS = 7300,
	NODE_DAYS = 820, /* macOS refuses a server certificate above 825 */
	RENEWAL_DAYS = 90,
	SERIAL_BITS = 127,
};

struct extension {
	int nid; /* 0 ends a list */
	const char *value;
};

/* ---- PEM text; the arena owns each object that these functions return ---- */

static void
free_key(void *key)
{
	EVP_PKEY_free(key);
}

static void
free_chain(void *chain)
{
	sk_X509_pop_free(chain, X509_free);
}

static enum err_code
openssl_failed(const char *path, struct err *err)
{
	const char *reason = ERR_reason_error_string(ERR_peek_last_error());

	return err_set(err, ERR_IO, "OpenSSL cannot create %s: %s", path,
	    reason != NULL ? reason : "unknown error");
}

/* All certificates of the file, in its order. NULL: there is none. */
static STACK_OF(X509) *
    parse_chain(struct pem_file file, struct arena *a, struct err *err)
{
	STACK_OF(X509) *chain = sk_X509_new_null();
	BIO *in = BIO_new_mem_buf(file.text, -1);
	X509 *next;

	arena_defer(a, free_chain, chain);
	while ((next = PEM_read_bio_X509_AUX(in, NULL, NULL, NULL)) != NULL)
		sk_X509_push(chain, next);
	BIO_free(in);
	if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
		err_set(err, ERR_MALFORMED,
		    "%s has an incomplete or damaged PEM block. Replace the file",
		    file.path);
		return NULL;
	}
	if (sk_X509_num(chain) > 0)
		return chain;
	err_set(err, ERR_MALFORMED,
	    "%s has no PEM certificate. Replace the file", file.path);
	return NULL;
}

static EVP_PKEY *
parse_key(struct pem_file file, struct arena *a, struct err *err)
{
	BIO *in = BIO_new_mem_buf(file.text, -1);
	char no_password[] = "";
	EVP_PKEY *key = PEM_read_bio_PrivateKey(in, NULL, NULL, no_password);

	BIO_free(in);
	arena_defer(a, free_key, key);
	if (key == NULL)
		err_set(err, ERR_MALFORMED,
		    "%s is encrypted, or is not a PEM private key. Give an unencrypted key",
		    file.path);
	return key;
}

/* Returns the chain, after checking that the key belongs to its first entry. */
static STACK_OF(X509) * parse_pair(const struct key_pair *pair, EVP_PKEY **key,
			    struct arena *a, struct err *err)
{
	STACK_OF(X509) *chain = parse_chain(pair->certificate, a, err);

	*key = chain != NULL ? parse_key(pair->key, a, err) : NULL;
	if (*key == NULL)
		return NULL;
	if (X509_check_private_key(sk_X509_value(chain, 0), *key) == 1)
		return chain;
	err_set(err, ERR_INVALID,
	    "%s is not the key of the first certificate in %s. Replace one of these files",
	    pair->key.path, pair->certificate.path);
	return NULL;
}

static const char *
text_of(BIO *memory, struct arena *a)
{
	char *data = NULL;
	long len = BIO_get_mem_data(memory, &data);

	return arena_strndup(a, data, (size_t)len);
}

/* ---- new keys and certificates ---- */

static EVP_PKEY *
parse_or_create_key(struct pem_file *file, struct arena *a, struct err *err)
{
	EVP_PKEY_CTX *generator;
	EVP_PKEY *key = NULL;
	BIO *out;

	if (file->text != NULL)
		return parse_key(*file, a, err);
	generator = EVP_PKEY_CTX_new_id(EVP_PKEY_EC, NULL);
	out = BIO_new(BIO_s_mem());
	if (generator != NULL && EVP_PKEY_keygen_init(generator) == 1 &&
	    EVP_PKEY_CTX_set_ec_paramgen_curve_nid(
		generator, NID_X9_62_prime256v1) == 1 &&
	    EVP_PKEY_keygen(generator, &key) == 1 &&
	    PEM_write_bio_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL) == 1)
		file->text = text_of(out, a);
	else
		openssl_failed(file->path, err);
	arena_defer(a, free_key, key);
	BIO_free(out);
	EVP_PKEY_CTX_free(generator);
	return file->text != NULL ? key : NULL;
}

struct certificate_request {
	const char *common_name;
	int days;
	const struct extension *extension;
	EVP_PKEY *key, *issuer_key;
	X509 *issuer; /* NULL: self-signed */
};

static bool
add_extensions(X509 *certificate, X509 *issuer, const struct extension *list)
{
	X509V3_CTX context = { 0 };
	bool added = true;

	X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
	for (; added && list->nid != 0; list++) {
		X509_EXTENSION *extension =
		    X509V3_EXT_conf_nid(NULL, &context, list->nid, list->value);

		added = extension != NULL &&
			X509_add_ext(certificate, extension, -1) == 1;
		X509_EXTENSION_free(extension);
	}
	return added;
}

/* The validity begins a day ago, because the clock of a node can be behind. */
static enum err_code
sign(struct pem_file *file, const struct certificate_request *r,
    struct arena *a, struct err *err)
{
	X509 *x = X509_new();
	X509 *issuer = r->issuer != NULL ? r->issuer : x;
	BIGNUM *serial = BN_new();
	BIO *out = BIO_new(BIO_s_mem());

	if (x != NULL && serial != NULL && X509_set_version(x, 2) == 1 &&
	    BN_rand(serial, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) ==
		1 &&
	    BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(x)) != NULL &&
	    X509_time_adj_ex(X509_getm_notBefore(x), -1, 0, NULL) != NULL &&
	    X509_time_adj_ex(X509_getm_notAfter(x), r->days, 0, NULL) != NULL &&
	    X509_NAME_add_entry_by_txt(X509_get_subject_name(x), "CN",
		MBSTRING_ASC, (const unsigned char *)r->common_name, -1, -1,
		0) == 1 &&
	    X509_set_issuer_name(x, X509_get_subject_name(issuer)) == 1 &&
	    X509_set_pubkey(x, r->key) == 1 &&
	    add_extensions(x, issuer, r->extension) &&
	    X509_sign(x, r->issuer_key, EVP_sha256()) > 0 &&
	    PEM_write_bio_X509(out, x) == 1)
		file->text = text_of(out, a);
	else
		openssl_failed(file->path, err);
	BIO_free(out);
	BN_free(serial);
	X509_free(x);
	return err->code;
}

enum err_code
setup_tls_create_ca(struct key_pair *ca, struct arena *a, struct err *err)
{
	static const struct extension extension[] = {
		{ NID_basic_constraints, "critical,CA:TRUE,pathlen:0" },
		{ NID_key_usage, "critical,keyCertSign,cRLSign" },
		{ NID_subject_key_identifier, "hash" },
		{ 0, NULL },
	};
	struct certificate_request r = { .common_name = "orchestrator CA",
		.days = CA_DAYS,
		.extension = extension };

	r.key = r.issuer_key = parse_or_create_key(&ca->key, a, err);
	if (r.key == NULL || ca->certificate.text != NULL)
		return err->code;
	return sign(&ca->certificate, &r, a, err);
}

static bool
is_ip_address(const char *host)
{
	struct in6_addr address;

	return inet_pton(AF_INET, host, &address) == 1 ||
	       inet_pton(AF_INET6, host, &address) == 1;
}

enum err_code
setup_tls_issue(struct key_pair *node, const char *host,
    const struct key_pair *ca, struct arena *a, struct err *err)
{
	/* h2o 2.2, which forwards requests, compares only the DNS names. */
	const char *names = is_ip_address(host)
				? arena_printf(a, "IP:%s,DNS:%s", host, host)
				: arena_printf(a, "DNS:%s", host);
	const struct extension extension[] = {
		{ NID_basic_constraints, "critical,CA:FALSE" },
		{ NID_key_usage, "critical,digitalSignature" },
		{ NID_ext_key_usage, "serverAuth,clientAuth" },
		{ NID_subject_alt_name, names },
		{ NID_subject_key_identifier, "hash" },
		{ NID_authority_key_identifier, "keyid" },
		{ 0, NULL },
	};
	struct certificate_request r = { .common_name = "orchestrator node",
		.days = NODE_DAYS,
		.extension = extension };
	STACK_OF(X509) *issuer = parse_pair(ca, &r.issuer_key, a, err);

	if (issuer == NULL)
		return err->code;
	r.issuer = sk_X509_value(issuer, 0);
	r.key = parse_or_create_key(&node->key, a, err);
	return r.key != NULL ? sign(&node->certificate, &r, a, err) : err->code;
}

/* ---- checks ---- */

bool
setup_tls_needs_renewal(
    const struct key_pair *node, const struct key_pair *ca, struct arena *a)
{
	STACK_OF(X509) *chain = parse_chain(node->certificate, a, NULL);
	EVP_PKEY *issuer_key = parse_key(ca->key, a, NULL);
	time_t limit = time(NULL) + ((time_t)RENEWAL_DAYS * DAY_S);
	X509 *leaf = chain != NULL ? sk_X509_value(chain, 0) : NULL;

	return leaf != NULL && issuer_key != NULL &&
	       X509_verify(leaf, issuer_key) == 1 &&
	       X509_cmp_time(X509_get0_notAfter(leaf), &limit) < 0;
}

/* Returns X509_V_OK, or the reason for which a peer would refuse the chain. */
static int
verify(STACK_OF(X509) * chain, STACK_OF(X509) * trusted, int purpose)
{
	X509_STORE_CTX *check = X509_STORE_CTX_new();
	X509_STORE *store = X509_STORE_new();
	int result = X509_V_ERR_UNSPECIFIED;

	for (int i = 0; store != NULL && i < sk_X509_num(trusted); i++)
		X509_STORE_add_cert(store, sk_X509_value(trusted, i));
	if (check != NULL && store != NULL &&
	    X509_STORE_CTX_init(check, store, sk_X509_value(chain, 0), chain) ==
		1 &&
	    X509_STORE_CTX_set_purpose(check, purpose) == 1) {
		if (X509_verify_cert(check) == 1)
			result = X509_V_OK;
		else if (X509_STORE_CTX_get_error(check) != X509_V_OK)
			result = X509_STORE_CTX_get_error(check);
	}
	X509_STORE_CTX_free(check);
	X509_STORE_free(store);
	return result;
}

enum err_code
setup_tls_check(const struct key_pair *node, const char *host,
    struct pem_file ca, struct arena *a, struct err *err)
{
	static const int purpose[] = { X509_PURPOSE_SSL_SERVER,
		X509_PURPOSE_SSL_CLIENT };
	const char *path = node->certificate.path;
	STACK_OF(X509) *trusted = parse_chain(ca, a, err);
	EVP_PKEY *key;
	STACK_OF(X509) *chain =
	    trusted != NULL ? parse_pair(node, &key, a, err) : NULL;
	X509 *leaf;

	if (chain == NULL)
		return err->code;
	leaf = sk_X509_value(chain, 0);
	if ((is_ip_address(host)
		    ? X509_check_ip_asc(leaf, host, 0)
		    : X509_check_host(leaf, host, 0, 0, NULL)) != 1)
		return err_set(err, ERR_INVALID,
		    "%s is not a certificate for %s. "
		    "Issue one with that name in subjectAltName, or correct -nodes",
		    path, host);
	for (size_t i = 0; i < MEM_COUNT(purpose); i++) {
		int result = verify(chain, trusted, purpose[i]);

		if (result != X509_V_OK)
			return err_set(err, ERR_INVALID,
			    "%s fails the verification with %s: %s. "
			    "A node needs a current certificate with the usages "
			    "serverAuth and clientAuth, followed by any intermediate CAs",
			    path, ca.path,
			    X509_verify_cert_error_string(result));
	}
	return ERR_NONE;
}
