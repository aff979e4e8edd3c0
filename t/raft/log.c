/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The raft log's file: what was confirmed is there after the power failed at any
 * write, and a transaction is there as a whole or not at all.
 */
#include "config.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "raft/disk.h"
#include "store/raftlog.h"
#include "tap.h"

enum { WRITES = 12 };

static char dir[64] = "/tmp/orc-raftlog-XXXXXX";

static void
clean(void)
{
	static const char *const names[] = { "raft.db", "raft.db-wal",
		"raft.db-journal", "raft.db.damaged", "raft.db.damaged-wal",
		"raft.db-reserve" };

	for (size_t i = 0; i < MEM_COUNT(names); i++) {
		char path[200];

		snprintf(path, sizeof path, "%s/%s", dir, names[i]);
		unlink(path);
	}
}

/* The nth of a row of writes: entries, a conflict, snapshots, a reset. */
static void
write_of(unsigned n, struct raft_write *w, struct raft_entry *e,
    struct raft_snapshot *s)
{
	char text[600];

	memset(text, 'a' + (int)n, sizeof text);
	*w = (struct raft_write){ .serial = n, .state = true, .term = n,
		.vote = 77, .commit = n / 2, .entries = e };
	for (unsigned i = 0; i < 3; i++)
		e[i] = (struct raft_entry){ .index = n + i, .term = n,
			.kind = RAFT_DATA,
			.data = raft_blob_new(text, sizeof text) };
	w->first = n;
	w->n = 3;
	if (n % 4 != 3)
		return;
	*s = (struct raft_snapshot){ .index = n - 1, .term = n - 1,
		.data = raft_blob_new(text, n) };
	w->snapshot = s;
	w->reset = n == 7;
}

static void
write_fini(struct raft_write *w, struct raft_snapshot *s)
{
	for (size_t i = 0; i < w->n; i++)
		raft_blob_unref(w->entries[i].data);
	if (w->snapshot != NULL)
		raft_blob_unref(s->data);
}

/* How many writes were confirmed; err has the end's reason. */
static unsigned
write_all(struct raftlog *l, struct err *err)
{
	unsigned n;

	for (n = 1; n <= WRITES; n++) {
		struct raft_snapshot s = { 0 };
		struct raft_entry e[3];
		struct raft_write w;
		enum err_code code;

		write_of(n, &w, e, &s);
		code = raftlog_write(l, &w, err);
		write_fini(&w, &s);
		if (code != ERR_NONE)
			break;
	}
	return n - 1;
}

static bool
is_after(const struct raft_kept *k, unsigned n)
{
	const struct raft_write *w = &k->write;
	unsigned snapshot = n < 3 ? 0 : n - (n + 1) % 4 - 1;
	unsigned first = n < 3 ? 1 : snapshot + 1;

	if (n == 0)
		return w->term == 0 && w->n == 0;
	if (w->term != n || w->vote != 77 || w->commit != n / 2
	    || k->snapshot.index != snapshot || w->n != n + 3 - first)
		return false;
	for (unsigned i = 0; i < w->n; i++) {
		const struct raft_entry *e = &w->entries[i];

		if (e->index != first + i || e->data->len != 600
		    || e->data->data[0] != 'a' + (e->index < n ? e->index : n))
			return false;
	}
	return true;
}

/* Confirmed writes are there; the one under way may be. */
static bool
is_whole(unsigned confirmed, struct err *err)
{
	struct raftlog_node node;
	struct raftlog *l;
	struct raft_kept k;
	bool good;

	if (raftlog_open(&l, dir, err) != ERR_NONE)
		return false;
	good = raftlog_load(l, &node, &k, err) == ERR_NONE;
	if (good) {
		good = (is_after(&k, confirmed) || is_after(&k, confirmed + 1))
		    && (confirmed == 0 || node.self == 5);
		if (!good)
			err_set(err, ERR_INVALID, "term %d, snapshot %d, %zu "
			    "entries", (int)k.write.term,
			    (int)k.snapshot.index, k.write.n);
		raft_kept_fini(&k);
	}
	raftlog_close(l);
	return good;
}

