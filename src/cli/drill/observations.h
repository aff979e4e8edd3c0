/* SPDX-License-Identifier: Apache-2.0 */
/* What the clients of a drill see together: commits, errors and pauses. Pure.
 */
#ifndef ORC_CLI_DRILL_OBSERVATIONS_H
#define ORC_CLI_DRILL_OBSERVATIONS_H

#include "base/buf.h"
#include "base/clock.h"

/* The last code also counts all further ones. */
enum { ERROR_CODES_MAX = 16 };

struct error_counts {
	struct {
		unsigned code;
		uint64_t count;
	} at[ERROR_CODES_MAX];
	size_t codes;
};

/* A time in which no client's commit was acknowledged. */
struct pause {
	mono_t began, ended;
	bool unfinished; /* the drill has ended first */
	/* Also those that other clients get before their own next commit. */
	struct error_counts errors;
};

/* There are 16 buckets for each power of two of microseconds. */
enum { LATENCY_BUCKETS = 16 * 40 };

struct observations {
	dur_t shortest_pause; /* a shorter gap counts only if it has an error */
	mono_t began, last_commit, ended;
	uint64_t acknowledged, unknown, errors;
	struct error_counts since_last_commit;
	uint64_t latency[LATENCY_BUCKETS];
	dur_t longest_latency;
	struct pause *pause;
	size_t pauses;
};

void observe_commit(struct observations *o, mono_t at, dur_t latency);
/* own_commit: the last one of the client that has got the error. */
void observe_error(struct observations *o, unsigned code,
    bool is_outcome_unknown, mono_t own_commit);
void observe_end(struct observations *o, mono_t at);

/* The latency that so many percent of the commits have met, within 7%. */
dur_t observed_latency(const struct observations *o, unsigned percent);
dur_t observed_longest_pause(const struct observations *o);

#endif
