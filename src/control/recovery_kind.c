/* SPDX-License-Identifier: Apache-2.0 */
/* Kinds of recovery as a table. */
#include "config.h"

#include "control/recovery_kind.h"

#include <assert.h>
#include <string.h>

static const struct {
	const char *name;
	int rank;
	bool whole;
} kinds[RECOVERY_KINDS] = {
	[RECOVERY_NONE] = { "", 0, false },
#define KIND(symbol, name, rank, whole) \
	[RECOVERY_##symbol] = { name, rank, whole },
#include "control/recovery_kind.def"
#undef KIND
};

const char *
recovery_kind_name(enum recovery_kind kind)
{
	assert((unsigned)kind < RECOVERY_KINDS);
	return kinds[kind].name;
}

enum recovery_kind
recovery_kind_named(const char *name)
{
	unsigned i = RECOVERY_KINDS;

	while (--i > RECOVERY_NONE && strcmp(kinds[i].name, name) != 0)
		;
	return (enum recovery_kind)i;
}

int
recovery_kind_rank(enum recovery_kind kind)
{
	assert((unsigned)kind < RECOVERY_KINDS);
	return kinds[kind].rank;
}

bool
recovery_kind_whole(enum recovery_kind kind)
{
	assert((unsigned)kind < RECOVERY_KINDS);
	return kinds[kind].whole;
}

bool
recovery_kind_promotes(enum recovery_kind kind)
{
	return kind == RECOVERY_PRIMARY || kind == RECOVERY_CO_PRIMARY;
}
