/* SPDX-License-Identifier: Apache-2.0 */
/* Where clients write: the entries, whose word counts, and who it is. */
#include "config.h"

#include "control/writer.h"

#include "base/mem.h"
#include "tap.h"

static const struct control_writer shop = { .alias = "shop",
	.primary = { "db2", 3307 }, .ipv4 = "10.0.0.2", .ipv6 = "",
	.number = 50 };

static void
test_entries(void)
{
	static const struct writer_entry want[WRITER_ENTRIES] = {
		{ "mysql/master/shop", "db2:3307" },
		{ "mysql/master/shop/hostname", "db2" },
		{ "mysql/master/shop/port", "3307" },
		{ "mysql/master/shop/ipv4", "10.0.0.2" },
		{ "mysql/master/shop/ipv6", "" },
	};
	struct writer_entry e[WRITER_ENTRIES];
	struct arena a;

	arena_init(&a);
	writer_entries(&shop, "mysql/master/", e, &a);
	for (int i = 0; i < WRITER_ENTRIES; i++) {
		is_str(e[i].key, want[i].key, "key %d", i);
		is_str(e[i].value, want[i].value, "its value");
	}
	writer_entries(&shop, "/", e, &a);
	is_str(e[0].key, "shop", "without a prefix");
	arena_fini(&a);
}

static void
test_compare(void)
{
	static const struct {
		const char *what;
		bool same;
		uint64_t found;
		enum writer_state want;
	} row[] = {
		{ "nothing is there", false, 0, WRITER_LATE },
		{ "an older word", false, 49, WRITER_LATE },
		{ "the same, by an older hand", true, 0, WRITER_LATE },
		{ "the same", true, 50, WRITER_SAME },
		{ "half of it", false, 50, WRITER_LATE },
		{ "a newer word", false, 51, WRITER_NEWER },
		{ "the same, and newer", true, 51, WRITER_SAME },
	};

	for (size_t i = 0; i < MEM_COUNT(row); i++)
		is_int(writer_compare(&shop, row[i].same, row[i].found),
		    row[i].want, "%s", row[i].what);
}

/* ---- who it is ---- */

struct seen {
	const char *host;
	size_t replicas;
	bool read_only, replica, co_primary, lost;
	int seen, failures;
};

static const struct {
	const char *what;
	const char *was; /* published */
	struct seen s[3];
	const char *want;
} choice[] = {
	{ "the one that takes writes", "",
	    { { "a", 2, .seen = 9 },
		{ "b", .read_only = true, .replica = true, .seen = 9 } }, "a" },
	{ "a replica that does is none", "",
	    { { "a", .read_only = true, .seen = 9 },
		{ "b", .replica = true, .seen = 9 } }, "" },
	{ "one that does not answer is none", "",
	    { { "a", 2, .seen = 9, .failures = 1 } }, "" },
	{ "what was seen before the last change does not count", "",
	    { { "a", 2, .seen = 5 } }, "" },
	{ "nor does one that a recovery replaced", "",
	    { { "a", 2, .seen = 9, .lost = true }, { "b", 1, .seen = 9 } },
	    "b" },
	{ "of several the one with most replicas", "",
	    { { "a", 1, .seen = 9 }, { "b", 2, .seen = 9 },
		{ "c", 1, .seen = 9 } }, "b" },
	{ "of equals nobody", "",
	    { { "a", 1, .seen = 9 }, { "b", 1, .seen = 9 } }, "" },
	{ "unless a third one has more", "",
	    { { "a", 1, .seen = 9 }, { "b", 1, .seen = 9 },
		{ "c", 2, .seen = 9 } }, "c" },
	{ "the one that was stays", "a",
	    { { "b", 5, .replica = true, .co_primary = true, .seen = 9 },
		{ "a", 1, .replica = true, .co_primary = true, .seen = 9 } },
	    "a" },
	{ "as long as it takes writes", "a",
	    { { "b", .replica = true, .co_primary = true, .seen = 9 },
		{ "a", 1, .replica = true, .co_primary = true,
		    .read_only = true, .seen = 9 } }, "b" },
};

static struct control *
note_lost(struct control *c, struct key key)
{
	struct control *next = NULL;
	struct buf b = { 0 };

	command_pack(&b, begin_downtime, .at = { 1000000 }, .key = key,
	    .owner = "o", .reason = CONTROL_LOST_IN_RECOVERY);
	control_apply(c, (struct bin){ (uint8_t *)b.data, b.len }, &next, NULL,
	    NULL);
	buf_fini(&b);
	control_unref(c);
	return next;
}

static const char *
choose(const struct seen *s, const char *was)
{
	struct control *c = control_new();
	const struct member *fit[3], *found;
	struct instance in[3] = { 0 };
	struct member m[3] = { 0 };
	size_t n = 0;

	for (int i = 0; i < 3 && s[i].host != NULL; i++) {
		in[i].key = (struct key){ s[i].host, 3306 };
		in[i].source_key = s[i].replica ? (struct key){ "x", 3306 } :
						  KEY_NONE;
		in[i].read_only = s[i].read_only;
		in[i].is_co_primary = s[i].co_primary;
		in[i].replicas.n = s[i].replicas;
		in[i].group_member_role = "";
		m[i].in = &in[i];
		m[i].health = (struct health){ .failures = (uint32_t)
			s[i].failures, .last_seen = { s[i].seen * 1000000 } };
		if (s[i].lost)
			c = note_lost(c, in[i].key);
		if (writer_fits(&m[i], c, (wall_t){ 7000000 }))
			fit[n++] = &m[i];
	}
	found = writer_choose(fit, n, (struct key){ was, 3306 });
	control_unref(c);
	return found != NULL ? found->in->key.host : "";
}

int
main(void)
{
	test_entries();
	test_compare();
	for (size_t i = 0; i < MEM_COUNT(choice); i++)
		is_str(choose(choice[i].s, choice[i].was), choice[i].want, "%s",
		    choice[i].what);
	return tap_done();
}
