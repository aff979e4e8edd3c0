/* SPDX-License-Identifier: Apache-2.0 */
/* The table of promotion_command.def. */
#include "config.h"

#include "control/promotion_command.h"

#include <stddef.h>
#include <string.h>

static const struct {
	const char *name, *planner;
	enum promotion_type type;
	unsigned waivers, optional;
} commands[PROMOTION_COMMANDS] = {
#define PROMOTION(symbol, name, type, planner, waivers, optional) \
	{ name, planner, PROMOTION_IS_##type, waivers, optional },
#include "control/promotion_command.def"
#undef PROMOTION
};

enum promotion_command
promotion_named(const char *name)
{
	for (int i = 0; i < PROMOTION_COMMANDS; i++)
		if (strcmp(commands[i].name, name) == 0)
			return (enum promotion_command)i;
	return PROMOTION_AUTOMATIC;
}

const char *
promotion_name(enum promotion_command command)
{
	return commands[command].name;
}

enum promotion_type
promotion_type(enum promotion_command command)
{
	return commands[command].type;
}

const char *
promotion_planner(enum promotion_command command)
{
	return commands[command].planner;
}

unsigned
promotion_waivers(enum promotion_command command, unsigned flags)
{
	return commands[command].waivers | (flags & commands[command].optional);
}
