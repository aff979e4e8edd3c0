/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A link over a socket, with TLS when that is wanted.  The socket does not block
 * and is watched with EPOLLET: whenever something happens, stream_work() does
 * all that can be done.
 */
#ifndef ORC_ACTORS_CONSENSUS_STREAM_H
#define ORC_ACTORS_CONSENSUS_STREAM_H

#include "actors/consensus/link.h"
#include "runtime/actor.h"

typedef struct ssl_st SSL;
typedef struct ssl_ctx_st SSL_CTX;
struct config;

enum { STREAM_QUEUE_MAX = 32 << 20 }; /* bytes to be sent; more is dropped */

struct stream {
	int fd; /* -1: none */
	SSL *ssl;
	struct link link;
};

/*
 * Between members, from RaftUseTLS and the SSL* settings: both ends show
 * certificates that SSLCAFile's authorities signed.  NULL without err: no
 * certificate is configured.
 */
SSL_CTX *stream_tls(const struct config *config, struct err *err);

/* Takes the descriptor over. */
void stream_open(struct stream *s, struct ctx *ctx, int fd, bool caller,
    bool tls);
/*
 * Requires the peer's certificate to have that name, unless SSLSkipVerify. Call it
 * before stream_work(). False: this node's own certificate lacks its name, as was
 * allowed before 4.4.0, so its peers are not expected to have theirs.
 */
bool stream_expect_host(struct stream *s, struct ctx *ctx, char *host);
/* From now on, before the first byte, with TLS. false: no certificate. */
bool stream_secure(struct stream *s, struct ctx *ctx);
void stream_close(struct stream *s, struct ctx *ctx);

/*
 * Send and read what can be, and hand each frame to fn.  false: the connection
 * is over; err tells why.
 */
bool stream_work(struct stream *s, struct ctx *ctx,
    void (*fn)(void *arg, struct ctx *ctx, struct bin frame), void *arg,
    struct err *err);
/* Sends the reason to the caller, and sets err. The stream is to be closed. */
void stream_reject(struct stream *s, enum link_reason reason, struct err *err);
/* false: too much waits already; it is dropped. */
bool stream_send(struct stream *s, struct bin frame);

#endif
