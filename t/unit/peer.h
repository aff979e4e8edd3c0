/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A connection of the client library whose server is the test itself, on the
 * same thread: the test decides which bytes arrive, and in which pieces.
 */
#ifndef ORC_T_UNIT_PEER_H
#define ORC_T_UNIT_PEER_H

#include "mysql/conn.h"

struct peer {
	struct conn conn;
	int server; /* the other end */
};

/* A response that a test assembles. */
struct script {
	struct buf bytes;
	uint8_t sequence; /* of the last packet */
	bool mariadb;	  /* with extended metadata */
};

/*
 * Connects, and has the library read the usual response once.  Without
 * may_bypass, the library reads all later ones too.
 */
void peer_open(struct peer *p, bool mariadb, bool may_bypass);
void peer_close(struct peer *p);

/*
 * Sends a poll, and delivers the first bytes of the response at once and the
 * rest in pieces.  Ends the connection if the response leaves the poll waiting.
 */
void peer_poll(struct peer *p, struct bin response, size_t first, size_t piece);
bool peer_same_outcome(const struct peer *a, const struct peer *b);

void script_packet(struct script *s, const void *payload, size_t n);
/* Names end with NULL. */
void script_columns(struct script *s, const char *const *names);
/* A row of two columns; NULL is SQL NULL. */
void script_row(struct script *s, const char *a, const char *b);
void script_eof(struct script *s, bool more);
/* The first result set of the usual response, with that value in its row. */
void script_first(struct script *s, const char *value);
/* The column definitions of the second, and last, result set. */
void script_second_columns(struct script *s);
void script_usual(struct script *s, const char *value);
struct bin script_bytes(const struct script *s);

#endif
