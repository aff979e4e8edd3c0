/* SPDX-License-Identifier: Apache-2.0 */
/* The TLS files of a daemon, as read at its start or at the last reload. */
#ifndef ORC_ACTORS_CERTIFICATES_H
#define ORC_ACTORS_CERTIFICATES_H

#include "runtime/board.h"

enum { TLS_FILES_NODE, TLS_FILES_TOPOLOGY, TLS_FILE_SETS };

/* What the certificate of a node is good for. */
enum certificate_use {
	USE_AS_SERVER, /* these two: for a peer with the same CA file */
	USE_AS_CLIENT,
	USE_FOR_HOST, /* the host in RaftAdvertise */
	CERTIFICATE_USES,
};

/* A certificate, its private key and a CA file. */
struct tls_files {
	uint64_t digest;      /* of their contents */
	wall_t expires;	      /* the earliest expiry; 0: no file is in use */
	const char *expiring; /* the configuration key of that file */
};

struct certificates {
	struct shared shared;
	struct tls_files files[TLS_FILE_SETS];
	bool fits[CERTIFICATE_USES];
	struct ssl_ctx_st *raft; /* NULL: no certificate */
	/* NULL: the HTTP server keeps the contexts of its start. */
	struct ssl_ctx_st *api, *forwarding;
};

#endif
