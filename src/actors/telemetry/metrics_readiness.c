/* SPDX-License-Identifier: Apache-2.0 */
/* The cached status of each cluster for /metrics; see exporter.h. */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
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

/* Notices are counted per cluster, other conditions per server. */
struct condition_series {
	enum concern what;
	enum severity severity;
	const char *server; /* or "" */
	unsigned count;
};

struct readiness {
	UT_hash_handle hh;
	uint64_t id;	  /* of the record; 0: there is none */
	mono_t evaluated; /* 0: never */
	bool due, exists;
	struct arena arena; /* of the next two fields */
	const char *alias;
	struct condition_series *series;
	size_t series_n;
	bool holds[DIMENSIONS];
	unsigned durability_warnings;
	char label[]; /* cluster_id: the id, or the name of the topology */
};

struct alias_cache {
	struct arena arena;
	const struct duplicate_aliases *all;
};

struct scrape {
	struct exporter *exporter;
	const struct control *control;
	size_t servers;
};

static void
add_cluster(struct exporter *e, uint64_t id, const char *label)
{
	size_t size = strlen(label) + 1;
	struct readiness *r;

	HASH_FIND_STR(e->readiness, label, r);
	if (r == NULL) {
		r = mem_zalloc(sizeof *r + size);
		r->id = id;
		arena_init(&r->arena);
		memcpy(r->label, label, size);
		HASH_ADD_STR(e->readiness, label, r);
	}
	r->exists = true;
}

static void
add_topology(void *arg, const char *name, void *shared)
{
	const struct cluster_snap *snap = shared;
	struct scrape *s = arg;

	s->servers += snap->n;
	if (snap->n > 0 &&
	    record_of(s->control, snap->members[0].in->key) == NULL)
		add_cluster(s->exporter, 0, name);
}

/* Equal series are adjacent, because the conditions are sorted. */
static void
count_condition(struct readiness *r, const struct forecast_concern *c)
{
	char name[KEY_TEXT_MAX] = "";
	struct condition_series *last =
	    r->series_n > 0 ? &r->series[r->series_n - 1] : NULL;

	if (c->severity > SEVERITY_NOTICE && !key_is_none(c->server))
		key_text(c->server, name);
	if (last != NULL && last->what == c->what &&
	    last->severity == c->severity && strcmp(last->server, name) == 0)
		last->count++;
	else
		r->series[r->series_n++] = (struct condition_series){ c->what,
			c->severity, arena_strdup(&r->arena, name), 1 };
	r->durability_warnings += concern_breaks_promise(c->what);
}

static void
remember(struct readiness *r, const struct status *s)
{
	arena_fini(&r->arena);
	arena_init(&r->arena);
	r->alias = arena_strdup(&r->arena, s->f->alias);
	r->series =
	    arena_alloc(&r->arena, (s->conditions + 1) * sizeof *r->series);
	r->series_n = r->durability_warnings = 0;
	memcpy(r->holds, s->holds, sizeof r->holds);
	for (size_t i = 0; i < s->conditions; i++)
		count_condition(r, &s->condition[i]);
}

/* Returns the number of servers. */
static size_t
evaluate(struct exporter *e, struct readiness *r, struct ctx *ctx)
{
	const struct cluster_snap *snap =
	    r->id == 0 ? board_get(ctx, BOARD_CLUSTER, r->label) : NULL;
	struct outlook_subject subject = { r->id,
		snap != NULL && snap->n > 0 ? snap : NULL, e->aliases->all };
	size_t servers = 0;
	struct outlook o;

	r->due = false;
	r->exists = outlook_open_subject(&o, ctx, subject);
	if (r->exists) {
		remember(r, &o.status);
		r->evaluated = act_now(ctx);
		servers = o.status.members;
		outlook_close(&o);
	}
	shared_unref(snap);
	return servers;
}

void
readiness_continue(struct exporter *e, struct ctx *ctx)
{
	size_t servers = 0;

	for (struct readiness *r = e->readiness; r != NULL; r = r->hh.next) {
		if (!r->due)
			continue;
		if (servers >= SLICE_SERVERS) {
			act_after(ctx, SLICE_PAUSE, metrics_tick);
			return;
		}
		servers += evaluate(e, r, ctx);
	}
}

static void
free_entry(struct readiness *r)
{
	arena_fini(&r->arena);
	mem_free(r);
}

