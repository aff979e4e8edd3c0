/* SPDX-License-Identifier: Apache-2.0 */
/* The members of a server's facts that move; see moving.h. */
#include "config.h"

#include "topology/moving.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

#include "base/digest.h"
#include "base/mem.h"

const struct moving_row moving_rows[] = {
#define MOVES(kind, m) { MOVING_##kind, offsetof(struct instance, m) },
#include "topology/moving.def"
#undef MOVES
};
const unsigned moving_count = MEM_COUNT(moving_rows);
static_assert(MEM_COUNT(moving_rows) <= MOVING_MAX, "they are bits of a word");

/* Texts that follow from a place change without the other facts, too. */
static const size_t place_texts[] = {
	offsetof(struct instance, ancestry_uuid),
	offsetof(struct instance, gtid_errant),
	offsetof(struct instance, cluster_name),
	offsetof(struct instance, suggested_cluster_alias),
};

unsigned
moving_find(size_t offset)
{
	unsigned i = 0;

	while (i < moving_count && moving_rows[i].offset != offset)
		i++;
	return i;
}

static const void *
member(const struct instance *in, unsigned row)
{
	return (const char *)in + moving_rows[row].offset;
}

static void
pack_value(struct buf *b, const void *p, enum moving_kind kind)
{
	const struct nullint *v = p;

	switch (kind) {
	case MOVING_POS: pack_int(b, *(const int64_t *)p); break;
	case MOVING_STR: pack_cstr(b, *(const char *const *)p); break;
	case MOVING_NULLINT:
		if (v->valid)
			pack_int(b, v->v);
		else
			pack_nil(b);
		break;
	}
}

static size_t
count(uint64_t rows)
{
	size_t n = 0;

	for (; rows != 0; rows &= rows - 1)
		n++;
	return n;
}

void
moving_pack(struct buf *b, const struct instance *in, uint32_t rows)
{
	pack_array(b, 1 + count(rows));
	pack_uint(b, rows);
	for (; rows != 0; rows &= rows - 1) {
		unsigned i = (unsigned)__builtin_ctz(rows);

		pack_value(b, member(in, i), moving_rows[i].kind);
	}
}

static void
unpack_value(struct pcur *c, void *p, enum moving_kind kind)
{
	const char *s;

	switch (kind) {
	case MOVING_POS: *(int64_t *)p = pcur_int(c); break;
	case MOVING_STR:
		s = pcur_cstr(c);
		*(const char **)p = s != NULL ? s : "";
		break;
	case MOVING_NULLINT:
		*(struct nullint *)p = (struct nullint){ 0, false };
		if (pcur_is_nil(c))
			pcur_nil(c);
		else
			*(struct nullint *)p =
			    (struct nullint){ pcur_int(c), true };
		break;
	}
}

bool
moving_unpack(struct pcur *c, struct instance *in, uint32_t *rows)
{
	size_t n = pcur_array(c);
	uint64_t set = pcur_uint(c);

	*rows = 0;
	if (!pcur_ok(c) || set >> moving_count != 0 ||
	    n != 1 + count(set))
		return false;
	*rows = (uint32_t)set;
	for (; set != 0; set &= set - 1) {
		unsigned i = (unsigned)__builtin_ctzll(set);

		unpack_value(c, moving_member(in, i), moving_rows[i].kind);
	}
	return pcur_ok(c);
}

/* ---- changes, for other nodes ---- */

/* The lengths of the head and tail that stay, the text between them, and a digest. */
static void
pack_text_change(struct buf *b, const char *was, const char *is)
{
	enum { STEP = 16 };
	size_t m = strlen(was), n = strlen(is), most = m < n ? m : n;
	size_t head = was == is ? n : 0, tail = 0;

	while (head + STEP <= most && memcmp(was + head, is + head, STEP) == 0)
		head += STEP;
	/* Whole entries are sent, because the receiver may have other numbers in them. */
	while (head > 0 && is[head - 1] != ',')
		head--;
	while (head + tail + STEP <= most &&
	    memcmp(was + m - tail - STEP, is + n - tail - STEP, STEP) == 0)
		tail += STEP;
	while (tail > 0 && is[n - tail] != ',')
		tail--;
	pack_uint(b, head);
	pack_uint(b, tail);
	pack_bin(b, is + head, n - head - tail);
	pack_uint(b, digest_long(is, n));
}

