/* SPDX-License-Identifier: Apache-2.0 */
/* A link over a socket; see stream.h. */
#include "config.h"

#include "actors/consensus/stream.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <openssl/err.h>
#include <openssl/ssl.h>

#include "actors/certificates.h"
#include "actors/consensus/consensus.h"
#include "actors/peer_name.h"
#include "config/conf.h"

enum { READ_SIZE = 64 << 10, READS_MAX = 64 };

/* Unanswered for so long: the other end is gone. */
enum { DEAD_MS = 2500, QUIET_S = 5 };

/* ---- TLS ---- */

static SSL_CTX *
tls_fail(SSL_CTX *tls, struct err *err, const char *file)
{
	const char *why = ERR_reason_error_string(ERR_peek_last_error());

	err_set(err, ERR_IO, "Raft TLS: %.200s: %s", file,
	    why != NULL ? why : "cannot be used");
	ERR_clear_error();
	SSL_CTX_free(tls);
	return NULL;
}

SSL_CTX *
stream_tls(const struct config *config, struct err *err)
{
	const char *cert = config->ssl_cert_file;
	const char *key = config->ssl_private_key_file;
	const char *ca = config->ssl_ca_file;
	SSL_CTX *tls;

	if (cert[0] == '\0' || key[0] == '\0' || ca[0] == '\0')
		return NULL;
	tls = SSL_CTX_new(TLS_method());
	if (tls == NULL)
		return tls_fail(tls, err, "OpenSSL");
	SSL_CTX_set_min_proto_version(tls, TLS1_2_VERSION);
	SSL_CTX_set_mode(tls, SSL_MODE_ENABLE_PARTIAL_WRITE
	    | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
	/* Connections are long and few: there is nothing to resume. */
	SSL_CTX_set_session_cache_mode(tls, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_options(tls, SSL_OP_NO_TICKET);
	SSL_CTX_set_verify(tls, SSL_VERIFY_PEER
	    | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
	if (SSL_CTX_use_certificate_chain_file(tls, cert) != 1)
		return tls_fail(tls, err, cert);
	if (SSL_CTX_use_PrivateKey_file(tls, key, SSL_FILETYPE_PEM) != 1)
		return tls_fail(tls, err, key);
	if (SSL_CTX_load_verify_locations(tls, ca, NULL) != 1)
		return tls_fail(tls, err, ca);
	return tls;
}

/* ---- reading and writing ---- */

/* Whether the TLS error is only the end of the TCP connection. */
static bool
is_end_of_connection(unsigned long code)
{
#ifdef SSL_R_UNEXPECTED_EOF_WHILE_READING /* OpenSSL 3 */
	if (ERR_GET_REASON(code) == SSL_R_UNEXPECTED_EOF_WHILE_READING)
		return true;
#endif
	return code == 0;
}

/* Bytes; 0: not now; -1: it is over. */
static ssize_t
tls_result(SSL *ssl, int n, struct err *err)
{
	unsigned long code;
	const char *why;

	if (n > 0)
		return n;
	switch (SSL_get_error(ssl, n)) {
	case SSL_ERROR_WANT_READ:
	case SSL_ERROR_WANT_WRITE: return 0;
	case SSL_ERROR_ZERO_RETURN:
		err_set(err, ERR_CLOSED, "connection closed by the peer");
		return -1;
	default: break;
	}
	code = ERR_peek_last_error();
	/* A node that stops, or a host that reboots, rejects nothing. */
	if (is_end_of_connection(code)) {
		err_set(err, ERR_CLOSED, "connection closed by the peer");
		ERR_clear_error();
		return -1;
	}
	why = ERR_reason_error_string(code);
	if (SSL_get_verify_result(ssl) == X509_V_ERR_HOSTNAME_MISMATCH)
		why = "its certificate is for another host name. Renew that "
		    "certificate, or set SSLSkipVerify";
	err_set(err, ERR_DENIED, "TLS: %s", why != NULL ? why : "unknown error");
	ERR_clear_error();
	return -1;
}

static ssize_t
plain_result(ssize_t n, struct err *err)
{
	if (n > 0)
		return n;
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return 0;
	err_set(err, ERR_CLOSED, "%s", n == 0 ? "connection closed by the peer" :
	    strerror(errno));
	return -1;
}

static ssize_t
do_read(struct stream *s, void *p, size_t n, struct err *err)
{
	ERR_clear_error(); /* of other connections on this thread */
	return s->ssl != NULL ? tls_result(s->ssl, SSL_read(s->ssl, p, (int)n),
	    err) : plain_result(recv(s->fd, p, n, 0), err);
}

static ssize_t
do_write(struct stream *s, struct bin out, struct err *err)
{
	size_t n = out.len < INT32_MAX ? out.len : INT32_MAX;

	ERR_clear_error();
	return s->ssl != NULL ? tls_result(s->ssl,
	    SSL_write(s->ssl, out.data, (int)n), err) :
	    plain_result(send(s->fd, out.data, n, MSG_NOSIGNAL), err);
}

static bool
flush(struct stream *s, struct err *err)
{
	struct bin out = link_output(&s->link);

	while (out.len > 0) {
		ssize_t n = do_write(s, out, err);

		if (n <= 0)
			return n == 0;
		link_sent(&s->link, (size_t)n);
		out = link_output(&s->link);
	}
	return true;
}

static void
watch(const struct stream *s, struct ctx *ctx)
{
	act_io(ctx, s->fd, EPOLLIN | EPOLLOUT | EPOLLET);
}

bool
stream_work(struct stream *s, struct ctx *ctx,
    void (*fn)(void *arg, struct ctx *ctx, struct bin frame), void *arg,
    struct err *err)
{
	for (int i = 0; i < READS_MAX; i++) {
		struct bin frame;
		ssize_t n;

		if (!flush(s, err))
			return false;
		n = do_read(s, link_room(&s->link, READ_SIZE), READ_SIZE, err);
		if (n <= 0)
			return n == 0;
		link_got(&s->link, (size_t)n);
		while (link_next(&s->link, &frame, err))
			fn(arg, ctx, frame);
		if (err->code != ERR_NONE) {
			flush(s, NULL); /* the reason for a rejection */
			return false;
		}
	}
	watch(s, ctx); /* there may be more; others have their turn first */
	return true;
}

void
stream_reject(struct stream *s, enum link_reason reason, struct err *err)
{
	/* Closing a socket with unread data would discard the answer. */
	do_read(s, link_room(&s->link, READ_SIZE), READ_SIZE, NULL);
	link_reject(&s->link, reason, err);
	flush(s, NULL);
}

bool
stream_send(struct stream *s, struct bin frame)
{
	struct err err = ERR_INIT;

	if (link_output(&s->link).len > STREAM_QUEUE_MAX)
		return false;
	link_send(&s->link, frame);
	flush(s, &err); /* the watch tells when it is over */
	return true;
}

/* ---- life ---- */

static void
set_options(int fd)
{
	int on = 1, dead_ms = DEAD_MS, quiet = QUIET_S, one = 1;

	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
	setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &dead_ms,
	    sizeof dead_ms);
	setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &quiet, sizeof quiet);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &one, sizeof one);
}

