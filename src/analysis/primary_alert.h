/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Cheap tests for single servers, which the analysis, the list of problems and
 * the cluster status (status/status.h) share. Pure.
 */
#ifndef ORC_ANALYSIS_PRIMARY_ALERT_H
#define ORC_ANALYSIS_PRIMARY_ALERT_H

#include "control/record.h"

/* The writable topology roots of a cluster, other than its recorded primary. */
struct keys alert_other_writers(const struct control *c,
    const struct control_cluster_record *r, struct arena *a);

/* Whether the server is such a root, or the recorded primary beside one. */
bool
alert_has_multiple_writers(const struct control *c, const struct member *m);

/* Names those servers and the resolving command; NULL if there are none. */
const char *alert_multiple_writers_text(const struct control *c,
    const struct control_cluster_record *r, struct arena *a);

/* Why a read-only recorded primary waits for an operator; NULL if unknown. */
const char *alert_read_only_cause(
    const struct control *c, const struct instance *in, struct arena *a);

/* Whether the server waits for more semi-sync replicas than it has. */
bool alert_commits_blocked(const struct instance *in);
/* Whether a commit has waited for seconds, although it has enough of them. */
bool alert_commit_is_stuck(const struct member *m);
bool
alert_is_rewound_primary(const struct control *c, const struct instance *in);
bool
alert_is_read_only_primary(const struct control *c, const struct member *m);
/* Whether read_only is off, and something else keeps clients from writing. */
bool alert_is_blocked_primary(const struct control *c, const struct member *m);

/*
 * The entry for "Problems" of a primary, former primary or lost replica; NULL
 * if there is none. It is the code of the status condition, with underscores.
 */
const char *alert_problem(const struct control *c, const struct member *m);

/* "host:port" as the -i flag takes it, with an IPv6 address in brackets. */
const char *alert_server_text(struct key key, struct arena *a);
/* The same for a list, separated by commas. */
const char *alert_servers_text(struct keys keys, struct arena *a);

#endif
