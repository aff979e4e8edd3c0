/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The words with which orchestrator 3 begins its refusal of a request. Scripts
 * match them, so they precede the explanation when the request fails here.
 * They decide nothing: the planners alone accept or refuse a request.
 */
#ifndef ORC_PLAN_V3_REFUSAL_H
#define ORC_PLAN_V3_REFUSAL_H

#include "plan/plan.h"

/* The prefix is lead followed by phrase. A NULL phrase means no prefix. */
struct v3_refusal {
	const char *lead;   /* usually a function or command name */
	const char *phrase; /* may also occur in the explanation */
};

/* What is known about a request besides the topology. */
struct v3_request {
	const struct plan_request *request;
	bool noop; /* the process runs with -noop */
	/* A server outside the inventory that could not be probed, and why. */
	struct key unprobed;
	const char *probe_error;
};

/*
 * The first check of orchestrator 3 that the request fails in this world. Call
 * it before the operation changes anything. The texts are allocated in the
 * arena.
 */
struct v3_refusal v3_refusal_find(
    const struct v3_request *request, const struct world *w, struct arena *a);

/* The whole message for a probe that failed with this error. */
const char *
v3_refusal_probe(struct key key, const char *error, struct arena *a);

/* The prefix followed by the explanation, without repeating the phrase. */
const char *v3_refusal_message(
    struct v3_refusal refusal, const char *explanation, struct arena *a);

#endif
