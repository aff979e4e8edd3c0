/* SPDX-License-Identifier: Apache-2.0 */
/*
 * All sequences of record commands for three servers and three epochs: a
 * breadth-first search that checks the invariants after every command. States
 * with the same describe() text are expanded once.
 *
 *	record_sequences.t [N]
 *
 * A sequence has any number of recovery and promotion commands, and up to N
 * (default 1) commands that change a single member, from LOSE to FORGET.
 */
#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>

#include "base/mem.h"
#include "tap.h"
#include "unit/record_do.h"

enum { EPOCHS = 3 };

enum action {
	BEGIN,
	PROMOTE,
	NAME,
	ADOPT,
	CHOOSE,
	ABORT,
	SUCCEED,
	FAIL,
	CONVERGE,
	SETTLE,
	LOSE,
	RELEASE,
	REJOIN,
	FORGET,
	JOIN,
	ACTIONS
};

static const char *const action_names[ACTIONS] = { "begin", "promote", "name",
	"adopt", "choose", "abort", "succeed", "fail", "converge", "settle",
	"lose", "release", "rejoin", "forget", "join" };

struct state {
	UT_hash_handle hh;
	struct buf text;
	struct control *control;
	const struct state *parent; /* NULL: the initial state */
	enum action action;	    /* that led here from the parent */
	struct key server;
	unsigned member_commands; /* on the way here */
};

static void
enter(const struct control *c)
{
	control_unref(now_state);
	now_state = control_ref(c);
}

/* ROLES if the server is no member. */
static uint64_t
role_in(const struct control *c, struct key key)
{
	const struct control_cluster_member *m = record_member(c, key);

	return m != NULL ? m->role : ROLES;
}

static enum err_code
promote(struct key key, uint64_t epoch, enum tenure_cause cause)
{
	return DO(promote, .at = AT(0), .primary = key, .identity = key.host,
	    .epoch = epoch, .cause = cause, .fence = cause != CAUSE_ADOPTION,
	    .established = cause == CAUSE_ADOPTION);
}

static enum err_code
run(enum action action, struct key key)
{
	const struct control_cluster_record *r = record_by_id(now_state, 1);

	switch (action) {
	case BEGIN:
		/* Only a current or former primary can fail as a primary. */
		if (role_in(now_state, key) != ROLE_PRIMARY &&
		    role_in(now_state, key) != ROLE_FORMER_PRIMARY)
			return ERR_INVALID;
		return begin_failover(key, "");
	case PROMOTE: return promote(key, r->epoch, CAUSE_FAILOVER);
	case NAME: return name_successor(key, "");
	case ADOPT: return promote(key, r->epoch, CAUSE_ADOPTION);
	case CHOOSE: return promote(key, r->epoch, CAUSE_OPERATOR);
	case ABORT:
		return DO(abort_promotion, .at = AT(0), .primary = key,
		    .epoch = r->tenure);
	case SUCCEED:
	case FAIL: return end_failover(action == SUCCEED);
	case CONVERGE:
	case SETTLE:
		return DO(update_cluster, .at = AT(0), .cluster = 1,
		    .revision = r->revision, .identity = r->identity,
		    .progress = action == SETTLE ? PROGRESS_STABLE
						 : PROGRESS_CONVERGING);
	case LOSE: return DO(mark_lost, .at = AT(0), .key = key);
	case RELEASE: return DO(release_member, .at = AT(0), .key = key);
	case REJOIN:
		return DO(update_member, .at = AT(0), .key = key,
		    .epoch = r->epoch, .old_role = role_in(now_state, key),
		    .role = ROLE_REPLICA);
	case FORGET: return DO(forget, .at = AT(0), .key = key);
	default:
		return DO(join_cluster, .at = AT(0), .cluster = 1,
		    .members = { &key, 1 });
	}
}

