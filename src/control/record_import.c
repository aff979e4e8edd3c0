/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Derives the cluster records from a state of feature level 1: replays the
 * recovery history, then corrects the roles by downtimes and tags.
 *
 * The history does not show what operators did afterwards. Fencing a server
 * that is in production again would cause an outage, so a member without
 * current evidence becomes a REPLICA, and the reconciler decides from probes.
 */
#include "config.h"

#include <string.h>

#include "control/control_recovery.h"
#include "control/feature.h"
#include "control/record_change.h"

/* Level 1 completed an interrupted promotion only within this time. */
#define RECENT DUR_S(3600)
/* Level 1 never ended a lost-in-recovery downtime sooner than this. */
#define EARLIEST_REJOIN DUR_S(60)

/* ---- replaying the history ---- */

/* Reads the next valid entry of a list of host:port by commas. */
static bool
next_key(const char **list, struct key *key, struct arena *a)
{
	while (**list != '\0') {
		size_t len = strcspn(*list, ",");

		*key = key_of_text(arena_strndup(a, *list, len), a);
		*list += len + ((*list)[len] != '\0');
		if (key_valid(*key))
			return true;
	}
	return false;
}

/* The listed servers join the cluster of the recovery's failed server. */
static enum err_code
join_listed(struct change *ch, const struct control_recovery *recovery,
    const char *list)
{
	struct key key;
	struct command_join_cluster join = { .at = recovery->began,
		.cluster = record_of(ch->c, recovery->failed)->id,
		.members = { .at = &key, .n = 1 },
		.owner = "" };
	enum err_code code = ERR_NONE;

	while (code == ERR_NONE && next_key(&list, &key, ch->arena))
		code = control_do_join_cluster(ch, &join);
	return code;
}

static enum err_code
replay_promotion(struct change *ch, const struct control_recovery *recovery)
{
	/* A new lineage: the failed server was the root of its own cluster. */
	enum err_code code = record_create(
	    ch, &(struct command_create_cluster){ .at = recovery->began,
		    .primary = recovery->failed,
		    .name = recovery->cluster,
		    .split = recovery->lineage == 0 });

	if (code == ERR_NONE)
		code = join_listed(ch, recovery, recovery->replicas);
	if (code == ERR_NONE)
		code = join_listed(ch, recovery, recovery->successor);
	if (code == ERR_NONE)
		code = record_recovery_begun(ch, recovery);
	if (code == ERR_NONE)
		code = record_recovery_promoted(ch, recovery, recovery->began);
	if (code == ERR_NONE)
		code = record_recoveries_ended(ch);
	/* An interrupted recovery may not have moved alias and domain. */
	if (code == ERR_NONE && recovery->successor[0] != '\0' &&
	    (recovery->successful ||
		control_alias_override(ch->c, recovery->successor) != NULL ||
		control_domain(ch->c, recovery->successor) != NULL))
		code = record_renamed(ch, recovery->successor);
	return code;
}

/* The recovery of an intermediate source can lose replicas too. */
static enum err_code
replay_losses(struct change *ch, const struct control_recovery *recovery)
{
	struct key key;
	struct command_create_cluster create = { .at = recovery->began,
		.primary = key_of_text(recovery->cluster, ch->arena),
		.name = recovery->cluster,
		.members = { .at = &key, .n = 1 } };
	const char *list = key_valid(create.primary) ? recovery->lost : "";
	enum err_code code = ERR_NONE;

	while (code == ERR_NONE && next_key(&list, &key, ch->arena))
		if (control_is_lost(ch->c, key))
			code = record_create(ch, &create);
	return code;
}

static enum err_code
replay_history(struct change *ch)
{
	const struct control_recovery *recovery;
	enum err_code code = ERR_NONE;
	struct control_iter it;

	control_each(ch->c, CONTROL_recovery, &it);
	while (code == ERR_NONE && (recovery = control_next(&it)) != NULL) {
		enum recovery_kind kind = recovery_kind_named(recovery->kind);

		if (recovery->successor[0] == '\0' && recovery->ended.us != 0)
			continue;
		code = recovery_kind_promotes(kind)
			   ? replay_promotion(ch, recovery)
			   : replay_losses(ch, recovery);
	}
	return code;
}

/* ---- correcting the result; callbacks of change_each() ---- */

struct import {
	const struct control *c;
	wall_t at;
};

static bool
is_recent(const struct import *im, wall_t time)
{
	return wall_sub(im->at, time).us < RECENT.us;
}

static bool
settle_tenure(void *arg, void *row)
{
	const struct import *im = arg;
	struct control_cluster_tenure *t = row;

	if (t->ended.us == 0 || (!t->completed && is_recent(im, t->ended)))
		return false;
	t->completed = true;
	/* A restart before the import must not restore old semi-sync values. */
	t->booted = im->at;
	return true;
}

/* Only settle_tenure() gives a tenure a start time after its end. */
bool
record_is_imported_former(
    const struct control *c, const struct control_cluster_member *m)
{
	const struct control_cluster_tenure *t;
	struct control_iter it;

	record_tenures(c, m->cluster, &it);
	while (
	    m->role == ROLE_FORMER_PRIMARY && (t = control_next(&it)) != NULL)
		if (key_eq(t->primary, m->key) && t->booted.us > m->since.us)
			return true;
	return false;
}

