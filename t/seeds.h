/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What campaigns have in common: seeds from the command line, and those that
 * failed once, are played, each the same way every time.
 *
 *	NAME.t [--seeds N] [--from K] [--failures N] [--verbose]
 *
 * It ends at that many failures.  Who asks for a first seed plays none of those
 * that are kept.
 */
#ifndef ORC_T_SEEDS_H
#define ORC_T_SEEDS_H

#include <stdlib.h>
#include <time.h>

#include "tap.h"

/* true: every rule held.  What is counted is added to sum; digest tells one run
 * from another. */
typedef bool seeds_play(unsigned long seed, void *sum, uint64_t *digest,
    bool verbose);

struct seeds {
	unsigned long n, from, most;
	bool verbose;
	const unsigned long *kept; /* they failed once */
	size_t kepts;
	seeds_play *play;
	void *sum;
	clock_t began;
	unsigned failed;
};

static inline unsigned long
seeds_option(int argc, char **argv, const char *name, unsigned long value)
{
	for (int i = 1; i + 1 < argc; i++)
		if (strcmp(argv[i], name) == 0)
			return strtoul(argv[i + 1], NULL, 10);
	return value;
}

static inline void
seeds_run(struct seeds *s, int argc, char **argv)
{
	bool all = seeds_option(argc, argv, "--from", 0) == 0;
	uint64_t digest;
	unsigned old;

	s->n = seeds_option(argc, argv, "--seeds", s->n);
	s->from = all ? 1 : seeds_option(argc, argv, "--from", 1);
	s->most = seeds_option(argc, argv, "--failures", 5);
	s->verbose = argc > 1 && strcmp(argv[argc - 1], "--verbose") == 0;
	s->began = clock();
	for (size_t i = 0; all && i < s->kepts; i++)
		s->failed += !s->play(s->kept[i], s->sum, &digest, s->verbose);
	old = s->failed;
	if (all && s->kepts > 0)
		is_int(old, 0, "seeds that failed once: every rule held");
	for (unsigned long i = 0; i < s->n && s->failed < s->most; i++) {
		s->failed += !s->play(s->from + i, s->sum, &digest, s->verbose);
		fflush(stdout); /* a long run is read while it goes on */
	}
	is_int(s->failed - old, 0, "%lu seeds from %lu: every rule held", s->n,
	    s->from);
	diag("%.1f s of CPU", (double)(clock() - s->began) / CLOCKS_PER_SEC);
}

/* Once all is counted, for this counts on. */
static inline void
seeds_again(const struct seeds *s)
{
	uint64_t digest = 0, again = 0;

	if (s->failed > 0)
		return;
	s->play(s->from, s->sum, &digest, false);
	s->play(s->from, s->sum, &again, false);
	ok(digest == again, "the same seed gives the same run");
}

#endif
