/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The search for a second writer. The write gate, the reconciler and the
 * planners differ only in the roles and the kinds of server that they count.
 */
#ifndef ORC_PLAN_RULES_WRITERS_H
#define ORC_PLAN_RULES_WRITERS_H

#include "plan/plan.h"

enum writer_kind {
	WRITER_ROOT = 1 << 0,	  /* no source, and in no group */
	WRITER_DETACHED = 1 << 1, /* likewise, with a detached channel */
	WRITER_REPLICA = 1 << 2,  /* below the server or its predecessor */
	WRITER_GROUP = 1 << 3,	  /* a Group Replication member */
	WRITER_OTHER = 1 << 4,	  /* a Galera node, or below a third server */
	WRITER_ANY = (1 << 5) - 1,
	WRITER_READ_ONLY_ROOT = 1 << 5, /* it may be a restarted primary */
	WRITER_UNREACHABLE = 1 << 6,	/* also count the last known state */
	/*
	 * Omit a reachable WRITER_REPLICA whose I/O thread is not stopped, or
	 * that fell behind while the server was in service.
	 */
	WRITER_UNLESS_RECEIVING = 1 << 7,
	/* Omit an empty or unused server, if "server" has transactions. */
	WRITER_UNLESS_EMPTY = 1 << 8,
};

/* A server without a record has the bit of ROLES. */
#define ROLE_BIT(role) (1u << (role))

struct writer_search {
	const struct world *world;
	const struct control_cluster_record *record; /* may be NULL */
	const struct member *server;	  /* that is to be the only writer */
	const struct member *predecessor; /* may be NULL */
};

/*
 * Whether b is another member of the recorded cluster. Without a record:
 * whether it shares the topology or the alias.
 */
bool writer_is_related(const struct writer_search *q, const struct member *b);
/* The first related server with one of the roles and kinds, or NULL. */
const struct member *find_other_writer(
    const struct writer_search *q, unsigned roles, unsigned kinds);

/*
 * Whether m is a co-primary, and the other co-primary is reachable, read-only,
 * and has no transaction that m lacks.
 */
bool has_passive_co_primary(const struct world *w, const struct member *m);

/*
 * Whether a recorded replica has not answered since the daemon started. It may
 * have been promoted while no daemon was running. "row" and "m" may be NULL.
 */
bool member_is_unobserved(const struct world *w,
    const struct control_cluster_member *row, const struct member *m);

#endif