static bool
settle_record(void *arg, void *row)
{
	const struct import *im = arg;
	struct control_cluster_record *r = row;

	if (!record_tenure(im->c, r)->completed)
		return false;
	r->progress = PROGRESS_STABLE;
	return true;
}

static enum member_role
imported_role(const struct control *c, const struct control_cluster_member *m)
{
	const struct control_cluster_record *r = record_by_id(c, m->cluster);
	const struct control_downtime *downtime = control_downtime(c, m->key);

	/* An unfinished promotion may not have begun its downtimes yet. */
	if (r->progress != PROGRESS_STABLE && m->since_epoch == r->tenure &&
	    m->role != ROLE_REPLICA)
		return (enum member_role)m->role;
	/* It rejoined, an operator released it, or the downtime expired. */
	if (downtime == NULL)
		return ROLE_REPLICA;
	if (control_is_lost(c, m->key))
		return m->role == ROLE_FORMER_PRIMARY ||
			       control_tag(c, m->key, CONTROL_OLD_PRIMARY) !=
				   NULL
			   ? ROLE_FORMER_PRIMARY
			   : ROLE_LOST;
	/* An operator replaced the downtime. A rejoin removes the tags. */
	if (control_found_back(c, m->key) != NULL ||
	    (record_tenure(c, r)->cause == CAUSE_FAILOVER &&
		wall_sub(downtime->begin, m->since).us < EARLIEST_REJOIN.us))
		return (enum member_role)m->role;
	return ROLE_REPLICA;
}

/* These prefixes of tag values are the stored format of level 1. */
static enum divergence
tagged_divergence(const char *tag)
{
	static const char *const prefixes[DIVERGENCES] = {
		[DIVERGENCE_NONE] = "rejoinable",
		[DIVERGENCE_POSSIBLE] = "may have diverged",
		[DIVERGENCE_DIVERGED] = "diverged",
	};

	for (unsigned i = DIVERGENCE_NONE; i <= DIVERGENCE_DIVERGED; i++)
		if (strncmp(tag, prefixes[i], strlen(prefixes[i])) == 0)
			return (enum divergence)i;
	return DIVERGENCE_UNKNOWN;
}

static bool
settle_member(void *arg, void *row)
{
	const struct import *im = arg;
	struct control_cluster_member *m = row;
	const char *tag = control_found_back(im->c, m->key);

	if (m->role == ROLE_PRIMARY)
		return false;
	m->role = imported_role(im->c, m);
	if (m->role == ROLE_REPLICA) {
		m->demoted = m->demoted && is_recent(im, m->since);
		m->booted = m->demoted ? im->at : (wall_t){ 0 };
		return true;
	}
	m->demoted |= m->role == ROLE_FORMER_PRIMARY;
	m->marked = control_downtime(im->c, m->key) != NULL;
	if (tag != NULL) {
		m->divergence = tagged_divergence(tag);
		m->detail = m->divergence == DIVERGENCE_NONE ? "" : tag;
	}
	return true;
}

enum err_code
control_do_import_records(
    struct change *ch, const struct command_import_records *c)
{
	enum err_code code = change_check_owner(ch, c->owner);
	struct import im = { ch->c, c->at };
	size_t n;

	if (code != ERR_NONE || record_is_replicated(ch->c))
		return code;
	if (!c->provisional && c->owner[0] != '\0' &&
	    feature_blocking_recovery(ch->c) != NULL)
		return err_set(ch->err, ERR_BUSY,
		    "the feature level cannot be raised during a failover or switchover");
	for (unsigned i = 0; i < CONTROL_TABLES; i++)
		if (control_schema((enum control_table)i)->level ==
		    FEATURE_RECORDS)
			change_replace(ch, (enum control_table)i, NULL);
	if (!c->provisional)
		code = feature_set_level(ch, FEATURE_RECORDS, c->at);
	if (code == ERR_NONE)
		code = replay_history(ch);
	if (code == ERR_NONE)
		code = change_each(
		    ch, CONTROL_cluster_tenure, settle_tenure, &im, &n);
	if (code == ERR_NONE)
		code = change_each(
		    ch, CONTROL_cluster_record, settle_record, &im, &n);
	if (code == ERR_NONE)
		code = change_each(
		    ch, CONTROL_cluster_member, settle_member, &im, &n);
	return code;
}

enum err_code
record_import_again(struct change *ch, wall_t at)
{
	unsigned level = feature_level(ch->c);
	enum err_code code;

	CHANGE_TAKE(ch, setting, .name = SETTING_FEATURE_LEVEL);
	code = control_do_import_records(
	    ch, &(struct command_import_records){ .at = at, .owner = "" });
	if (code != ERR_NONE || level <= FEATURE_RECORDS)
		return code;
	return feature_set_level(ch, level, at);
}

const char *
record_imported_name(const struct control *c, const struct member *root,
    const struct member *members, size_t n, struct arena *a)
{
	char name[KEY_TEXT_MAX];

	if (control_alias_override(c, root->in->cluster_name) != NULL)
		return root->in->cluster_name;
	for (size_t i = 0; i < n; i++)
		if (members[i].in->is_co_primary &&
		    record_of(c, members[i].in->key) == NULL &&
		    control_alias_override(
			c, key_text(members[i].in->key, name)) != NULL)
			return arena_strdup(a, name);
	return root->in->cluster_name;
}
