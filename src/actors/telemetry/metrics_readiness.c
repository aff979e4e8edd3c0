/* SPDX-License-Identifier: Apache-2.0 */
/* Cached failover verdicts for /metrics; see exporter.h. */
#include "config.h"

#include <string.h>
#include <uthash.h>

#include "actors/outlook.h"
#include "actors/telemetry/exporter.h"
#include "base/mem.h"

#define SLICE_PAUSE DUR_MS(20)
/* Several scrapers share one evaluation of a fleet that needs several slices.
 */
#define REUSE_FOR DUR_S(5)
#define VALID_FOR DUR_S(600)

enum { SLICE_SERVERS = 250 };

struct readiness {
	UT_hash_handle hh;
	struct readiness_verdict verdict;
	mono_t evaluated; /* 0: never */
	bool due;
	char name[];
};

struct scrape {
	struct exporter *exporter;
	size_t servers;
};

static void
add_cluster(void *arg, const char *name, void *shared)
{
	const struct cluster_snap *snap = shared;
	size_t size = strlen(name) + 1;
	struct scrape *s = arg;
	struct readiness *r;

	s->servers += snap->n;
	HASH_FIND_STR(s->exporter->readiness, name, r);
	if (r != NULL)
		return;
	r = mem_zalloc(sizeof *r + size);
	memcpy(r->name, name, size);
	HASH_ADD_STR(s->exporter->readiness, name, r);
}

static void
evaluate(struct readiness *r, struct ctx *ctx, const struct cluster_snap *snap)
{
	struct outlook o;

	outlook_open(&o, ctx, snap);
	r->verdict = (struct readiness_verdict){ .fails_over = o.f.fails_over };
	for (size_t i = 0; i < o.f.concerns; i++)
		r->verdict.durability_warnings +=
		    concern_breaks_promise(o.f.concern[i].what);
	r->evaluated = act_now(ctx);
	r->due = false;
	outlook_close(&o);
}

void
readiness_continue(struct exporter *e, struct ctx *ctx)
{
	struct readiness *r, *next;
	size_t servers = 0;

	HASH_ITER(hh, e->readiness, r, next)
	{
		const struct cluster_snap *snap;

		if (!r->due)
			continue;
		if (servers >= SLICE_SERVERS) {
			act_after(ctx, SLICE_PAUSE, metrics_tick);
			return;
		}
		snap = board_get(ctx, BOARD_CLUSTER, r->name);
		if (snap != NULL && snap->n > 0) {
			servers += snap->n;
			evaluate(r, ctx, snap);
		} else {
			HASH_DEL(e->readiness, r);
			mem_free(r);
		}
		shared_unref(snap);
	}
}

void
readiness_begin_scrape(struct exporter *e, struct ctx *ctx)
{
	struct scrape s = { .exporter = e };

	board_each(ctx, BOARD_CLUSTER, add_cluster, &s);
	for (struct readiness *r = e->readiness; r != NULL; r = r->hh.next)
		r->due = s.servers <= SLICE_SERVERS || r->evaluated.us == 0 ||
			 mono_sub(act_now(ctx), r->evaluated).us > REUSE_FOR.us;
	readiness_continue(e, ctx);
}

const struct readiness_verdict *
readiness_get(
    struct exporter *e, struct ctx *ctx, const struct cluster_snap *snap)
{
	struct readiness *r;

	HASH_FIND_STR(e->readiness, snap->name, r);
	if (r == NULL || r->evaluated.us == 0 ||
	    mono_sub(act_now(ctx), r->evaluated).us > VALID_FOR.us)
		return NULL;
	return &r->verdict;
}

void
readiness_free(struct exporter *e)
{
	struct readiness *r = e->readiness, *next;

	HASH_CLEAR(hh, e->readiness);
	for (; r != NULL; r = next) {
		next = r->hh.next;
		mem_free(r);
	}
}
