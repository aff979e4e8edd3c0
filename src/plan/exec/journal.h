/* SPDX-License-Identifier: Apache-2.0 */
/* What journal.c and journal_rest.c share, and nobody else needs. */
#ifndef ORC_PLAN_EXEC_JOURNAL_H
#define ORC_PLAN_EXEC_JOURNAL_H

#include "plan/exec/run_impl.h"

/* So long the new process tries to ask whether there is a new primary. */
enum { JOURNAL_ASK_S = 60, JOURNAL_VERSION = 3, JOURNAL_FIELDS = 7 };

/* An empty array unless the plan is at its point of no return, or beyond. */
void journal_pack_rest(const struct run *r, struct buf *b);
/*
 * p has the servers.  false: there is no rest, or it is malformed (c says which).
 * closed: the new primary is one for certain.
 */
bool journal_take_rest(struct pcur *c, struct plan *p,
    struct plan_request *request, bool *closed);

#endif
