/* SPDX-License-Identifier: Apache-2.0 */
/* See executed_mark.h. */
#include "config.h"

#include "plan/exec/executed_mark.h"

#include <string.h>

#include "base/sha256.h"

enum { PLAIN_MAX = 128, HASH_DIGITS = 16 };

static const char *
executed_of(const struct instance *in)
{
	return in->executed_gtid_set[0] != '\0' ? in->executed_gtid_set
						: in->mariadb_slave_pos;
}

static const char *
shorten(const char *set, char hash[SHA256_HEX_SIZE])
{
	if (strlen(set) <= PLAIN_MAX)
		return set;
	sha256_hex(hash, set, strlen(set));
	hash[HASH_DIGITS] = '\0';
	return hash;
}

const char *
executed_mark(const struct instance *in, struct arena *a)
{
	char hash[SHA256_HEX_SIZE];

	return arena_strdup(a, shorten(executed_of(in), hash));
}

bool
executed_mark_matches(const char *mark, const struct instance *in)
{
	char was[SHA256_HEX_SIZE], is[SHA256_HEX_SIZE];

	return strcmp(shorten(mark, was), shorten(executed_of(in), is)) == 0;
}