void
moving_pack_changes(struct buf *b, const struct instance *was,
    const struct instance *is)
{
	for (unsigned i = 0; i < moving_count; i++) {
		const char *const *text = member(is, i);

		if (moving_rows[i].kind != MOVING_STR)
			pack_value(b, member(is, i), moving_rows[i].kind);
		else if ((*text)[0] == '\0')
			pack_nil(b);
		else
			pack_text_change(b, *(const char *const *)member(was, i), *text);
	}
}

/* Returns "was" itself if the text stays the same. */
static const char *
unpack_text_change(struct pcur *c, const char *was, struct arena *a)
{
	size_t old = strlen(was), n;
	uint64_t head, tail;
	struct bin middle;
	char *is;

	if (pcur_is_nil(c)) {
		pcur_nil(c);
		return old == 0 ? was : "";
	}
	head = pcur_uint(c);
	tail = pcur_uint(c);
	middle = pcur_bin(c);
	c->bad |= head > old || tail > old - head;
	if (c->bad)
		return was;
	n = head + middle.len + tail;
	if (n != old || memcmp(was + head, middle.data, middle.len) != 0) {
		is = memcpy(arena_alloc(a, n + 1), was, head);
		memcpy(is + head, middle.data, middle.len);
		memcpy(is + n - tail, was + old - tail, tail);
		was = is;
	}
	if (pcur_uint(c) != digest_long(was, n))
		c->bad = true;
	return was;
}

static bool
is_identical(const void *a, const void *b, enum moving_kind kind)
{
	const struct nullint *x = a, *y = b;

	if (kind == MOVING_NULLINT)
		return x->valid == y->valid && x->v == y->v;
	return memcmp(a, b, kind == MOVING_POS ? sizeof(int64_t) : sizeof(char *)) == 0;
}

bool
moving_unpack_changes(struct pcur *c, struct instance *in, uint32_t *rows,
    struct arena *a)
{
	const struct instance was = *in;

	*rows = 0;
	for (unsigned i = 0; i < moving_count; i++) {
		const char **text = moving_member(in, i);

		if (moving_rows[i].kind == MOVING_STR)
			*text = unpack_text_change(c, *text, a);
		else
			unpack_value(c, moving_member(in, i), moving_rows[i].kind);
		if (!is_identical(member(&was, i), member(in, i), moving_rows[i].kind))
			*rows |= UINT32_C(1) << i;
	}
	return pcur_ok(c) && pcur_done(c);
}

/* ---- owning ---- */

static const char **
text_at(struct instance *in, size_t offset)
{
	return (const char **)(void *)((char *)in + offset);
}

/* Of the one at that offset, in a; 0 for what stays where it is. */
static size_t
own_text(struct instance *in, const struct instance *base, size_t offset,
    struct arena *a)
{
	const char **text = text_at(in, offset);
	size_t n;

	if (base != NULL && *text == *(const char *const *)(const void *)(
	    (const char *)base + offset))
		return 0;
	if ((*text)[0] == '\0') {
		*text = "";
		return 0;
	}
	n = arena_bytes(strlen(*text) + 1);
	if (a != NULL)
		*text = arena_strdup(a, *text);
	return n;
}

static size_t
own_texts(struct instance *in, const struct instance *base, struct arena *a)
{
	size_t sum = 0;

	for (unsigned i = 0; i < moving_count; i++)
		if (moving_rows[i].kind == MOVING_STR)
			sum += own_text(in, base, moving_rows[i].offset, a);
	for (size_t i = 0; i < MEM_COUNT(place_texts); i++)
		sum += own_text(in, base, place_texts[i], a);
	return sum;
}

size_t
moving_bytes(struct instance *in, const struct instance *base)
{
	return own_texts(in, base, NULL);
}

void
moving_own(struct instance *in, const struct instance *base, struct arena *a)
{
	own_texts(in, base, a);
}
