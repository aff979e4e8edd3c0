/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Extra transactions that only drop temporary tables (rules/temporary_drops.h).
 * COMPARE reads the end of the binary log for the proof. RECONCILE_DROPS then
 * makes the GTIDs of the two servers agree.
 */
#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "mysql/rows.h"
#include "pgtid/binlog.h"
#include "plan/exec/run_impl.h"
#include "plan/rules/temporary_drops.h"
#include "topology/position/coord.h"

/*
 * A binary log cannot be read backwards. The server skips STRIDE events at a
 * time, and only the last two strides are fetched.
 */
enum { STRIDE = 10000, CHUNK = 500, FIRST_EVENT = 4, FILES_MAX = 16 };

struct drop_search {
	struct drop_proof proof;
	struct log_place next; /* where the next query begins */
	struct log_place previous_stride;
	unsigned files;
};

/* ---- the proof ---- */

static lane_fn on_skipped, on_events;

static const char *
quoted(struct lane *l, const char *text)
{
	struct buf b = { 0 };

	sql_quote(&b, text);
	return arena_take_text(&l->arena, &b);
}

/* On MariaDB, an event such as CREATE USER can contain a password. */
static void
query_events(struct lane *l, unsigned skip, int count, lane_fn *then)
{
	const struct log_place *next = &l->drops->next;

	lane_query(l, l->server,
	    arena_printf(&l->arena,
		"SHOW BINLOG EVENTS IN %s FROM %" PRId64 " LIMIT %" PRIu64
		", %d",
		quoted(l, next->at.file), next->at.pos, next->skip + skip,
		count),
	    lane_left(l), true, then);
}

static void
search_file(struct lane *l, const char *file)
{
	struct coord start = { arena_strdup(&l->arena, file), FIRST_EVENT,
		false };

	l->drops->next = (struct log_place){ .at = start };
	l->drops->previous_stride = l->drops->next;
	l->drops->proof.at = IN_SHARED;
	query_events(l, STRIDE, 1, on_skipped);
}

/* False: the step has ended. Without a proof, the server has diverged. */
static bool
open_events(struct lane *l, struct rows *rows)
{
	if (l->reply->code == ERR_NONE &&
	    rows_find_result(rows, l->reply->rows, "Event_type"))
		return true;
	if (l->reply->code == ERR_TIMEOUT || l->reply->code == ERR_UNREACHABLE)
		lane_fail(l, l->reply->code,
		    "cannot read the binary log %s: %s", l->drops->next.at.file,
		    l->reply->error);
	else
		run_compared(l, &l->drops->proof.extra);
	return false;
}

static void
move_past(struct drop_search *d, const struct rows *row)
{
	struct log_event e = {
		.type = rows_text(row, "Event_type"),
		.pos = strtoll(rows_text(row, "Pos"), NULL, 10),
		.end = strtoll(rows_text(row, "End_log_pos"), NULL, 10),
	};

	log_advance(&d->next, &e);
}

static void
on_skipped(struct lane *l)
{
	struct drop_search *d = l->drops;
	struct rows rows;

	if (!open_events(l, &rows))
		return;
	if (rows_next(&rows)) {
		d->previous_stride = d->next;
		d->next.skip += STRIDE;
		move_past(d, &rows);
		query_events(l, STRIDE, 1, on_skipped);
	} else {
		d->next = d->previous_stride;
		query_events(l, 0, CHUNK, on_events);
	}
}

/* On MariaDB, l->wanted_set is the gtid_binlog_state that was compared. */
static void
accept_proof(struct lane *l)
{
	const struct drop_proof *proof = &l->drops->proof;
	struct run_server *s = run_server(l->run, l->server);
	struct arena *a = &l->run->arena;

	if (sql_is_mariadb(run_in(l->run, l->server))) {
		s->state_with_drops = arena_strdup(a, l->wanted_set);
		s->state_without_drops =
		    drop_proof_state_before(proof, l->wanted_set, a);
		if (s->state_without_drops == NULL) {
			run_compared(l, &proof->extra);
			return;
		}
	}
	s->drops = arena_strdup(a, proof->extra.text);
	run_note(l->run,
	    "The extra transactions of %s only drop temporary tables: %.200s",
	    run_name(l->run, l->server), s->drops);
	run_compared(l, &(struct surplus){ .text = "" });
}

