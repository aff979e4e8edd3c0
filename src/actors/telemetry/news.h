/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What changed lately, for those who watch: pages in a browser above all.
 *
 * While somebody sends news_watch the actor "news" looks a few times a second at
 * what is published, and publishes itself what is other than before: each thing
 * once, with the number of its latest change.  Who has seen number n asks for
 * what is above it.  A thousand changes of one cluster are one piece of news; a
 * slow reader costs nothing.
 */
#ifndef ORC_ACTORS_TELEMETRY_NEWS_H
#define ORC_ACTORS_TELEMETRY_NEWS_H

#include "actors/app.h"
#include "topology/key.h"

enum news_kind {
	NEWS_CLUSTER,	/* its members, what is said of them, or it is gone */
	NEWS_ANALYSIS,	/* what is wrong with a cluster */
	NEWS_RECOVERY,	/* a recovery began, did a step, ended */
	NEWS_OPERATION, /* operations on servers: any of them */
	NEWS_CONTROL,	/* what operators said */
	NEWS_RAFT,	/* who leads, who is a member, who is connected */
	NEWS_KINDS,
};

enum {
	NEWS_MAX = 256, /* things that changed; older ones are forgotten */
	NEWS_WATCH_S = 60, /* news_watch holds for so long */
};

struct news_row {
	uint64_t number;
	enum news_kind kind;
	char name[KEY_TEXT_MAX]; /* of the cluster, uid of the recovery; or "" */
};

/* BOARD_NEWS, "news" */
struct news_snap {
	struct shared shared;
	/*
	 * Of the latest change that was forgotten: who saw no more than that has
	 * missed something.  It begins with the time of the start in us, so that
	 * numbers of another process are below it or above all.
	 */
	uint64_t forgotten;
	uint64_t latest;
	size_t n;
	struct news_row row[]; /* by number */
};

#endif
