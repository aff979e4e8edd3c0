/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Alerts that follow from the cluster record: several writable primaries, and
 * a read-only primary that waits for an operator. Pure.
 */
#ifndef ORC_ANALYSIS_PRIMARY_ALERT_H
#define ORC_ANALYSIS_PRIMARY_ALERT_H

#include "control/record.h"

/* The writable topology roots of a cluster, other than its recorded primary. */
struct keys alert_other_writers(const struct control *c,
    const struct control_cluster_record *r, struct arena *a);

/* Whether the server is such a root, or the recorded primary beside one. */
bool
alert_has_multiple_writers(const struct control *c, const struct instance *in);

/* Names those servers and the resolving command; NULL if there are none. */
const char *alert_multiple_writers_text(const struct control *c,
    const struct control_cluster_record *r, struct arena *a);

/*
 * The command for a recorded primary that is read-only after an operator has
 * chosen, restored or replaced it; NULL for any other server.
 */
const char *alert_read_only_text(
    const struct control *c, const struct member *m, struct arena *a);

/* What a rewound primary m[i] has lost, and the commands; NULL for any other.
 */
const char *alert_rewound_text(const struct control *c, const struct member *m,
    size_t n, size_t i, struct arena *a);

/*
 * Why an unreachable primary with "replicas" reachable replicas is not failed
 * over after a start of the daemon, and the command; NULL if it is not the
 * primary.
 */
const char *alert_unseen_text(const struct control *c, const struct member *m,
    uint32_t replicas, struct arena *a);

/* "host:port" as the -i flag takes it, with an IPv6 address in brackets. */
const char *alert_server_text(struct key key, struct arena *a);
/* The same for a list, separated by commas. */
const char *alert_servers_text(struct keys keys, struct arena *a);

#endif