static void
on_events(struct lane *l)
{
	struct drop_search *d = l->drops;
	struct coord earlier;
	struct rows rows;
	int events = 0;

	if (!open_events(l, &rows))
		return;
	for (; rows_next(&rows); events++) {
		drop_proof_add(&d->proof, rows_text(&rows, "Event_type"),
		    rows_text(&rows, "Info"), &l->arena);
		move_past(d, &rows);
	}
	if (events == CHUNK && !d->proof.refuted)
		query_events(l, 0, CHUNK, on_events);
	else if (drop_proof_holds(&d->proof))
		accept_proof(l);
	else if (!d->proof.refuted && !d->proof.saw_shared &&
		 ++d->files < FILES_MAX &&
		 coord_previous_file(&earlier, &d->next.at, &l->arena, NULL) ==
		     ERR_NONE)
		search_file(l, earlier.file);
	else
		run_compared(l, &d->proof.extra);
}

void
run_prove_drops(struct lane *l, const struct surplus *extra)
{
	const struct instance *in = run_in(l->run, l->server);

	l->drops = arena_alloc(&l->arena, sizeof *l->drops);
	*l->drops = (struct drop_search){ 0 };
	if (extra->count <= STRIDE &&
	    drop_proof_init(&l->drops->proof, extra, in, &l->arena))
		search_file(l, in->self_coord.file);
	else
		run_compared(l, extra);
}

/* ---- RECONCILE_DROPS ---- */

static void
on_unlocked(struct lane *l)
{
	if (l->trouble.code == ERR_NONE)
		lane_done(l);
	else
		lane_fail(l, l->trouble.code,
		    "cannot remove the GTIDs of DROP TEMPORARY TABLE: %s. Repeat the rejoin",
		    l->trouble.text);
}

static void
on_reset(struct lane *l)
{
	err_clear(&l->trouble);
	if (l->reply->code != ERR_NONE)
		err_set(&l->trouble, l->reply->code, "%s",
		    l->reply->error != NULL ? l->reply->error
					    : err_name(l->reply->code));
	else
		run_before(l, BEFORE_GONE, l->server)->text =
		    "the binary logs were reset";
	lane_query(
	    l, l->server, "UNLOCK TABLES", lane_left(l), false, on_unlocked);
}

/*
 * MariaDB can lower gtid_binlog_state only after RESET MASTER. If a privileged
 * client has committed since the proof, the logs stay, and the SET fails. It is
 * one batch, which the server completes even if the daemon stops.
 */
static void
reset_binlog_state(struct lane *l, const struct run_server *s)
{
	const char *batch = arena_printf(&l->arena,
	    "FLUSH LOCAL TABLES WITH READ LOCK\n;\n"
	    "EXECUTE IMMEDIATE IF(@@global.gtid_binlog_state = %s, 'RESET "
	    "MASTER', 'DO 0')\n;\n"
	    "SET GLOBAL gtid_binlog_state = %s",
	    quoted(l, s->state_with_drops), quoted(l, s->state_without_drops));

	run_said(l, batch);
	lane_query(l, l->server, batch, lane_left(l), false, on_reset);
}

void
begin_reconcile_drops(struct lane *l)
{
	const struct step *step = lane_step(l);
	const struct run_server *former = run_server(l->run, step->to);

	if (former->drops == NULL)
		lane_nothing(l);
	else if (step->server == step->to)
		reset_binlog_state(l, former);
	else
		begin_inject_set(l, former->drops);
}
