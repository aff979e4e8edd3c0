/* SPDX-License-Identifier: Apache-2.0 */
/* The reports of the nodes on the board; see node_reports.h. */
#include "config.h"

#include "actors/node_reports.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"

#define VALID_FOR DUR_S(30)
#define CLOCK_SAMPLE_FOR DUR_S(10)

enum { FACTS_MAX = 8192 };

struct report_shared {
	struct shared shared;
	struct arena arena;
	struct node_fact *fact;
	size_t facts;
	mono_t received, clock_sampled;
	dur_t clock_ahead;
};

static void
free_report(struct shared *shared)
{
	struct report_shared *s = (struct report_shared *)shared;

	arena_fini(&s->arena);
	mem_free(s->fact);
	mem_free(s);
}

void
node_fact_pack(struct buf *report, struct node_fact fact)
{
	pack_uint(report, fact.kind);
	pack_cstr(report, fact.subject != NULL ? fact.subject : "");
	pack_cstr(report, fact.error != NULL ? fact.error : "");
	pack_int(report, fact.value);
}

static const char *
unpack_text(struct pcur *c, struct arena *a)
{
	const char *text = pcur_cstr(c);

	return arena_strdup(a, text != NULL ? text : "");
}

/* A delayed report looks like a slow clock, so a larger offset must persist. */
static void
sample_clock(
    struct report_shared *s, struct ctx *ctx, const char *address, wall_t sent)
{
	const struct report_shared *old = board_get(ctx, BOARD_NODE, address);

	s->clock_ahead = wall_sub(sent, act_wall(ctx));
	s->clock_sampled = s->received;
	if (old != NULL &&
	    llabs(old->clock_ahead.us) + DUR_S(1).us <
		llabs(s->clock_ahead.us) &&
	    mono_sub(old->received, old->clock_sampled).us <
		CLOCK_SAMPLE_FOR.us) {
		s->clock_ahead = old->clock_ahead;
		s->clock_sampled = old->clock_sampled;
	}
	shared_unref(old);
}

void
node_report_publish(struct ctx *ctx, const char *address, struct bin report)
{
	struct report_shared *s = mem_zalloc(sizeof *s);
	struct pcur c;
	wall_t sent;

	shared_init(&s->shared, free_report);
	arena_init(&s->arena);
	pcur_init(&c, report.data, report.len);
	sent.us = pcur_int(&c);
	while (pcur_ok(&c) && !pcur_done(&c) && s->facts < FACTS_MAX) {
		struct node_fact *fact;

		s->fact = mem_resize(s->fact, s->facts + 1, sizeof *s->fact);
		fact = &s->fact[s->facts++];
		fact->kind = pcur_uint(&c);
		fact->subject = unpack_text(&c, &s->arena);
		fact->error = unpack_text(&c, &s->arena);
		fact->value = pcur_int(&c);
	}
	if (!pcur_ok(&c) || sent.us <= 0) {
		shared_unref(s);
		return;
	}
	s->received = act_now(ctx);
	sample_clock(s, ctx, address, sent);
	board_put(ctx, BOARD_NODE, address, s);
}

static void
add_node(struct node_reports *r, struct ctx *ctx, const struct report_shared *s,
    struct node_report node)
{
	if (s != NULL && node.connected &&
	    mono_sub(act_now(ctx), s->received).us < VALID_FOR.us) {
		node.fact = s->fact;
		node.facts = s->facts;
		node.clock_ahead = s->clock_ahead;
	}
	r->held[r->n] = s;
	r->node[r->n++] = node;
}

void
node_reports_open(struct node_reports *r, struct ctx *ctx)
{
	const struct report_shared *own = board_get(ctx, BOARD_NODE, "");

	*r = (struct node_reports){ 0 };
	if (own == NULL)
		return;
	if (in_raft_group(app_of(ctx)))
		r->raft = raft_shared_ref(ctx);
	add_node(r, ctx, own,
	    (struct node_report){ .name = r->raft != NULL
					      ? r->raft->address
					      : app_of(ctx)->hostname,
		.connected = true });
	for (unsigned i = 0; r->raft != NULL && i < r->raft->n; i++) {
		const struct raft_shown *m = &r->raft->member[i];

		if (m->id == r->raft->self)
			continue;
		if (strcmp(m->address, r->raft->leader) == 0)
			r->leader = &r->node[r->n];
		add_node(r, ctx, board_get(ctx, BOARD_NODE, m->address),
		    (struct node_report){ .name = m->address,
			.connected = m->answers,
			.voter = m->voter });
	}
}

void
node_reports_close(struct node_reports *r)
{
	for (size_t i = 0; i < r->n; i++)
		shared_unref(r->held[i]);
	shared_unref(r->raft);
}
