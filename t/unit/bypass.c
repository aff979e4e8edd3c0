/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A poll that may bypass the client library has the outcome that the library
 * alone gives, whatever the response is and however it is split.
 */
#include "config.h"

#include "base/mem.h"
#include "tap.h"
#include "unit/peer.h"

enum { SPLITS_MAX = 400 };

static void
usual(struct script *s)
{
	script_usual(s, "second");
}

static void
null_value(struct script *s)
{
	script_usual(s, NULL);
}

static void
value_of(struct script *s, size_t bytes)
{
	struct buf value = { 0 };

	buf_pad(&value, '\xfe', bytes);
	script_usual(s, buf_text(&value));
	buf_fini(&value);
}

static void
long_value(struct script *s)
{
	value_of(s, 40000);
}

static void
too_long(struct script *s)
{
	value_of(s, PACKETS_BYTES_MAX);
}

static void
rows_of(struct script *s, unsigned rows)
{
	script_first(s, "x");
	script_second_columns(s);
	for (unsigned i = 0; i < rows; i++)
		script_row(s, "db", "3306");
	script_eof(s, false);
}

static void
no_rows(struct script *s)
{
	rows_of(s, 0);
}

static void
many_rows(struct script *s)
{
	rows_of(s, 600);
}

static void
other_columns(struct script *s)
{
	script_first(s, "x");
	script_columns(s, (const char *[]){ "Port", "Host", NULL });
	script_row(s, "3306", "db2");
	script_eof(s, false);
}

static void
ok_packet(struct script *s)
{
	script_first(s, "x");
	script_packet(s, "\0\0\0\2\0\0\0", 7);
}

static void
error_at_once(struct script *s)
{
	static const char error[] = "\xff\xcb\x04#42000Access denied";

	script_packet(s, error, sizeof error - 1);
}

static void
error_in_second(struct script *s)
{
	script_first(s, "x");
	error_at_once(s);
}

static void
error_in_rows(struct script *s)
{
	script_first(s, "x");
	script_second_columns(s);
	script_row(s, "db2", "3306");
	error_at_once(s);
}

static void
extra_result(struct script *s)
{
	script_first(s, "x");
	script_second_columns(s);
	script_eof(s, true);
	script_second_columns(s);
	script_eof(s, false);
}

static void
truncated(struct script *s)
{
	usual(s);
	s->bytes.len--;
}

static void
nothing(struct script *s)
{
	(void)s;
}

static const struct row {
	const char *name;
	void (*write)(struct script *s);
	bool bypasses;
	enum err_code code;
} rows[] = {
	{ "another value", usual, true, ERR_NONE },
	{ "NULL", null_value, true, ERR_NONE },
	{ "a value of 40,000 bytes", long_value, true, ERR_NONE },
	{ "no rows", no_rows, true, ERR_NONE },
	{ "sequence numbers that wrap", many_rows, true, ERR_NONE },
	{ "a response above the limit", too_long, false, ERR_NONE },
	{ "other columns", other_columns, false, ERR_NONE },
	{ "an OK packet", ok_packet, false, ERR_NONE },
	{ "another result set", extra_result, false, ERR_NONE },
	{ "an error", error_at_once, false, ERR_SERVER },
	{ "an error in the second statement", error_in_second, false,
	    ERR_SERVER },
	{ "an error among the rows", error_in_rows, false, ERR_SERVER },
	{ "a truncated response", truncated, false, ERR_UNREACHABLE },
	{ "a closed connection", nothing, false, ERR_UNREACHABLE },
};

static bool
poll_both(struct peer p[2], const struct script *s, size_t first, size_t piece)
{
	peer_poll(&p[0], script_bytes(s), first, piece);
	peer_poll(&p[1], script_bytes(s), first, piece);
	return peer_same_outcome(&p[0], &p[1]) && !p[1].conn.bypassed;
}

/* Afterwards the connection is lost, or later polls bypass the library. */
static bool
try_once(const struct row *r, const struct script *s, size_t first,
    size_t piece, bool bypasses)
{
	struct script later = { .mariadb = s->mariadb };
	struct peer p[2];
	bool good;

	peer_open(&p[0], s->mariadb, true);
	peer_open(&p[1], s->mariadb, false);
	good = poll_both(p, s, first, piece) &&
	       p[0].conn.bypassed == bypasses &&
	       p[0].conn.outcome.code == r->code;
	script_usual(&later, "later");
	if (good && !p[0].conn.outcome.lost) {
		good = poll_both(p, &later, SIZE_MAX, 0);
		good &= poll_both(p, &later, SIZE_MAX, 0) && p[0].conn.bypassed;
	}
	if (!good)
		diag("%zu bytes, then pieces of %zu: \"%s\", library: \"%s\"",
		    first, piece, p[0].conn.outcome.text,
		    p[1].conn.outcome.text);
	buf_fini(&later.bytes);
	peer_close(&p[0]);
	peer_close(&p[1]);
	return good;
}

static void
test_row(const struct row *r, bool mariadb)
{
	struct script s = { .mariadb = mariadb };
	bool good;

	r->write(&s);
	good = try_once(r, &s, 1, 1, false); /* above CONN_PIECES_MAX */
	for (size_t first = 0; good && first <= s.bytes.len;
	     first += s.bytes.len / SPLITS_MAX + 1)
		good = try_once(r, &s, first, SIZE_MAX, r->bypasses);
	ok(good, "%s: %s", mariadb ? "MariaDB" : "MySQL", r->name);
	buf_fini(&s.bytes);
}

/* A server that shuts down sends an error that nobody has asked for. */
static void
test_trailing_bytes(void)
{
	static const char error[] = "\xff\x1d\x04#08S01Server shutdown";
	struct script s = { 0 }, none = { 0 };
	struct peer p[2];

	peer_open(&p[0], false, true);
	peer_open(&p[1], false, false);
	usual(&s);
	s.sequence = 0;
	script_packet(&s, error, sizeof error - 1);
	ok(poll_both(p, &s, SIZE_MAX, 0) && !p[0].conn.bypassed,
	    "the library reads a response with trailing bytes");
	ok(poll_both(p, &none, 0, 0) && p[0].conn.outcome.errnum == 1053,
	    "the next poll gets those bytes");
	buf_fini(&s.bytes);
	peer_close(&p[0]);
	peer_close(&p[1]);
}

int
main(void)
{
	for (size_t i = 0; i < MEM_COUNT(rows); i++) {
		test_row(&rows[i], false);
		test_row(&rows[i], true);
	}
	test_trailing_bytes();
	return tap_done();
}
