/* SPDX-License-Identifier: Apache-2.0 */
/* Local writes of a MariaDB replica; see errant_local.h. */
#include "config.h"

#include "topology/errant_local.h"

#include <stdlib.h>
#include <string.h>

/* SHOW VARIABLES may cut off a value at this length. */
enum { VARIABLE_TEXT_MAX = 1023 };

/* A baseline without entries. The empty text means that there is no baseline.
 */
#define EMPTY_BASELINE "none"

static struct mariadb_pos
parse(const char *text, struct arena *a)
{
	struct mariadb_pos pos;

	if (mariadb_pos_parse(&pos, text, a, NULL) != ERR_NONE)
		return (struct mariadb_pos){ NULL, 0 };
	return pos;
}

static bool
is_state_complete(const struct instance *in)
{
	return strlen(in->mariadb_binlog_state) < VARIABLE_TEXT_MAX;
}

struct mariadb_pos
errant_state(const struct instance *in, struct arena *a)
{
	return parse(is_state_complete(in) ? in->mariadb_binlog_state : "", a);
}

bool
errant_origin_reached(struct mariadb_pos pos, struct mariadb_gtid g)
{
	for (size_t i = 0; i < pos.n; i++)
		if (pos.at[i].domain == g.domain &&
		    pos.at[i].server == g.server)
			return pos.at[i].seq >= g.seq;
	return false;
}

/* The entries of pos from this server that "known" has not reached. */
static struct mariadb_pos
entries_beyond(struct mariadb_pos pos, uint64_t server_id,
    struct mariadb_pos known, struct arena *a)
{
	struct mariadb_gtid *at = arena_alloc(a, (pos.n + 1) * sizeof *at);
	size_t n = 0;

	for (size_t i = 0; i < pos.n; i++)
		if (pos.at[i].server == server_id &&
		    !errant_origin_reached(known, pos.at[i]))
			at[n++] = pos.at[i];
	return (struct mariadb_pos){ at, n };
}

/* A writable server with replicas can be a primary that has kept its source. */
static bool
is_plain_replica(const struct instance *in)
{
	return in->using_mariadb_gtid && instance_is_replica(in) &&
	       !in->wsrep_on && (in->read_only || in->replicas.n == 0);
}

/* False after a reset of the binary logs, and after a possible rebuild. */
static bool
is_same_log(
    const struct instance *now, const struct instance *before, struct arena *a)
{
	struct mariadb_pos is = errant_state(now, a);
	struct mariadb_pos was = errant_state(before, a);

	return now->server_id == before->server_id &&
	       entries_beyond(was, now->server_id, is, a).n == 0 &&
	       (now->uptime >= before->uptime ||
		   entries_beyond(is, now->server_id, was, a).n == 0);
}

const char *
errant_baseline_text(struct mariadb_pos own, struct arena *a)
{
	struct buf text = { 0 };

	if (own.n == 0)
		return EMPTY_BASELINE;
	mariadb_pos_text(own, &text);
	return arena_take_text(a, &text);
}

bool
errant_track_baseline(
    struct instance *now, const struct instance *before, struct arena *a)
{
	now->mariadb_own_baseline = now->mariadb_own_setup = "";
	/* After a promotion, replicas are compared with this state. */
	if (!is_plain_replica(now))
		return before != NULL && is_plain_replica(before);
	if (!is_state_complete(now))
		return false;
	/* The state may have been read before its last writes as a primary. */
	if (before != NULL && !is_plain_replica(before))
		return true;
	if (before != NULL && before->mariadb_own_baseline[0] != '\0' &&
	    is_same_log(now, before, a)) {
		now->mariadb_own_baseline =
		    arena_strdup(a, before->mariadb_own_baseline);
		now->mariadb_own_setup =
		    arena_strdup(a, before->mariadb_own_setup);
	} else {
		now->mariadb_own_baseline = errant_baseline_text(
		    entries_beyond(errant_state(now, a), now->server_id,
			(struct mariadb_pos){ NULL, 0 }, a),
		    a);
	}
	return false;
}

bool
errant_needs_setup(const struct instance *in)
{
	return in->mariadb_own_baseline[0] != '\0' &&
	       strcmp(in->mariadb_own_baseline, EMPTY_BASELINE) != 0 &&
	       in->mariadb_own_setup[0] == '\0';
}

static struct mariadb_pos
writes_after(const struct instance *in, const char *baseline, struct arena *a)
{
	if (baseline[0] == '\0')
		return (struct mariadb_pos){ NULL, 0 };
	return entries_beyond(
	    errant_state(in, a), in->server_id, parse(baseline, a), a);
}

struct mariadb_pos
errant_local_writes(const struct instance *in, struct arena *a)
{
	return writes_after(in,
	    in->mariadb_own_setup[0] != '\0' ? in->mariadb_own_setup
					     : in->mariadb_own_baseline,
	    a);
}

bool
errant_is_early_write(
    const struct instance *in, struct mariadb_gtid g, struct arena *a)
{
	return errant_origin_reached(parse(in->mariadb_own_baseline, a), g);
}

bool
errant_has_local_writes(const struct instance *in)
{
	struct arena a;
	bool found;

	arena_init(&a);
	found = errant_local_writes(in, &a).n > 0;
	arena_fini(&a);
	return found;
}

/* Runs at every poll, so it scans "domain-server-sequence,..." in place. */
static bool
has_origin(const char *position, uint64_t server_id)
{
	for (const char *at = strchr(position, '-'); at != NULL;) {
		if (strtoull(at + 1, NULL, 10) == server_id)
			return true;
		at = strchr(at, ',');
		at = at != NULL ? strchr(at, '-') : NULL;
	}
	return false;
}

static bool
is_state_outdated(const struct instance *in)
{
	struct arena a;
	bool outdated;

	if (in->mariadb_own_baseline[0] == '\0' ||
	    !has_origin(in->mariadb_binlog_pos, in->server_id))
		return false;
	arena_init(&a);
	outdated = writes_after(in, in->mariadb_own_baseline, &a).n == 0 &&
		   entries_beyond(parse(in->mariadb_binlog_pos, &a),
		       in->server_id, errant_state(in, &a), &a)
			   .n > 0;
	arena_fini(&a);
	return outdated;
}

bool
errant_needs_state(const struct instance *in, bool requested)
{
	return is_state_outdated(in) ||
	       (requested && errant_has_local_writes(in));
}
