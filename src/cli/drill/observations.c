/* SPDX-License-Identifier: Apache-2.0 */
/* See observations.h. */
#include "config.h"

#include "cli/drill/observations.h"

#include "base/mem.h"

enum { STEPS = 16 }; /* buckets for each power of two */

static size_t
bucket_of(dur_t latency)
{
	uint64_t us = latency.us > 0 ? (uint64_t)latency.us : 0;
	size_t shift = 0;

	while (us >> shift >= 2 * (uint64_t)STEPS)
		shift++;
	return (shift * STEPS) + (us >> shift);
}

static dur_t
upper_bound_of(size_t bucket)
{
	size_t shift = bucket < STEPS ? 0 : (bucket / STEPS) - 1;

	return DUR_US(((bucket - (shift * STEPS) + 1) << shift) - 1);
}

static void
count_error(struct error_counts *counts, unsigned code)
{
	size_t i = 0;

	while (i < counts->codes && counts->at[i].code != code &&
	       i + 1 < ERROR_CODES_MAX)
		i++;
	if (i == counts->codes)
		counts->at[counts->codes++].code = code;
	counts->at[i].count++;
}

/* Ends the gap since the last commit. Returns its pause, or NULL. */
static struct pause *
end_gap(struct observations *o, mono_t at)
{
	if (mono_sub(at, o->last_commit).us < o->shortest_pause.us &&
	    o->since_last_commit.codes == 0)
		return NULL;
	o->pause = mem_resize(o->pause, o->pauses + 1, sizeof *o->pause);
	o->pause[o->pauses] = (struct pause){ .began = o->last_commit,
		.ended = at,
		.errors = o->since_last_commit };
	o->since_last_commit = (struct error_counts){ 0 };
	return &o->pause[o->pauses++];
}

void
observe_commit(struct observations *o, mono_t at, dur_t latency)
{
	size_t bucket = bucket_of(latency);

	o->acknowledged++;
	o->latency[bucket < LATENCY_BUCKETS ? bucket : LATENCY_BUCKETS - 1]++;
	if (latency.us > o->longest_latency.us)
		o->longest_latency = latency;
	/* Threads can report in another order than they have read the clock. */
	if (at.us < o->last_commit.us)
		return;
	end_gap(o, at);
	o->last_commit = at;
}

void
observe_error(struct observations *o, unsigned code, bool is_outcome_unknown,
    mono_t own_commit)
{
	struct pause *last = o->pauses > 0 ? &o->pause[o->pauses - 1] : NULL;
	bool is_still_paused = last != NULL && own_commit.us < last->ended.us;

	o->errors++;
	o->unknown += is_outcome_unknown;
	count_error(
	    is_still_paused ? &last->errors : &o->since_last_commit, code);
}

void
observe_end(struct observations *o, mono_t at)
{
	struct pause *last;

	o->ended = at.us > o->last_commit.us ? at : o->last_commit;
	last = end_gap(o, o->ended);
	if (last != NULL)
		last->unfinished = true;
}

dur_t
observed_latency(const struct observations *o, unsigned percent)
{
	uint64_t faster = 0;

	for (size_t i = 0; i < LATENCY_BUCKETS; i++) {
		faster += o->latency[i];
		if (faster * 100 >= o->acknowledged * percent &&
		    upper_bound_of(i).us < o->longest_latency.us)
			return upper_bound_of(i);
	}
	return o->longest_latency;
}

dur_t
observed_longest_pause(const struct observations *o)
{
	dur_t longest = DUR_ZERO;

	for (size_t i = 0; i < o->pauses; i++) {
		dur_t length = mono_sub(o->pause[i].ended, o->pause[i].began);

		if (length.us > longest.us)
			longest = length;
	}
	return longest;
}
