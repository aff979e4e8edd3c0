/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Nobody can be written to, though a primary is there: whoever took its place is lost,
 * and it is kept read-only, for clients may have written to the other.  Pure.
 *
 * The planner decides whether it may have its place again (plan/failover/make_take_back.c).
 */
#ifndef ORC_RECOVERY_VACANCY_H
#define ORC_RECOVERY_VACANCY_H

#include "plan/plan.h"

struct vacancy {
	const struct control_recovery *r; /* that put the other one there */
	struct key lost;
	enum err_code code; /* NONE: the old one may take its place again */
	const char *why;    /* it may not; "" */
	const char *cure;   /* what a person can type */
};

/* false: old's place is not vacant.  w has both; texts are in a. */
bool vacancy_find(struct vacancy *v, const struct world *w, struct key old,
    struct arena *a);

#endif
