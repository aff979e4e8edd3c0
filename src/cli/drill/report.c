/* SPDX-License-Identifier: Apache-2.0 */
/* The result of a drill, as text, as JSON and as an exit status. */
#include "config.h"

#include <inttypes.h>

#include "base/json.h"
#include "base/text.h"
#include "cli/drill/drill.h"

enum { RANGES_IN_TEXT = 20 };

static double
seconds(dur_t d)
{
	return (double)d.us / 1e6;
}

static double
milliseconds(dur_t d)
{
	return (double)d.us / 1e3;
}

static double
rate_of(const struct observations *seen)
{
	dur_t length = mono_sub(seen->ended, seen->began);

	return length.us > 0 ? (double)seen->acknowledged / seconds(length) : 0;
}

/* Why the drill proves nothing; "" if it does. */
static const char *
why_unverified(const struct drill *d)
{
	if (!d->verification.complete)
		return d->verification.error.text;
	if (d->seen.acknowledged == 0)
		return "no commit was acknowledged";
	return d->switchover_error.text;
}

enum drill_status
drill_status(const struct drill *d)
{
	const struct verification *v = &d->verification;

	if (v->lost.count > 0 || v->duplicated.count > 0)
		return DRILL_WRONG_ROWS;
	if (why_unverified(d)[0] != '\0')
		return DRILL_UNVERIFIED;
	if (d->options.max_pause.us > 0 &&
	    observed_longest_pause(&d->seen).us > d->options.max_pause.us)
		return DRILL_LONG_PAUSE;
	return d->table_may_exist ? DRILL_TABLE_REMAINS : DRILL_PASSED;
}

/* ---- text ---- */

static void
pause_text(
    struct buf *out, const struct observations *seen, const struct pause *p)
{
	buf_printf(out, "  At %.2f s: %.3f s%s",
	    seconds(mono_sub(p->began, seen->began)),
	    seconds(mono_sub(p->ended, p->began)),
	    p->unfinished ? ", until the end" : "");
	for (size_t i = 0; i < p->errors.codes; i++)
		buf_printf(out, "%s error %u: %" PRIu64, i == 0 ? ";" : ",",
		    p->errors.at[i].code, p->errors.at[i].count);
	buf_str(out, "\n");
}

static void
rows_text(struct buf *out, const char *heading, const struct wrong_rows *rows)
{
	text_line(out, "%s: %" PRIu64, heading, rows->count);
	for (size_t i = 0; i < rows->ranges && i < RANGES_IN_TEXT; i++) {
		const struct row_range *r = &rows->range[i];

		if (r->first == r->last)
			text_line(out, "  Client %u: row %" PRIu64, r->client,
			    r->first);
		else
			text_line(out,
			    "  Client %u: rows %" PRIu64 " to %" PRIu64,
			    r->client, r->first, r->last);
	}
	if (rows->ranges > RANGES_IN_TEXT)
		text_line(out, "  -json lists more");
}

static void
report_text(const struct drill *d, struct buf *out)
{
	const struct observations *seen = &d->seen;
	const struct verification *v = &d->verification;

	text_line(out,
	    "Acknowledged commits: %" PRIu64 " in %.1f s (%.0f a second)%s",
	    seen->acknowledged, seconds(mono_sub(seen->ended, seen->began)),
	    rate_of(seen),
	    d->was_interrupted ? "; the drill was ended early" : "");
	text_line(out,
	    "Commit latency: median %.1f ms, 99th percentile %.1f ms, longest %.1f ms",
	    milliseconds(observed_latency(seen, 50)),
	    milliseconds(observed_latency(seen, 99)),
	    milliseconds(seen->longest_latency));
	text_line(out, "Pauses: %zu, with %" PRIu64 " errors", seen->pauses,
	    seen->errors);
	for (size_t i = 0; i < seen->pauses; i++)
		pause_text(out, seen, &seen->pause[i]);
	if (v->complete) {
		text_line(out, "Verified on: %s", v->server.name);
		text_line(out,
		    "Commits of unknown outcome: %" PRIu64 ", of which %" PRIu64
		    " are in the table",
		    seen->unknown, v->unknown_present);
		rows_text(out, "Lost rows", &v->lost);
		rows_text(out, "Duplicated rows", &v->duplicated);
	}
	switch (drill_status(d)) {
	case DRILL_WRONG_ROWS:
		text_line(out, "FAILED: rows are lost or duplicated");
		break;
	case DRILL_LONG_PAUSE:
		text_line(out, "FAILED: a pause was longer than %g s",
		    seconds(d->options.max_pause));
		break;
	case DRILL_TABLE_REMAINS:
		text_line(out,
		    "FAILED: the rows are correct, but the table %s remains",
		    d->table);
		break;
	case DRILL_PASSED:
		text_line(out,
		    "PASSED: each acknowledged row is on the primary once");
		break;
	default: text_line(out, "NOT VERIFIED: %s", why_unverified(d));
	}
}