static void
free_aliases(struct exporter *e)
{
	if (e->aliases != NULL)
		arena_fini(&e->aliases->arena);
	mem_free(e->aliases);
	e->aliases = NULL;
}

static void
begin_scrape(struct exporter *e, struct ctx *ctx, const struct control *control)
{
	struct scrape s = { .exporter = e, .control = control };
	const struct control_cluster_record *record;
	char label[sizeof "18446744073709551615"];
	struct readiness *r, *next;
	struct control_iter it;

	free_aliases(e);
	e->aliases = mem_alloc(sizeof *e->aliases);
	arena_init(&e->aliases->arena);
	e->aliases->all = duplicate_aliases_find(ctx, &e->aliases->arena);
	for (r = e->readiness; r != NULL; r = r->hh.next)
		r->exists = false;
	board_each(ctx, BOARD_CLUSTER, add_topology, &s);
	control_each(control, CONTROL_cluster_record, &it);
	while ((record = control_next(&it)) != NULL) {
		snprintf(label, sizeof label, "%" PRIu64, record->id);
		add_cluster(e, record->id, label);
	}
	HASH_ITER(hh, e->readiness, r, next)
	{
		r->due = s.servers <= SLICE_SERVERS || r->evaluated.us == 0 ||
			 mono_sub(act_now(ctx), r->evaluated).us > REUSE_FOR.us;
		if (!r->exists) {
			HASH_DEL(e->readiness, r);
			free_entry(r);
		}
	}
	readiness_continue(e, ctx);
}

/* ---- output ---- */

/* The next entry from r on that has a recent status; or NULL. */
static const struct readiness *
next_valid(const struct readiness *r, mono_t now)
{
	while (r != NULL && (!r->exists || r->evaluated.us == 0 ||
				mono_sub(now, r->evaluated).us > VALID_FOR.us))
		r = r->hh.next;
	return r;
}

static void
label_cluster(struct prom *p, const struct readiness *r)
{
	prom_label(p, "cluster_id", r->label);
	prom_label(p, "alias", r->alias);
}

static void
write_conditions(struct prom *p, const struct readiness *r)
{
	for (size_t i = 0; i < r->series_n; i++) {
		const struct condition_series *c = &r->series[i];

		label_cluster(p, r);
		prom_label(p, "code", concern_name(c->what));
		prom_label(p, "dimension",
		    dimension_name(concern_row(c->what)->dimension));
		prom_label(p, "severity", severity_name(c->severity));
		if (c->server[0] != '\0')
			prom_label(p, "server", c->server);
		prom_value(p, c->count);
	}
}

void
readiness_write(struct exporter *e, struct ctx *ctx,
    const struct control *control, struct prom *p)
{
	static const char *const gauges[DIMENSIONS][2] = {
		{ "cluster_writable", "1 if the primary accepts commits." },
		{ "cluster_durable",
		    "1 if commits are as durable as configured." },
		{ "cluster_redundant", "1 if the cluster has replicas, and all "
				       "of them replicate." },
		{ "cluster_failover_ready",
		    "1 if the cluster would fail over automatically." },
	};
	const struct readiness *first, *r;
	mono_t now = act_now(ctx);

	begin_scrape(e, ctx, control);
	first = next_valid(e->readiness, now);
	for (int d = 0; d < DIMENSIONS; d++) {
		prom_gauge(p, gauges[d][0], gauges[d][1]);
		for (r = first; r != NULL; r = next_valid(r->hh.next, now)) {
			label_cluster(p, r);
			prom_value(p, r->holds[d]);
		}
	}
	prom_gauge(p, "cluster_durability_warnings",
	    "Conditions under which a failover can lose acknowledged writes.");
	for (r = first; r != NULL; r = next_valid(r->hh.next, now)) {
		label_cluster(p, r);
		prom_value(p, r->durability_warnings);
	}
	prom_gauge(
	    p, "cluster_condition", "The conditions of the cluster status.");
	for (r = first; r != NULL; r = next_valid(r->hh.next, now))
		write_conditions(p, r);
}

void
readiness_free(struct exporter *e)
{
	struct readiness *r = e->readiness, *next;

	free_aliases(e);
	HASH_CLEAR(hh, e->readiness);
	for (; r != NULL; r = next) {
		next = r->hh.next;
		free_entry(r);
	}
}
