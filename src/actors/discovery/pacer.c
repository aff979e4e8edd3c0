/* SPDX-License-Identifier: Apache-2.0 */
/* Measures the load of probing; see pacer.h. */
#include "config.h"

#include "actors/discovery/pacer.h"

#include "base/events.h"
#include "base/mem.h"
#include "topology/pacing.h"

#define WARN_EVERY DUR_S(60)

struct pacing_shared {
	struct shared shared;
	struct pacing pacing;
};

struct pacer {
	struct pacing pacing;
	struct pacing_counts totals; /* at the last tick */
	mono_t warn_after;
};

struct pace
pace_now(struct ctx *ctx)
{
	const struct pacing_shared *s = board_get(ctx, BOARD_PACING, "");
	struct pace pace = { .factor = 1 };

	if (s != NULL) {
		pace.factor = s->pacing.factor;
		pace.saturated = pacing_is_saturated(&s->pacing, act_now(ctx));
		pace.overloaded = pace.saturated || pace.factor > 1;
	}
	shared_unref(s);
	return pace;
}

dur_t
pace_omitted(struct ctx *ctx, dur_t poll)
{
	const struct pacing_shared *s = board_get(ctx, BOARD_PACING, "");
	dur_t omitted = DUR_ZERO;

	if (s != NULL)
		omitted = pacing_omitted(&s->pacing, act_now(ctx), poll);
	shared_unref(s);
	return omitted;
}

void
pace_count(mono_t *fast_until, mono_t now, dur_t latency)
{
	if (latency.us < PACING_SLOW.us) {
		*fast_until = mono_add(now, PACING_MEMORY);
		event_count(EVENT_FAST_PROBE);
		return;
	}
	event_count(EVENT_SLOW_PROBE);
	if (now.us < fast_until->us)
		event_count(EVENT_DELAYED_PROBE);
}

static void
free_shared(struct shared *s)
{
	mem_free(s);
}

static void
handle(void *self, struct ctx *ctx, struct msg *m)
{
	struct pacing_counts totals = { .fast = event_total(EVENT_FAST_PROBE),
		.slow = event_total(EVENT_SLOW_PROBE),
		.delayed = event_total(EVENT_DELAYED_PROBE) };
	uint64_t ended = event_total(EVENT_POLL_END);
	uint64_t begun = event_total(EVENT_POLL_BEGIN);
	struct pacer *p = self;
	struct pacing_shared *s;

	if (m->type != MSG_pacer_tick) {
		act_unexpected(ctx, m);
		return;
	}
	pacing_tick(&p->pacing, act_now(ctx),
	    (struct pacing_counts){ .fast = totals.fast - p->totals.fast,
		.slow = totals.slow - p->totals.slow,
		.delayed = totals.delayed - p->totals.delayed },
	    begun > ended ? begun - ended : 0);
	p->totals = totals;
	if (p->pacing.factor > 1 && act_now(ctx).us >= p->warn_after.us) {
		p->warn_after = mono_add(act_now(ctx), WARN_EVERY);
		act_log(ctx, LOG_WARNING,
		    "Many health checks are slow, so servers are polled less often. "
		    "Check the CPU and the network of this host, or raise InstancePollSeconds");
	}
	s = mem_zalloc(sizeof *s);
	shared_init(&s->shared, free_shared);
	s->pacing = p->pacing;
	board_put(ctx, BOARD_PACING, "", s);
	act_after(ctx, PACING_TICK, pacer_tick);
}

static void
init(void *self, struct ctx *ctx, const void *arg)
{
	struct pacer *p = self;

	(void)arg;
	pacing_init(&p->pacing, act_now(ctx));
	act_after(ctx, PACING_TICK, pacer_tick);
}

const struct actor_class pacer_class = {
	.name = "pacer",
	.label = "discovery",
	.size = sizeof(struct pacer),
	.init = init,
	.handle = handle,
};
