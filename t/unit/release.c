/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The operation release-commits on MariaDB, against a scripted process list.
 * The model has one client, so it cannot show a commit that queues behind
 * another.
 */
#include "config.h"

#include <string.h>

#include "base/mem.h"
#include "mysql/rows.h"
#include "plan/exec/run.h"
#include "plan_scene.h"
#include "tap.h"

enum { ORDERS_MAX = 1000 };

struct primary {
	bool stuck; /* otherwise each wait is a new one, as under load */
	bool killed;
	bool alone; /* the last replica leaves, so FLUSH does not return */
	mono_t now; /* the first commit began to wait at 0 */
	struct buf log;
};

static void
put_process_list(const struct primary *p, struct buf *rows)
{
	static const char *const columns[] = { "Id", "User", "Command", "Time",
		"State" };
	const char *age = p->stuck && p->now.us >= DUR_S(1).us ? "1" : "0";
	const char *const list[][MEM_COUNT(columns)] = {
		{ "5", "repl", "Binlog Dump", "0",
		    "Master has sent all binlog to slave" },
		{ "7", "app", "Query", age,
		    "Waiting for semi-sync ACK from slave" },
		{ "8", "app", "Query", age, "Commit" },
	};
	size_t n = p->killed ? 1 : MEM_COUNT(list);

	rows_put_result(rows, columns, MEM_COUNT(columns), n);
	for (size_t i = 0; i < n; i++)
		for (size_t k = 0; k < MEM_COUNT(columns); k++)
			rows_put_value(rows, list[i][k], strlen(list[i][k]));
}

static void
obey(struct primary *p, const struct run_order *o, struct buf *rows)
{
	if (o->want == RUN_PAUSE)
		p->now = mono_add(p->now, o->limit);
	if (o->want != RUN_QUERY)
		return;
	if (strstr(o->text, "SHOW PROCESSLIST") != NULL)
		put_process_list(p, rows);
	if (strstr(o->text, "KILL 7") != NULL) {
		p->killed = true;
		buf_str(&p->log, "KILL;");
	}
	if (strstr(o->text, "FLUSH") != NULL)
		buf_str(&p->log, "FLUSH;");
}

static void
release(struct primary *p, const struct world *w)
{
	const struct member *m = w->at[0];
	struct plan_request request = { .op = "release-commits",
		.server = m->in->key };
	struct run_order order;
	struct plan plan;
	struct run *run;

	plan_init(&plan);
	ok(plan_make(&plan, &request, w, NULL) == ERR_NONE, "it is planned");
	run = run_new(&plan, &request, w, p->now);
	for (int i = 0; i < ORDERS_MAX && run_next(run, p->now, &order); i++) {
		bool hangs = p->alone && order.want == RUN_QUERY &&
			     strstr(order.text, "FLUSH") != NULL;
		struct buf rows = { 0 };

		obey(p, &order, &rows);
		if (hangs)
			p->now = mono_add(p->now, order.limit);
		run_feed(run, order.ticket,
		    &(struct run_reply){ .facts = m->in,
			.code = hangs ? ERR_TIMEOUT : ERR_NONE,
			.health = &m->health,
			.rows = { (uint8_t *)rows.data, rows.len } },
		    p->now);
		buf_fini(&rows);
	}
	ok(run_ended(run) && run_failed(run, NULL) == p->alone,
	    "it ends, and fails only without a replica");
	ok(p->now.us < DUR_S(2).us, "within 2 s");
	run_free(run);
	plan_fini(&plan);
}

int
main(void)
{
	char draw[] = "a > b", set[] = "a mariadb=0-7-9 waits=1,1";
	struct primary stuck = { .stuck = true }, busy = { 0 };
	struct primary alone = { .stuck = true, .alone = true };
	struct scene scene;

	scene_init(&scene);
	scene_draw(&scene, draw);
	scene_set(&scene, set);
	scene_place(&scene);

	release(&stuck, &scene.world);
	is_str(buf_text(&stuck.log), "KILL;FLUSH;",
	    "a commit that has just got stuck is ended before FLUSH");
	release(&busy, &scene.world);
	is_str(buf_text(&busy.log), "", "short waits are left alone");
	release(&alone, &scene.world);
	is_str(buf_text(&alone.log), "KILL;FLUSH;",
	    "a FLUSH that waits is not repeated");

	buf_fini(&alone.log);
	buf_fini(&stuck.log);
	buf_fini(&busy.log);
	scene_fini(&scene);
	return tap_done();
}
