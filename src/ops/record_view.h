/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Maps between cluster records and observed clusters, for one call. One record
 * can span several observed clusters: a former primary is a topology root too.
 */
#ifndef ORC_OPS_RECORD_VIEW_H
#define ORC_OPS_RECORD_VIEW_H

#include "control/record.h"
#include "ops/view.h"

/* The record that the root of an observed cluster belongs to, or NULL. */
const struct control_cluster_record *
view_record(struct op_call *c, const struct cluster_snap *snap);

/* The same, but only if the observed cluster contains the recorded primary. */
const struct control_cluster_record *
view_primary_record(struct op_call *c, const struct cluster_snap *snap);

/* The record that a hint of the form "id:N" names, or NULL. */
const struct control_cluster_record *
view_record_by_id(struct op_call *c, const char *hint);

/* The record that clusterHint names. NULL: the error was answered. */
const struct control_cluster_record *view_record_arg(struct op_call *c);

/* The record of a server. NULL: the error was answered. */
const struct control_cluster_record *
view_record_required(struct op_call *c, struct key key);

/* Fills in id, name, alias and domain, also if the primary was forgotten. */
struct cluster_info
view_record_info(struct op_call *c, const struct control_cluster_record *r);

/*
 * Call this before an operation that releases the server. If it is a former
 * primary, a successful answer then warns that its fence has ended.
 */
void view_warn_of_release(struct op_call *c, struct key key);

#endif
