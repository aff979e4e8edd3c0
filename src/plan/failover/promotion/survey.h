/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The members of a cluster, compared with the server that an operator wants to
 * promote: which transactions can be fetched, which are given up, and which
 * possible writers cannot be fenced. Each stage of the operation "promote"
 * makes a new survey. Pure.
 */
#ifndef ORC_PLAN_FAILOVER_SURVEY_H
#define ORC_PLAN_FAILOVER_SURVEY_H

#include "plan/make.h"
#include "topology/position/compare.h"

/* The transactions of one server that another server lacks. */
struct excess {
	enum { EXCESS_NONE, EXCESS_POSSIBLE, EXCESS_KNOWN } kind;
	const char *text; /* GTIDs or a binlog position; "" for EXCESS_NONE */
};

struct surveyed {
	const struct control_cluster_member *row;
	const char *name;
	/* As it is now, and before the operation. NULL: it was never probed. */
	const struct member *m, *found;
	bool reachable;
	bool released;	      /* it is, or replicates from, a released server */
	struct excess excess; /* over the candidate, after the fetch */
};

struct survey {
	struct making *m;
	const struct control_cluster_record *record;
	const struct control_baseline
	    *baseline; /* names errant replicas; or NULL */
	struct surveyed *member, *end;
	const struct surveyed *candidate;
	const struct surveyed *primary; /* recorded; NULL: it was forgotten */
	const struct surveyed *donor;	/* to fetch from; or NULL */
};

/* Fails unless the candidate is a reachable member of a recorded cluster. */
enum err_code
survey_open(struct survey *s, struct making *m, struct key candidate);
/* After the promotion, the errant replicas are those of the previous epoch. */
void survey_keep_errant(struct survey *s);
const struct surveyed *survey_find(const struct survey *s, struct key key);

/* The most advanced member that the candidate can fetch from; or NULL. */
const struct surveyed *survey_find_donor(const struct survey *s);
/* Sets s->donor, which may be NULL, and the excess of each member. */
void survey_compare(struct survey *s, const struct surveyed *donor);

/* These need survey_compare(). */
/* Whether x may have GTIDs that the candidate uses for other transactions. */
bool survey_shares_gtids(const struct survey *s, const struct surveyed *x);
/* Sets plan.candidate and plan.demoted. */
void survey_describe(const struct survey *s);
/* Sets plan.loss, plan.unfenced and plan.consent. DENIED: consent is missing.
 */
enum err_code survey_check_consent(const struct survey *s);

/* Whether the SQL thread is expected to apply the whole relay log soon. */
bool survey_can_apply(const struct survey *s, const struct surveyed *x);
/* Whether its history went backwards, so that its GTIDs may have been reused.
 */
bool survey_is_rewound(const struct survey *s, const struct surveyed *x);
/* Whether clients may have used it as a primary when the operation began. */
bool survey_was_writer(const struct survey *s, const struct surveyed *x);

#endif
