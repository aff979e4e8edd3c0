/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What is to be written, as bytes: from the node to whoever has its disk, and
 * back at a start, when one write that gives all of it is read.
 */
#include "config.h"

#include <string.h>

#include "base/mem.h"
#include "raft/core.h"

enum { WRITE_FIELDS = 9 };

static void
blob_pack(struct buf *b, const struct raft_blob *blob)
{
	if (blob == NULL)
		pack_nil(b);
	else
		pack_bin(b, blob->data, blob->len);
}

static void
snapshot_pack(struct buf *b, const struct raft_snapshot *s)
{
	if (s == NULL) {
		pack_nil(b);
		return;
	}
	pack_array(b, 4);
	pack_uint(b, s->index);
	pack_uint(b, s->term);
	raft_members_pack(b, &s->members);
	blob_pack(b, s->data);
}

static void
entry_pack(struct buf *b, const struct raft_entry *e)
{
	pack_array(b, 4);
	pack_uint(b, e->index);
	pack_uint(b, e->term);
	pack_uint(b, e->kind);
	blob_pack(b, e->data);
}

void
raft_write_pack(struct buf *b, const struct raft_write *w)
{
	size_t i;

	pack_array(b, WRITE_FIELDS);
	pack_uint(b, w->serial);
	pack_bool(b, w->state);
	pack_uint(b, w->term);
	pack_uint(b, w->vote);
	snapshot_pack(b, w->snapshot);
	pack_bool(b, w->reset);
	pack_uint(b, w->first);
	pack_uint(b, w->commit);
	pack_array(b, w->n);
	for (i = 0; i < w->n; i++)
		entry_pack(b, &w->entries[i]);
}

static struct raft_blob *
blob_unpack(struct pcur *c)
{
	struct bin bytes;

	if (pcur_is_nil(c)) {
		pcur_nil(c);
		return NULL;
	}
	bytes = pcur_bin(c);
	return pcur_ok(c) ? raft_blob_new(bytes.data, bytes.len) : NULL;
}

static bool
snapshot_unpack(struct pcur *c, struct raft_kept *k)
{
	struct raft_snapshot *s = &k->snapshot;

	if (pcur_is_nil(c)) {
		pcur_nil(c);
		return true;
	}
	if (pcur_array(c) != 4)
		return false;
	s->index = pcur_uint(c);
	s->term = pcur_uint(c);
	if (!raft_members_read(c, &s->members))
		return false;
	s->data = blob_unpack(c);
	k->write.snapshot = s;
	return pcur_ok(c);
}

static bool
entry_unpack(struct pcur *c, struct raft_entry *e)
{
	uint64_t kind;

	if (pcur_array(c) != 4)
		return false;
	e->index = pcur_uint(c);
	e->term = pcur_uint(c);
	kind = pcur_uint(c);
	if (!pcur_ok(c) || kind >= RAFT_KINDS)
		return false;
	e->kind = (enum raft_kind)kind;
	e->data = blob_unpack(c);
	return pcur_ok(c);
}

static bool
read_all(struct pcur *c, struct raft_kept *k)
{
	struct raft_write *w = &k->write;
	size_t n;

	if (pcur_array(c) != WRITE_FIELDS)
		return false;
	w->serial = pcur_uint(c);
	w->state = pcur_bool(c);
	w->term = pcur_uint(c);
	w->vote = pcur_uint(c);
	if (!snapshot_unpack(c, k))
		return false;
	w->reset = pcur_bool(c);
	w->first = pcur_uint(c);
	w->commit = pcur_uint(c);
	n = pcur_array(c);
	if (!pcur_ok(c))
		return false;
	k->entries = mem_zalloc((n + 1) * sizeof *k->entries);
	w->entries = k->entries;
	for (; w->n < n; w->n++)
		if (!entry_unpack(c, &k->entries[w->n]))
			return false;
	return pcur_done(c);
}

enum err_code
raft_kept_unpack(struct raft_kept *k, struct bin bytes, struct err *err)
{
	struct pcur c;

	*k = (struct raft_kept){ 0 };
	pcur_init(&c, bytes.data, bytes.len);
	if (read_all(&c, k))
		return ERR_NONE;
	raft_kept_fini(k);
	return err_set(err, ERR_MALFORMED, "invalid raft log record");
}

void
raft_kept_fini(struct raft_kept *k)
{
	size_t i;

	for (i = 0; k->entries != NULL && i <= k->write.n; i++)
		raft_blob_unref(k->entries[i].data);
	mem_free(k->entries);
	raft_blob_unref(k->snapshot.data);
	*k = (struct raft_kept){ 0 };
}
