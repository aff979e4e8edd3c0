/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Nobody can be written to, though a primary is there: whoever took its place is lost,
 * and it is kept read-only, for clients may have written to the other.  Pure.
 *
 * The planner decides whether it may have its place again (plan/failover/promotion/make_take_back.c).
 */
#ifndef ORC_RECOVERY_VACANCY_H
#define ORC_RECOVERY_VACANCY_H

#include "plan/plan.h"

struct vacancy {
	struct key lost;
	enum err_code code; /* NONE: the old one may take its place again */
	const char *why;    /* it may not; "" */
	const char *cure;   /* what a person can type */
};

/* Whether an automatic failback is still considered; later an operator decides. */
bool vacancy_is_recent(const struct control_cluster_tenure *t, wall_t now);
/* Like vacancy_find(), without planning the failback. */
bool vacancy_exists(const struct world *w, struct key old);
/* false: old's place is not vacant.  w has both; texts are in a. */
bool vacancy_find(struct vacancy *v, const struct world *w, struct key old,
    struct arena *a);

#endif