static void
make_nonce(struct ctx *ctx, uint8_t nonce[LINK_NONCE])
{
	for (size_t i = 0; i < LINK_NONCE; i += sizeof(uint64_t)) {
		uint64_t r = act_random(ctx);

		memcpy(nonce + i, &r, sizeof r);
	}
}

bool
stream_secure(struct stream *s, struct ctx *ctx)
{
	const struct config_shared *c = config_ref(ctx);

	if (c->certificates == NULL || c->certificates->raft == NULL) {
		shared_unref(c);
		return false;
	}
	s->ssl = SSL_new(c->certificates->raft);
	shared_unref(c);
	assert(s->ssl != NULL);
	SSL_set_fd(s->ssl, s->fd);
	if (s->link.caller)
		SSL_set_connect_state(s->ssl);
	else
		SSL_set_accept_state(s->ssl);
	return true;
}

bool
stream_expect_host(struct stream *s, struct ctx *ctx, char *host)
{
	const struct config_shared *c = config_ref(ctx);
	bool wanted = s->ssl != NULL && !c->config->ssl_skip_verify;
	bool possible = wanted && c->certificates->fits[USE_FOR_HOST];

	shared_unref(c);
	if (possible) {
		SSL_set_tlsext_host_name(s->ssl, host);
		SSL_set_verify(s->ssl, SSL_VERIFY_PEER, peer_name_verify);
	}
	return possible == wanted;
}

void
stream_open(struct stream *s, struct ctx *ctx, int fd, bool caller,
    bool tls)
{
	const struct config_shared *c = config_ref(ctx);
	uint8_t nonce[LINK_NONCE];
	struct link_hello self;

	s->fd = fd;
	set_options(fd);
	consensus_hello(ctx, &self);
	make_nonce(ctx, nonce);
	link_init(&s->link, caller, c->config->raft_secret, &self, nonce);
	shared_unref(c);
	if (tls)
		stream_secure(s, ctx);
	watch(s, ctx);
}

void
stream_close(struct stream *s, struct ctx *ctx)
{
	if (s->fd < 0)
		return;
	act_io(ctx, s->fd, 0);
	SSL_free(s->ssl);
	close(s->fd);
	link_fini(&s->link);
	*s = (struct stream){ .fd = -1 };
}