/* Everything that decides the roles after later commands. */
static void
describe(const struct control_cluster_record *r, struct buf *b)
{
	const struct control_recovery *running =
	    control_recovery(now_state, r->recovery);
	const struct control_cluster_tenure *t;
	uint64_t progress = r->progress;

	buf_printf(b, "%s %s %" PRIu64 " %" PRIu64, roles(),
	    running != NULL ? running->failed.host : "-", r->epoch, progress);
	/* Earlier tenures matter only as far back as aborts can reach. */
	for (uint64_t epoch = r->tenure; epoch > 0; epoch--) {
		const struct control_cluster_member *demoted;
		struct control_iter it;

		record_tenures(now_state, 1, &it);
		while ((t = control_next(&it)) != NULL && t->epoch != epoch)
			;
		if (t == NULL)
			continue;
		buf_printf(b, "; %s %d", t->primary.host,
		    running != NULL && t->recovery == running->id);
		if (progress != PROGRESS_PROMOTING)
			return;
		progress = t->undo_progress;
		demoted = record_member(now_state, t->predecessor);
		buf_printf(b, " %s %d %" PRIu64 " %" PRIu64 " %" PRIu64,
		    t->predecessor.host,
		    demoted != NULL && demoted->since_epoch == epoch, epoch,
		    t->undo_role, progress);
	}
}

/* ---- invariants; each returns the violation, or NULL ---- */

static const char *
check_state(const struct control_cluster_record *r)
{
	size_t members = 0;

	for (size_t i = 0; i < SERVERS; i++) {
		uint64_t role = role_in(now_state, servers[i]);

		if (role == ROLES)
			continue;
		members++;
		if ((role == ROLE_PRIMARY) != key_eq(servers[i], r->primary))
			return "the recorded primary is not the only PRIMARY";
	}
	if (control_count(now_state, CONTROL_cluster_member) != members ||
	    control_count(now_state, CONTROL_cluster_server) != members)
		return "the index differs from the members";
	if (r->tenure > r->epoch ||
	    !key_eq(record_tenure(now_state, r)->primary, r->primary))
		return "the current tenure is not the primary's";
	if (control_recovery(now_state, r->recovery) !=
	    feature_blocking_recovery(now_state))
		return "the record does not name the running recovery";
	return NULL;
}

static const char *
check_change(const struct state *s, const struct control_cluster_record *r)
{
	const struct control *before = s->parent->control;
	const struct control_cluster_record *was = record_by_id(before, 1);
	bool releases =
	    s->action == RELEASE || s->action == REJOIN || s->action == FORGET;

	if (r->epoch < was->epoch || r->revision < was->revision)
		return "the epoch or revision decreased";
	if (s->action == ABORT)
		return was->progress == PROGRESS_PROMOTING
			   ? NULL
			   : "a finished promotion was aborted";
	if (r->epoch == was->epoch && (!key_eq(r->primary, was->primary) ||
					  (was->progress == PROGRESS_STABLE &&
					      r->progress != PROGRESS_STABLE)))
		return "a promotion began without a new epoch";
	for (size_t i = 0; i < SERVERS; i++) {
		uint64_t role = role_in(before, servers[i]);

		if (key_eq(servers[i], r->primary) ||
		    (releases && key_eq(servers[i], s->server)))
			continue;
		if ((role == ROLE_FORMER_PRIMARY ||
			(role == ROLE_PRIMARY && s->action != ADOPT)) &&
		    role_in(now_state, servers[i]) != ROLE_FORMER_PRIMARY)
			return "a demoted primary is not FORMER_PRIMARY";
	}
	return NULL;
}

