/* SPDX-License-Identifier: Apache-2.0 */
/* A parameter that names a time, by a date or by its distance from now. */
#ifndef ORC_OPS_TIME_ARG_H
#define ORC_OPS_TIME_ARG_H

#include "ops/framework/call.h"

enum time_direction { TIME_PAST = -1, TIME_FUTURE = 1 };

/*
 * Reads a duration ("7d"), a date ("2030-01-31", at 00:00 UTC), or a date with
 * a time. The result must lie in the given direction from now. *time is unset
 * if the parameter is absent. false: the error was answered.
 */
bool time_arg(struct op_call *c, const char *name,
    enum time_direction direction, wall_t *time);

#endif
