/* SPDX-License-Identifier: Apache-2.0 */
/* The cache of parsed values: sharing, eviction and lifetime. */
#include "config.h"

#include "base/memo.h"

#include <pthread.h>

#include "tap.h"

static unsigned parsed, freed;
static const char *one;

static void
count_freed(void *counter)
{
	++*(unsigned *)counter;
}

static const void *
parse(const char *text, struct arena *a)
{
	parsed++;
	arena_defer(a, count_freed, &freed);
	return arena_strdup(a, text);
}

static void *
use_cache(void *arena)
{
	char text[] = "one";
	struct arena a;

	one = memo_parse(parse, text, arena);
	arena_init(&a);
	ok(memo_parse(parse, "one", &a) == one && parsed == 1,
	    "equal texts are parsed once");
	text[0] = 'O';
	is_str(memo_parse(parse, text, &a), "One",
	    "a text that has changed in place is parsed again");
	for (int i = 0; i < 200; i++) {
		memo_parse(parse, arena_printf(&a, "%100000d", i), &a);
		arena_reset(&a);
	}
	ok(parsed - freed < 30, "the cache is limited in bytes");
	arena_fini(&a);
	return NULL;
}

int
main(void)
{
	pthread_t thread;
	struct arena a;

	arena_init(&a);
	pthread_create(&thread, NULL, use_cache, &a);
	pthread_join(thread, NULL);
	is_str(one, "one", "a value outlives the cache");
	is_int(
	    parsed - freed, 1, "the other values are freed with their thread");
	arena_fini(&a);
	is_int(parsed - freed, 0, "the last one is freed with its arena");
	return tap_done();
}
