/* SPDX-License-Identifier: Apache-2.0 */
/* Changing cluster records; for src/control only. */
#ifndef ORC_CONTROL_RECORD_CHANGE_H
#define ORC_CONTROL_RECORD_CHANGE_H

#include "control/control_change.h"
#include "control/record.h"

/* A writable copy of a row that outlives changes to its table; NULL for NULL.
 */
void *record_copy(struct change *ch, enum control_table table, const void *row);
#define RECORD_COPY(ch, name, row)                     \
	((struct control_cluster_##name *)record_copy( \
	    (ch), CONTROL_cluster_##name, (row)))

/* Parses host:port by commas, leaving out malformed entries. */
struct keys record_parse_keys(const char *list, struct arena *a);

/* Checks the owner's term, and copies the record of a server into *r. */
enum err_code record_open(struct change *ch, struct key key, const char *owner,
    struct control_cluster_record **r);
/* Stores the record with its next revision. */
enum err_code record_put(struct change *ch, struct control_cluster_record *r);
/* Fails with BUSY: the command was based on an older record. */
enum err_code record_stale(struct change *ch, uint64_t id);
/* Like the command create_cluster, without a result. */
enum err_code
record_create(struct change *ch, const struct command_create_cluster *c);
/* Makes the server a member of r if necessary, and gives it the role. */
enum err_code
record_set_role(struct change *ch, const struct control_cluster_record *r,
    struct key key, enum member_role role, wall_t at);
void record_remove_member(struct change *ch, struct key key);
/* Removes all overrides of a record, and returns their number. */
size_t record_drop_policy(struct change *ch, uint64_t id);
enum err_code record_copy_policy(struct change *ch, uint64_t from, uint64_t to);

/* ---- effects of other commands on the records ---- */

/* A recovery was registered: its cluster enters PREPARING. */
enum err_code record_recovery_begun(
    struct change *ch, const struct control_recovery *recovery);
/* A recovery names a successor: starts its epoch, unless the executor did. */
enum err_code record_recovery_promoted(
    struct change *ch, const struct control_recovery *recovery, wall_t at);
/* Updates the records whose recovery has ended. */
enum err_code record_recoveries_ended(struct change *ch);
/* Alias and domain are now stored under the name of that server. */
enum err_code record_renamed(struct change *ch, const char *name);
/* Replaces all records by those that follow from the recovery history. */
enum err_code record_import_again(struct change *ch, wall_t at);

#endif
