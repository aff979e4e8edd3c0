/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Partial probes: scheduled polls that repeat only some statements of the last
 * full probe. Their response is completed with the kept results of the others,
 * so that quick.h compares it like a full one.
 */
#ifndef ORC_MYSQL_PARTIAL_H
#define ORC_MYSQL_PARTIAL_H

#include "base/buf.h"
#include "base/pack.h"

enum probe_depth {
	DEPTH_LIVENESS,	  /* what failure detection needs, and the replicas */
	DEPTH_NEIGHBOURS, /* also rarely changed settings, and configured
			     queries */
	DEPTH_FULL,
};

struct partial {
	uint32_t text[DEPTH_FULL]; /* for interned() */
	uint32_t
	    included[DEPTH_FULL]; /* results of the full response, as bits */
	/* Columns of the first result that DEPTH_LIVENESS reads; 0: all. */
	uint64_t settings;
	/* The texts end with GRANTS_QUERY. Its result may have a password hash,
	 * so it is neither kept nor sent to raft peers. */
	bool watches_grants;
	unsigned results; /* 0: partial probes are not possible */
};

struct instance;
struct probe;
struct probe_memory;
struct quick;

/* Derives the partial probes from a full one, which found these facts. */
void partial_prepare(struct partial *partial, const struct probe *full,
    const struct instance *facts);

/*
 * Writes the complete response to out, with the given uptime if the response
 * has none. False: the response does not have the expected results.
 */
bool partial_complete(const struct quick *q, enum probe_depth depth,
    struct bin response, uint64_t uptime, struct buf *out);

/* Whether a response to a partial probe shows that the privileges have changed.
 */
bool partial_grants_changed(struct probe_memory *m, struct bin response);

#endif