/* false: the fault did not come any more. */
static bool
one_life(enum disk_fault fault, unsigned at, uint64_t seed, unsigned *bad)
{
	struct err err = ERR_INIT, later = ERR_INIT;
	struct raftlog *l;
	unsigned confirmed = 0;
	bool came;

	clean();
	disk_begin(seed, fault, at);
	if (raftlog_open(&l, dir, &err) == ERR_NONE) {
		if (raftlog_name(l, &(struct raftlog_node){ 5, 6 }, &err)
		    == ERR_NONE)
			confirmed = write_all(l, &err);
		raftlog_close(l);
	}
	came = disk_failed();
	if (fault != DISK_FULL)
		disk_crash();
	disk_begin(seed, fault, 0);
	if (came && err.code == ERR_NONE && confirmed < WRITES)
		err_set(&later, ERR_INVALID, "no error");
	if (later.code != ERR_NONE || !is_whole(confirmed, &later)) {
		diag("fault %d at %u, seed %d, after %u writes: %s", fault, at,
		    (int)seed, confirmed, later.text);
		++*bad;
	}
	disk_crash();
	return came;
}

static void
check_faults(enum disk_fault fault, const char *what)
{
	unsigned bad = 0, at = 1;

	for (bool came = true; came; at++) {
		came = false;
		for (uint64_t seed = 1; seed <= 5; seed++)
			came |= one_life(fault, at, seed * 1000 + at, &bad);
	}
	ok(bad == 0 && at > 30, "%s at each of %u writes and syncs", what,
	    at - 1);
}

/* false: the file is not that long. */
static bool
flip(long at)
{
	char path[200];
	bool there;
	FILE *f;
	int c;

	snprintf(path, sizeof path, "%s/raft.db", dir);
	f = fopen(path, "r+");
	fseek(f, at, SEEK_SET);
	c = fgetc(f);
	there = c != EOF;
	fseek(f, at, SEEK_SET);
	if (there)
		fputc(c ^ 0x10, f);
	fclose(f);
	return there;
}

/* A bit that changed in what the log holds is noticed, wherever it is. */
static void
check_damage(void)
{
	unsigned noticed = 0, harmless = 0, bad = 0;
	struct err err = ERR_INIT;
	struct raftlog *l;

	clean();
	disk_begin(1, DISK_CRASH, 0);
	raftlog_open(&l, dir, &err);
	raftlog_name(l, &(struct raftlog_node){ 5, 6 }, &err);
	write_all(l, &err);
	raftlog_close(l);
	for (long at = 0; flip(at); at += 47) {
		err = (struct err)ERR_INIT;
		if (is_whole(WRITES, &err))
			harmless++; /* free space */
		else if (err.code == ERR_MALFORMED)
			noticed++;
		else if (at >= 100) { /* before: the file's own kind */
			bad++;
			diag("byte %ld: %s", at, err.text);
		}
		flip(at);
	}
	ok(bad == 0 && noticed > 20, "of changed bits %u were noticed, %u lay "
	    "in free space", noticed, harmless);
	err = (struct err)ERR_INIT;
	ok(raftlog_set_aside(dir, &err) == ERR_NONE && is_whole(0, &err),
	    "a damaged file can be set aside: %s", err.text);
}

static void
check_owner(void)
{
	struct err err = ERR_INIT;
	struct raftlog *a, *b;

	clean();
	ok(raftlog_open(&a, dir, &err) == ERR_NONE, "opened: %s", err.text);
	ok(raftlog_open(&b, dir, &err) == ERR_BUSY, "by one at a time: %s",
	    err.text);
	raftlog_close(a);
}

int
main(void)
{
	if (mkdtemp(dir) == NULL)
		return 1;
	check_owner();
	disk_register();
	check_faults(DISK_CRASH, "nothing is lost when the power fails");
	check_faults(DISK_FULL, "a full disk harms nothing");
	check_faults(DISK_NO_SYNC, "a disk that does not sync is noticed");
	check_damage();
	clean();
	rmdir(dir);
	return tap_done();
}
