/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A statement that takes long: does it run, or will no answer come?  A server
 * that hangs says nothing at all; a network that was cut for a moment may lose
 * one answer and nothing else.  Pure: who sent it asks, and is told when to stop
 * waiting.  Whether the statement had its effect is then seen at the server.
 *
 *	every two seconds: probe the server
 *	watch_probed():  WATCH_ASK: ask it over another connection for WATCH_TEXT
 *	watch_listed():  ...
 *	WATCH_GIVE_UP:	 end the connection
 */
#ifndef ORC_PLAN_EXEC_WATCH_H
#define ORC_PLAN_EXEC_WATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "base/pack.h"

#define WATCH_TEXT "SHOW PROCESSLIST"
#define WATCH_NAMELESS UINT64_MAX

enum watch_next {
	WATCH_ON, /* wait */
	WATCH_ASK,
	WATCH_GIVE_UP,
};

/* Of one statement; begins as zeros. */
struct watch {
	unsigned missed; /* probes, in a row */
	unsigned idle;	 /* its connection was, so often in a row */
};

enum watch_next watch_probed(struct watch *w, bool reached);

/*
 * connection	by the server's number; 0: not greeted yet, which takes no time;
 *		WATCH_NAMELESS: it did not tell, and is waited for
 * rows		the answer to WATCH_TEXT; empty: there was none
 */
enum watch_next watch_listed(struct watch *w, uint64_t connection,
    struct bin rows);

/* The number of a connection, from the answer to SQL_GREETING. */
uint64_t watch_connection(struct bin rows);
/* The server id in that answer; 0 if it has none. */
uint64_t watch_server_id(struct bin rows);

#endif
