/* SPDX-License-Identifier: Apache-2.0 */
/* What the server refuses once another node took over; see store_server.h. */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "store/lease.h"
#include "tap.h"
#include "unit/store_server.h"

static struct err err;

static struct lease_entry
entry(uint64_t serial, const char *text)
{
	return (struct lease_entry){ .life = 7, .serial = serial,
		.entry = { (const uint8_t *)text, strlen(text) } };
}

static void
see(void *arg, const struct lease_entry *e)
{
	buf_printf(arg, "%llu:%.*s ", (unsigned long long)e->id,
	    (int)e->entry.len, (const char *)e->entry.data);
}

static void
is_list(struct store *s, const char *want, const char *what)
{
	struct buf b = { 0 };

	is_int(lease_entries(s, 0, see, &b, &err), ERR_NONE, "the list");
	is_str(buf_text(&b), want, "%s", what);
	buf_fini(&b);
}

static bool
take(struct store *s, const char *token)
{
	struct lease_node self = { .token = token, .host = token, .uri = "" };
	struct lease_row row;
	bool done;

	lease_read(s, &row, &err);
	lease_take(s, &row, &self, &done, &err);
	return done;
}

static void
see_name(void *arg, const char *host, const char *name, wall_t at)
{
	(void)at;
	buf_printf(arg, "%s=%s ", host, name);
}

/* A name, written as the node that was active in that epoch. */
static enum err_code
write_in(struct store *s, uint64_t epoch, const char *name)
{
	err_clear(&err);
	store_begin(s, &err);
	store_put_name(s, name, name, (wall_t){ 1 }, &err);
	return lease_commit(s, epoch, &err);
}

static void
test_fence(struct store *a, struct store *b)
{
	struct lease_entry one = entry(1, "one"), two = entry(2, "two");
	struct buf names = { 0 };
	struct lease_row row;
	bool done;

	ok(take(a, "a"), "a takes the lease");
	is_int(lease_append(a, 1, &one, &done, &err), ERR_NONE, "and writes");
	ok(done, "what is done");
	is_int(lease_append(a, 1, &one, &done, &err), ERR_EXISTS,
	    "the same again is known");
	lease_read(b, &row, &err);
	ok(row.epoch == 1 && row.entries == 1 && strcmp(row.holder, "a") == 0 &&
	    row.age.us >= 0 && row.age.us < DUR_S(60).us, "b sees who has it");
	lease_renew(a, 1, "a", &done, &err);
	ok(done, "a renews it");
	lease_take(b, &row, &(struct lease_node){ "b", "b", "", "", "",
	    { 0 }, { 0 }, 0 }, &done, &err);
	ok(!done, "b was slower than that");
	ok(take(b, "b"), "b takes it");
	lease_renew(a, 1, "a", &done, &err);
	ok(!done, "a cannot renew it");
	is_int(lease_append(a, 1, &two, &done, &err), ERR_NONE, "nor write");
	ok(!done, "in its epoch");
	is_list(a, "1:one ", "nothing came of it");
	lease_append(a, 2, &two, &done, &err);
	ok(done, "but what was decided in the new one");
	is_list(b, "1:one 2:two ", "in order");
	is_int(write_in(a, 1, "old"), ERR_DENIED, "its store neither: %s",
	    err.text);
	is_int(write_in(b, 2, "new"), ERR_NONE, "b's does");
	store_load_names(a, see_name, &names, &err);
	is_str(buf_text(&names), "new=new ", "and that is there");
	buf_fini(&names);
}

static void
test_copy(struct store *s)
{
	size_t len = 5 << 20;
	uint8_t *bytes = mem_alloc(len);
	struct buf back = { 0 };
	struct lease_row row;
	bool done;

	for (size_t i = 0; i < len; i++)
		bytes[i] = (uint8_t)(i * 7 + i / 251);
	lease_put_copy(s, 1, 1, 0, (struct bin){ bytes, 9 }, &done, &err);
	ok(!done, "no copy of an epoch that is over");
	is_int(lease_put_copy(s, 2, 1, 0, (struct bin){ bytes, len }, &done,
	    &err), ERR_NONE, "a large copy up to entry 1");
	is_int(lease_get_copy(s, 1, &back, &err), ERR_NONE, "is read");
	ok(done && back.len == len && memcmp(back.data, bytes, len) == 0,
	    "as it was");
	lease_read(s, &row, &err);
	is_int(row.copied, 1, "and known");
	is_list(s, "2:two ", "the entry went");
	is_int(lease_get_copy(s, 9, &back, &err), ERR_NOT_FOUND, "no other");
	mem_free(bytes);
	buf_fini(&back);
}

void
test_lease(struct store *a, struct store *b)
{
	test_fence(a, b);
	test_copy(b);
}