/* ---- JSON ---- */

static void
pause_json(
    struct json *w, const struct observations *seen, const struct pause *p)
{
	json_obj(w);
	json_kdouble(w, "AtSeconds", seconds(mono_sub(p->began, seen->began)));
	json_kdouble(w, "Seconds", seconds(mono_sub(p->ended, p->began)));
	json_kbool(w, "Unfinished", p->unfinished);
	json_key(w, "Errors");
	json_arr(w);
	for (size_t i = 0; i < p->errors.codes; i++) {
		json_obj(w);
		json_kuint(w, "Code", p->errors.at[i].code);
		json_kuint(w, "Count", p->errors.at[i].count);
		json_end(w);
	}
	json_end(w);
	json_end(w);
}

static void
rows_json(struct json *w, const char *key, const struct wrong_rows *rows)
{
	json_key(w, key);
	json_obj(w);
	json_kuint(w, "Count", rows->count);
	json_key(w, "Ranges");
	json_arr(w);
	for (size_t i = 0; i < rows->ranges; i++) {
		json_obj(w);
		json_kuint(w, "Client", rows->range[i].client);
		json_kuint(w, "First", rows->range[i].first);
		json_kuint(w, "Last", rows->range[i].last);
		json_end(w);
	}
	json_end(w);
	json_end(w);
}

static void
report_json(const struct drill *d, struct buf *out)
{
	static const char *const results[] = { [DRILL_PASSED] = "passed",
		[DRILL_UNVERIFIED] = "not-verified",
		[DRILL_WRONG_ROWS] = "wrong-rows",
		[DRILL_LONG_PAUSE] = "long-pause",
		[DRILL_TABLE_REMAINS] = "table-remains" };
	const struct observations *seen = &d->seen;
	const struct verification *v = &d->verification;
	struct json w;

	json_init(&w, out);
	json_obj(&w);
	json_kstr(&w, "Result", results[drill_status(d)]);
	json_kstr(&w, "Error", why_unverified(d));
	json_kdouble(
	    &w, "Seconds", seconds(mono_sub(seen->ended, seen->began)));
	json_kbool(&w, "EndedEarly", d->was_interrupted);
	json_kuint(&w, "Acknowledged", seen->acknowledged);
	json_kdouble(&w, "CommitsPerSecond", rate_of(seen));
	json_kdouble(
	    &w, "MedianLatencySeconds", seconds(observed_latency(seen, 50)));
	json_kdouble(
	    &w, "P99LatencySeconds", seconds(observed_latency(seen, 99)));
	json_kdouble(
	    &w, "LongestLatencySeconds", seconds(seen->longest_latency));
	json_kuint(&w, "Errors", seen->errors);
	json_kuint(&w, "Unknown", seen->unknown);
	json_kdouble(
	    &w, "LongestPauseSeconds", seconds(observed_longest_pause(seen)));
	json_key(&w, "Pauses");
	json_arr(&w);
	for (size_t i = 0; i < seen->pauses; i++)
		pause_json(&w, seen, &seen->pause[i]);
	json_end(&w);
	if (v->complete) {
		json_kstr(&w, "VerifiedOn", v->server.name);
		json_kuint(&w, "UnknownPresent", v->unknown_present);
		rows_json(&w, "Lost", &v->lost);
		rows_json(&w, "Duplicated", &v->duplicated);
	}
	json_end(&w);
	buf_str(out, "\n");
}

void
drill_report(const struct drill *d, struct buf *out)
{
	if (d->options.json)
		report_json(d, out);
	else
		report_text(d, out);
}
