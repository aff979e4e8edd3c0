/* SPDX-License-Identifier: Apache-2.0 */
/* A scripted server; see peer.h. */
#include "config.h"

#include "unit/peer.h"

#include <assert.h>
#include <mysql.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "mysql/intern.h"

#define POLL_TEXT "SELECT 1"

/* ---- responses ---- */

static void
add_number(struct buf *b, uint64_t number, unsigned bytes)
{
	for (unsigned i = 0; i < bytes; i++)
		buf_chr(b, (char)(number >> (8 * i)));
}

static void
add_value(struct buf *b, const char *value)
{
	size_t n = value != NULL ? strlen(value) : 0;

	if (value == NULL)
		add_number(b, 0xfb, 1);
	else if (n < 0xfb)
		add_number(b, n, 1);
	else if (n <= UINT16_MAX)
		add_number(b, n << 8 | 0xfc, 3);
	else
		add_number(b, n << 8 | 0xfd, 4);
	buf_add(b, value, n);
}

void
script_packet(struct script *s, const void *payload, size_t n)
{
	add_number(&s->bytes, n, 3);
	add_number(&s->bytes, ++s->sequence, 1);
	buf_add(&s->bytes, payload, n);
}

static void
flush_packet(struct script *s, struct buf *payload)
{
	script_packet(s, payload->data, payload->len);
	buf_fini(payload);
}

void
script_eof(struct script *s, bool more)
{
	script_packet(s, more ? "\xfe\0\0\x0a\0" : "\xfe\0\0\x02\0", 5);
}

void
script_columns(struct script *s, const char *const *names)
{
	static const char type[] = "\x0c\x21\0\0\4\0\0\xfd\0\0\0\0";
	struct buf b = { 0 };
	size_t n = 0;

	while (names[n] != NULL)
		n++;
	add_number(&b, 0x100 | n, s->mariadb ? 2 : 1);
	flush_packet(s, &b);
	for (size_t i = 0; i < n; i++) {
		add_value(&b, "def");
		buf_pad(&b, '\0', 3);
		add_value(&b, names[i]);
		buf_pad(&b, '\0', s->mariadb ? 2 : 1);
		buf_add(&b, type, sizeof type);
		flush_packet(s, &b);
	}
	script_eof(s, false);
}

void
script_row(struct script *s, const char *a, const char *b)
{
	struct buf row = { 0 };

	add_value(&row, a);
	add_value(&row, b);
	flush_packet(s, &row);
}

void
script_first(struct script *s, const char *value)
{
	script_columns(s, (const char *[]){ "read_only",
			      "a_column_name_of_more_than_31_bytes", NULL });
	script_row(s, "1", value);
	script_eof(s, true);
}

void
script_second_columns(struct script *s)
{
	script_columns(s, (const char *[]){ "Host", "Port", NULL });
}

void
script_usual(struct script *s, const char *value)
{
	script_first(s, value);
	script_second_columns(s);
	script_row(s, "db2", "3306");
	script_row(s, "", NULL);
	script_eof(s, false);
}

struct bin
script_bytes(const struct script *s)
{
	return (struct bin){ (const uint8_t *)s->bytes.data, s->bytes.len };
}

/* ---- the connection ---- */

/* The greeting, and the OK to a login that has not been sent yet. */
static void
greet(int fd, bool mariadb)
{
	const uint64_t flags = CLIENT_PROTOCOL_41 | CLIENT_SECURE_CONNECTION |
			       CLIENT_MULTI_STATEMENTS | CLIENT_MULTI_RESULTS |
			       CLIENT_PLUGIN_AUTH |
			       (mariadb ? 0 : CLIENT_MYSQL);
	const uint64_t extended =
	    MARIADB_CLIENT_EXTENDED_METADATA | MARIADB_CLIENT_CACHE_METADATA;
	struct script s = { .sequence = UINT8_MAX };
	struct buf b = { 0 };
	ssize_t sent;

	buf_str(&b, mariadb ? "\n5.5.5-10.11.6-MariaDB" : "\n8.4.0");
	buf_pad(&b, '\0', 5);
	buf_add(&b, "saltsalt", sizeof "saltsalt");
	add_number(&b, flags, 2);
	buf_add(&b, "\x21\2\0", 3);
	add_number(&b, flags >> 16, 2);
	buf_add(&b, "\x15\0\0\0\0\0\0", 7);
	add_number(&b, mariadb ? extended >> 32 : 0, 4);
	buf_add(&b, "saltsaltsalt", sizeof "saltsaltsalt");
	buf_add(&b, "mysql_native_password", sizeof "mysql_native_password");
	flush_packet(&s, &b);
	s.sequence++;
	script_packet(&s, "\0\0\0\2\0\0\0", 7);
	sent = write(fd, s.bytes.data, s.bytes.len);
	assert(sent == (ssize_t)s.bytes.len);
	buf_fini(&s.bytes);
}

