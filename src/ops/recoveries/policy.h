/* SPDX-License-Identifier: Apache-2.0 */
/* The per-cluster policy in responses; see doc/policy.md. */
#ifndef ORC_OPS_POLICY_H
#define ORC_OPS_POLICY_H

#include "ops/framework/record_view.h"

/* An array of the settings that are overridden for the cluster. */
void policy_overrides_json(
    struct op_call *c, struct json *w, const struct control_cluster_record *r);
/* The same as lines that start with "label". */
void policy_overrides_text(struct op_call *c, struct buf *out,
    const char *label, const struct control_cluster_record *r);

/* ReasonableReplicationLagSeconds in the cluster of that server. */
dur_t policy_lag_limit(struct op_call *c, struct key server);

/* A sentence about the settings that a new alias would change; or "". */
const char *policy_effect_of_alias(
    struct op_call *c, const char *cluster, const char *alias);

#endif
