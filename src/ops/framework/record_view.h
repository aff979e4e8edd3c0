/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Maps between cluster records and observed clusters, for one call. One record
 * can span several observed clusters: a former primary is a topology root too.
 */
#ifndef ORC_OPS_RECORD_VIEW_H
#define ORC_OPS_RECORD_VIEW_H

#include "control/record.h"
#include "ops/framework/view.h"

/* The record that the root of an observed cluster belongs to, or NULL. */
const struct control_cluster_record *
view_record(struct op_call *c, const struct cluster_snap *snap);

/* The same, but only if the observed cluster contains the recorded primary. */
const struct control_cluster_record *
view_primary_record(struct op_call *c, const struct cluster_snap *snap);

/* The record that a hint of the form "id:N" names, or NULL. */
const struct control_cluster_record *
view_record_by_id(struct op_call *c, const char *hint);

/* The same, or by the "host:port" of a member, even one that was forgotten. */
const struct control_cluster_record *
view_record_by_hint(struct op_call *c, const char *hint);

/*
 * view_clusters() without the topologies of former primaries and lost replicas,
 * which belong to the cluster of their record.
 */
const struct cluster_snap **view_listed_clusters(struct op_call *c, size_t *n);

/* The members of a topology, then those that its cluster has left behind. */
struct founds view_members_with_left_behind(
    struct op_call *c, const struct cluster_snap *snap);

/* Reads ?format=json|words. false: the error was answered. */
bool view_format_arg(struct op_call *c, bool *as_text);

/* The record that clusterHint names. NULL: the error was answered. */
const struct control_cluster_record *view_record_arg(struct op_call *c);

/* The record of an alias, id, cluster name or member; or NULL. */
const struct control_cluster_record *
view_record_find(struct op_call *c, const char *hint);

/* The same. NULL: the error was answered. */
const struct control_cluster_record *
view_record_named(struct op_call *c, const char *hint);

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
