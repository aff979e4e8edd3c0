/* SPDX-License-Identifier: Apache-2.0 */
/* share_has(): who probes what, and what moves when a node goes. */
#include "config.h"

#include "topology/share.h"

#include <stdio.h>

#include "tap.h"
#include "topology/moving.h"

enum { SERVERS = 3000, NODES = 3 };

static struct key
server(unsigned i)
{
	static char host[16];

	snprintf(host, sizeof host, "db%u", i);
	return (struct key){ host, 3306 };
}

/* As bits: which nodes probe it. */
static unsigned
probed_by(const struct share_node *node, unsigned i, const char *dc,
    unsigned each)
{
	unsigned by = 0;

	for (unsigned k = 0; k < NODES; k++)
		if (node[k].up && share_has(node, NODES, node[k].id, server(i),
		    dc, each))
			by |= 1u << k;
	return by;
}

static void
test_share(void)
{
	struct share_node node[NODES] = { { 11, "", true }, { 12, "", true },
		{ 13, "", true } };
	unsigned count[8] = { 0 }, was[SERVERS], moved = 0, bad = 0;

	for (unsigned i = 0; i < SERVERS; i++)
		count[was[i] = probed_by(node, i, "", 1)]++;
	ok(count[1] + count[2] + count[4] == SERVERS, "each has one node");
	ok(count[1] > 900 && count[2] > 900 && count[4] > 900,
	    "and each node a third of them (%u %u %u)", count[1], count[2],
	    count[4]);
	node[2].up = false;
	for (unsigned i = 0; i < SERVERS; i++) {
		unsigned now = probed_by(node, i, "", 1);

		moved += now != was[i];
		bad += now == 0 || (now != was[i] && was[i] != 4);
	}
	ok(moved == count[4] && bad == 0,
	    "when one goes, its share moves, and nothing else");
}

static void
test_each(void)
{
	const struct share_node node[NODES] = { { 11, "", true },
		{ 12, "", true }, { 13, "", true } };
	unsigned two = 0, same = 0;

	for (unsigned i = 0; i < SERVERS; i++) {
		unsigned by = probed_by(node, i, "", 2);

		two += __builtin_popcount(by) == 2;
		same += (by & probed_by(node, i, "", 1)) != 0;
	}
	ok(two == SERVERS && same == SERVERS, "two of three, the first among "
	    "them");
	is_int(probed_by(node, 1, "", 0), 7, "0: all");
	is_int(probed_by(node, 1, "", 5), 7, "more than there are: all");
	ok(share_has(node, NODES, 99, server(1), "", 1),
	    "who is no member sees for itself");
}

static void
test_near(void)
{
	struct share_node node[NODES] = { { 11, "east", true },
		{ 12, "west", true }, { 13, "west", true } };
	unsigned east = 0, west = 0;

	for (unsigned i = 0; i < SERVERS; i++) {
		east += probed_by(node, i, "east", 1) == 1;
		west += probed_by(node, i, "west", 1) > 1;
	}
	ok(east == SERVERS && west == SERVERS,
	    "a node of the same data centre comes first");
	node[0].up = false;
	ok(probed_by(node, 1, "east", 1) > 1, "without one any other does");
}

#define OLD "00000000-0000-0000-0000-000000000000:1-123456789,"
#define OLD8 OLD OLD OLD OLD OLD OLD OLD OLD
#define SET(last) OLD8 "11111111-0000-0000-0000-000000000000:1-" last "," OLD8

/* Whether a receiver with that set takes the first bytes of the changes. */
static bool
receives(const char *set, const struct buf *b, size_t bytes)
{
	struct instance in;
	struct arena a;
	struct pcur c;
	uint32_t rows;
	bool taken;

	instance_init(&in);
	in.executed_gtid_set = set;
	in.gtid_purged = OLD8;
	arena_init(&a);
	pcur_init(&c, b->data, bytes);
	taken = moving_unpack_changes(&c, &in, &rows, &a);
	if (taken)
		ok(strcmp(in.executed_gtid_set, SET("1002")) == 0 && in.exec_coord.pos == 7 &&
		    __builtin_popcount(rows) == 2, "the receiver has the sender's values");
	arena_fini(&a);
	return taken;
}

static void
test_changes(void)
{
	struct instance was, is;
	struct buf b = { 0 };
	size_t bytes = 0;

	instance_init(&was);
	was.executed_gtid_set = SET("1001");
	was.gtid_purged = OLD8;
	is = was;
	is.executed_gtid_set = SET("1002");
	is.exec_coord.pos = 7;
	moving_pack_changes(&b, &was, &is);
	ok(b.len < 200, "unchanged UUIDs are not sent");
	ok(receives(SET("98"), &b, b.len), "a receiver may have missed earlier changes");
	ok(!receives("1" SET("1001"), &b, b.len) && !receives("", &b, b.len),
	    "but not those of another UUID");
	while (bytes <= b.len && !receives(SET("1001"), &b, bytes))
		bytes++;
	ok(bytes == b.len, "truncated changes are refused");
	buf_fini(&b);
}

int
main(void)
{
	test_share();
	test_each();
	test_near();
	test_changes();
	return tap_done();
}
