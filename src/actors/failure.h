/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A server that something is wrong with, as it is published right now: what a
 * recovery is judged by, and registered with.
 */
#ifndef ORC_ACTORS_FAILURE_H
#define ORC_ACTORS_FAILURE_H

#include "actors/discovery/cluster.h"
#include "actors/discovery/cluster_watch.h"
#include "actors/state/control.h"
#include "recovery/hook.h"
#include "recovery/judge.h"

/* Open from failure_open() to failure_close(); texts live as long. */
struct failure {
	struct arena arena;
	const struct cluster_snap *snap; /* NULL: the server is not shown */
	const struct control_shared *control;
	const struct config_shared *config;
	const struct member *m;
	const struct analysis *an;
	struct verdict verdict;
	struct key key;
	const char *cluster; /* name */
	const char *alias;   /* the name when there is none */
	const char *replicas; /* host:port, by commas */
	struct keys in_flight; /* for struct brake; set by the caller */
};

/* false: it is not shown, or not analysed; close it all the same. */
bool failure_open(struct failure *f, struct ctx *ctx, struct key key);
void failure_close(struct failure *f);

/* What people call a cluster: its name when there is no alias. */
const char *failure_alias(const struct control *c,
    const struct cluster_snap *snap);

/*
 * May it be recovered?  code: what it is judged as, which for forced recoveries
 * need not be what is published.  Texts live in f.
 */
bool failure_judge(struct failure *f, struct ctx *ctx, enum analysis_code code,
    bool forced, struct judgement *j);

/* Whoever replaces it, were it dead: is that for us to do, or for people? */
bool failure_is_ours(const struct failure *f, const struct ctx *ctx);

/*
 * It is in downtime because of a recovery that failed in the end: the next attempt
 * does not mind.
 */
bool failure_is_retried(const struct control *c, struct key key);

/* What hooks are told about a recovery; texts in a, and as long as c lives. */
void failure_values(struct hook_values *v, struct ctx *ctx,
    const struct control *c, const struct control_recovery *r,
    const struct config *config, struct arena *a);

/* It has the downtime of one that a recovery lost. */
void failure_lose(struct ctx *ctx, struct key key);

/* "unix nanoseconds:64 hex". */
const char *failure_uid(struct ctx *ctx, struct arena *a);

#endif