/* Aborts the promotion that led to s. */
static const char *
check_abort(const struct state *s)
{
	const struct control *before = s->parent->control;
	const struct control_cluster_record *was = record_by_id(before, 1), *r;
	struct key failed =
	    record_tenure(s->control, record_by_id(s->control, 1))->predecessor;

	if (run(ABORT, s->server) != ERR_NONE)
		return "a new promotion cannot be aborted";
	r = record_by_id(now_state, 1);
	if (!key_eq(r->primary, was->primary) || r->tenure != was->tenure ||
	    r->progress != was->progress ||
	    strcmp(r->identity, was->identity) != 0)
		return "an abort did not restore the record";
	for (size_t i = 0; i < SERVERS; i++) {
		uint64_t role = role_in(before, servers[i]);

		/* The tenure does not store these roles of the failed server.
		 */
		if ((role == ROLE_LOST || role == ROLE_RELEASED) &&
		    key_eq(servers[i], failed) && !key_eq(failed, s->server))
			role = ROLE_REPLICA;
		if (role != ROLES && role_in(now_state, servers[i]) != role)
			return "an abort did not restore a role";
	}
	return NULL;
}

/* ---- the search ---- */

static struct state *states;
static unsigned applied[ACTIONS], violations;
static unsigned long member_commands_max = 1;

/* Queues now_state, unless an equivalent state is known. */
static void
remember(struct state s)
{
	struct state *known;

	describe(record_by_id(now_state, 1), &s.text);
	buf_printf(&s.text, "; %u", s.member_commands);
	HASH_FIND(hh, states, s.text.data, s.text.len, known);
	if (known != NULL) {
		buf_fini(&s.text);
		return;
	}
	known = mem_alloc(sizeof *known);
	*known = s;
	known->control = control_ref(now_state);
	HASH_ADD_KEYPTR(hh, states, known->text.data, known->text.len, known);
}

static void
try_action(const struct state *from, enum action action, struct key server)
{
	struct state s = { .parent = from, .action = action, .server = server };
	const struct control_cluster_record *r;
	const char *violation;

	s.member_commands =
	    from->member_commands + (action >= LOSE && action < JOIN);
	if (s.member_commands > member_commands_max)
		return;
	enter(from->control);
	if (run(action, server) != ERR_NONE || now_state == from->control)
		return;
	r = record_by_id(now_state, 1);
	if (r == NULL || r->epoch > EPOCHS)
		return;
	applied[action]++;
	/* db2 and db3 are interchangeable in the first command. */
	if (from->parent != NULL || !key_eq(server, DB(3)))
		remember(s);
	s.control = control_ref(now_state);
	violation = check_state(r);
	if (violation == NULL)
		violation = check_change(&s, r);
	if (violation == NULL && (action == PROMOTE || action == CHOOSE))
		violation = check_abort(&s);
	control_unref(s.control);
	if (violation == NULL || violations++ > 0)
		return;
	diag("%s", violation);
	for (const struct state *p = &s; p->parent != NULL; p = p->parent)
		diag("after %s %s", action_names[p->action], p->server.host);
}

int
main(int argc, char **argv)
{
	struct state *s, *next;

	if (argc > 1)
		member_commands_max = strtoul(argv[1], NULL, 10);
	reset_to_cluster();
	remember((struct state){ .parent = NULL });
	for (s = states; s != NULL && violations == 0; s = s->hh.next)
		for (unsigned action = 0; action < ACTIONS; action++) {
			bool of_cluster = action >= SUCCEED && action <= SETTLE;

			for (size_t i = 0; i < (of_cluster ? 1 : SERVERS); i++)
				try_action(s, (enum action)action, servers[i]);
		}
	is_int(violations, 0, "the invariants hold in %u states",
	    HASH_COUNT(states));
	for (unsigned action = 0; action < ACTIONS; action++)
		ok(applied[action] > 0, "%s: %u transitions",
		    action_names[action], applied[action]);
	s = states;
	HASH_CLEAR(hh, states);
	for (; s != NULL; s = next) {
		next = s->hh.next;
		control_unref(s->control);
		buf_fini(&s->text);
		mem_free(s);
	}
	control_unref(now_state);
	buf_fini(&result);
	return tap_done();
}
