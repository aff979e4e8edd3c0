/* SPDX-License-Identifier: Apache-2.0 */
/*
 * CPU time of planning to move all replicas of a server, and of foreseeing what
 * comes of it, by how many there are: by GTID, and by file and position.  Then
 * what it costs to keep a journal of such an operation, which is packed whole
 * before each change.
 */
#include "config.h"

#include "bench.h"

#include "base/mem.h"
#include "plan/exec/run_impl.h"

enum { BIGGEST = 8000 };

static struct instance in[BIGGEST + 2];
static struct member m[BIGGEST + 2];
static const struct member *at[BIGGEST + 2];
static char host[BIGGEST + 2][16];

static void
make(size_t n, bool gtid)
{
	for (size_t i = 0; i < n; i++) {
		struct health *h = &m[i].health;

		instance_init(&in[i]);
		snprintf(host[i], sizeof host[i], "db%05zu", i);
		in[i].key = (struct key){ host[i], 3306 };
		in[i].version = "8.4.3";
		in[i].binlog_format = "ROW";
		in[i].log_bin = in[i].log_replica_updates = true;
		in[i].server_id = i + 1;
		in[i].self_coord = (struct coord){ "log.000001", 900, false };
		if (i > 0) {
			in[i].source_key = in[i == 1 ? 0 : 1].key;
			in[i].io_running = in[i].sql_running = true;
			in[i].io_state = in[i].sql_state = THREAD_RUNNING;
			in[i].seconds_behind = in[i].lag_seconds =
			    (struct nullint){ 0, true };
			in[i].exec_coord = in[i].read_coord =
			    in[0].self_coord;
		}
		if (gtid) {
			in[i].gtid_mode = "ON";
			in[i].supports_oracle_gtid = true;
			in[i].using_oracle_gtid = i > 0;
			in[i].executed_gtid_set =
			    "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-77";
		}
		h->last_attempted = h->last_checked = h->last_seen =
		    (wall_t){ 1000000 };
		h->error = "";
		m[i].in = &in[i];
		at[i] = &m[i];
	}
}

static void
measure(size_t replicas, bool gtid)
{
	const struct plan_policy policy = { .poll = DUR_S(5),
		.maintenance_lag = DUR_S(20), .lag = DUR_S(10),
		.read_limit = DUR_S(30), .side_by_side = 5 };
	const struct world w = { .at = at, .n = replicas + 2,
		.policy = &policy, .now = { 1000000 } };
	const struct plan_request r = { .op = "relocate-replicas",
		.server = { "db00001", 3306 }, .target = { "db00000", 3306 } };
	struct err err = ERR_INIT;
	struct lap made = lap_begin(), seen;
	enum err_code code;
	struct plan p;

	make(replicas + 2, gtid);
	made = lap_begin();
	plan_init(&p);
	code = plan_make(&p, &r, &w, &err);
	made = lap_end(made);
	seen = lap_begin();
	plan_foresee(&p, &w, &p.arena);
	seen = lap_end(seen);
	printf("%5zu replicas, %s: %7.2f ms to plan %7.2f ms to foresee"
	    " (%zu steps%s%s)\n", replicas, gtid ? "GTID    " : "position",
	    (double)made.cpu_ns / 1e6, (double)seen.cpu_ns / 1e6, p.steps,
	    code != ERR_NONE ? ": " : "", err.text);
	plan_fini(&p);
}

/* Threads and channel of each replica are remembered, one after the other. */
static void
measure_journal(size_t replicas)
{
	const struct plan_policy policy = { .poll = DUR_S(5) };
	const struct world w = { .at = at, .n = replicas + 2,
		.policy = &policy, .now = { 1000000 } };
	struct buf b = { 0 };
	uint64_t bytes = 0;
	struct run *r;
	struct plan p;
	struct lap l;

	make(replicas + 2, true);
	plan_init(&p);
	for (size_t i = 0; i < w.n; i++)
		plan_server(&p, &w, at[i]->in->key);
	r = run_new(&p, NULL, &w, (mono_t){ 1 });
	l = lap_begin();
	for (unsigned i = 0; i < 2 * replicas; i++) {
		run_before(&r->lane[0], i % 2 == 0 ? BEFORE_THREADS :
		    BEFORE_CHANNEL, i / 2 + 2);
		buf_reset(&b);
		journal_pack(r, &b);
		bytes += b.len;
	}
	l = lap_end(l);
	printf("%5zu replicas: %8.1f ms for all journals, %7.1f MB\n",
	    replicas, (double)l.cpu_ns / 1e6, (double)bytes / 1e6);
	buf_fini(&b);
	run_free(r);
	plan_fini(&p);
}

int
main(void)
{
	static const size_t size[] = { 10, 500, 1000, 2000, 4000, 8000 };

	for (size_t i = 0; i < MEM_COUNT(size); i++) {
		measure(size[i], true);
		measure(size[i], false);
	}
	for (size_t i = 0; i < 4; i++)
		measure_journal(size[i]);
	return 0;
}