/* On an abstract socket, which the library writes with "@". */
static MYSQL *
connect_library(int *server, bool mariadb)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	int listener = socket(AF_UNIX, SOCK_STREAM, 0), wait;
	MYSQL *m = mysql_init(NULL), *connected = NULL;
	char name[64];
	size_t n =
	    (size_t)snprintf(name, sizeof name, "@orc-peer-%d", getpid());
	bool listens;

	memcpy(address.sun_path + 1, name + 1, n - 1);
	listens = bind(listener, (struct sockaddr *)&address,
		      (socklen_t)(sizeof address.sun_family + n)) == 0 &&
		  listen(listener, 1) == 0;
	assert(listens);
	mysql_options(m, MYSQL_OPT_NONBLOCK, NULL);
	mysql_options(m, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &(my_bool){ 0 });
	wait = mysql_real_connect_start(&connected, m, "localhost", "user", "",
	    NULL, 0, name, CLIENT_MULTI_STATEMENTS);
	assert(wait != 0);
	*server = accept(listener, NULL, NULL);
	close(listener);
	greet(*server, mariadb);
	while (wait != 0)
		wait = mysql_real_connect_cont(&connected, m, wait);
	assert(connected == m);
	return m;
}

void
peer_open(struct peer *p, bool mariadb, bool may_bypass)
{
	struct script s = { .mariadb = mariadb };

	signal(SIGPIPE, SIG_IGN);
	conn_init(&p->conn, connect_library(&p->server, mariadb));
	if (!may_bypass)
		p->conn.has_transport = p->conn.may_bypass = false;
	script_usual(&s, "first");
	peer_poll(p, script_bytes(&s), SIZE_MAX, 0);
	assert(p->conn.outcome.code == ERR_NONE && !p->conn.bypassed);
	buf_fini(&s.bytes);
}

void
peer_close(struct peer *p)
{
	conn_fini(&p->conn);
	close(p->server);
}

void
peer_poll(struct peer *p, struct bin response, size_t first, size_t piece)
{
	static const char query[] = "\x09\0\0\0\x03" POLL_TEXT;
	const size_t length = sizeof query - 1;
	uint32_t waits =
	    conn_start_known(&p->conn, intern(POLL_TEXT, strlen(POLL_TEXT)));
	char sent[4096];
	ssize_t n = recv(p->server, sent, sizeof sent, MSG_DONTWAIT);

	/* The login precedes the first query. */
	assert(n >= (ssize_t)length);
	assert(memcmp(sent + n - length, query, length) == 0);
	for (size_t size = first; waits != 0 && response.len > 0;
	     size = piece) {
		n = send(p->server, response.data,
		    size < response.len ? size : response.len, MSG_DONTWAIT);
		assert(n >= 0);
		response.data += n;
		response.len -= (size_t)n;
		waits = conn_continue(&p->conn, EPOLLIN);
	}
	if (waits != 0) {
		shutdown(p->server, SHUT_WR);
		waits = conn_continue(&p->conn, EPOLLIN | EPOLLRDHUP);
	}
	assert(waits == 0);
}

bool
peer_same_outcome(const struct peer *a, const struct peer *b)
{
	const struct conn *x = &a->conn, *y = &b->conn;

	return x->outcome.code == y->outcome.code &&
	       x->outcome.errnum == y->outcome.errnum &&
	       x->outcome.lost == y->outcome.lost &&
	       strcmp(x->outcome.text, y->outcome.text) == 0 &&
	       x->rows.len == y->rows.len &&
	       memcmp(buf_text(&x->rows), buf_text(&y->rows), x->rows.len) == 0;
}
