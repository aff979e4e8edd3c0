/* SPDX-License-Identifier: Apache-2.0 */
/* The metrics of this node; see exporter.h. */
#include "config.h"

#include "actors/telemetry/exporter.h"

#include "actors/certificates.h"
#include "actors/consensus/consensus.h"
#include "actors/consensus/current.h"
#include "actors/discovery/pacer.h"
#include "actors/discovery/progress.h"
#include "actors/kv/kv.h"
#include "actors/routing/proxysql.h"
#include "actors/state/control.h"
#include "actors/status/webhook.h"
#include "base/events.h"
#include "base/mem.h"
#include "runtime/runtime.h"

static void
gauge(struct prom *p, const char *name, uint64_t value, const char *help)
{
	prom_gauge(p, name, help);
	prom_value(p, value);
}

static void
counter(struct prom *p, const char *name, uint64_t value, const char *help)
{
	prom_counter(p, name, help);
	prom_value(p, value);
}

static void
write_certificates(struct prom *p, struct ctx *ctx)
{
	const struct config_shared *c = config_ref(ctx);

	prom_gauge(p, "certificate_expiry_time_seconds",
	    "When the certificate of that configuration key expires, in Unix time.");
	for (size_t i = 0; c->certificates != NULL && i < TLS_FILE_SETS; i++) {
		const struct tls_files *f = &c->certificates->files[i];

		if (f->expires.us == 0)
			continue;
		prom_label(p, "key", f->expiring);
		prom_value(p, (uint64_t)wall_seconds(f->expires));
	}
	shared_unref(c);
}

static void
write_webhook(void *p, const char *name, void *shared)
{
	const struct webhook_shared *s = shared;

	prom_label(p, "webhook", name);
	prom_value(p, s->failure.code != ERR_NONE);
}

static void
write_node(struct prom *p, struct ctx *ctx)
{
	const struct raft_shared *r = raft_shared_ref(ctx);
	const struct control_shared *c = control_shared_ref(ctx);

	prom_gauge(p, "build_info", "The version of the daemon.");
	prom_label(p, "version", app_of(ctx)->version);
	prom_value(p, 1);
	gauge(p, "start_time_seconds",
	    (uint64_t)wall_seconds(app_of(ctx)->started),
	    "When the daemon started, in Unix time.");
	gauge(p, "leader", raft_leads(r, act_now(ctx)),
	    "1 if this node performs recoveries.");
	gauge(p, "state_current", state_is_current(ctx),
	    "1 if this node is the leader or has caught up with it.");
	gauge(p, "recoveries_enabled", !control_recoveries_disabled(c->control),
	    "0 after disable-global-recoveries.");
	counter(p, "webhook_failures_total", event_total(EVENT_WEBHOOK_FAILURE),
	    "Failed attempts to deliver an event.");
	prom_gauge(p, "webhook_failing",
	    "1 if the last request of this node to the webhook has failed.");
	board_each(ctx, BOARD_WEBHOOK, write_webhook, p);
	write_certificates(p, ctx);
	shared_unref(c);
	shared_unref(r);
}

static void
write_raft(struct prom *p, struct ctx *ctx)
{
	const struct raft_shared *r = raft_shared_ref(ctx);
	bool raft = r != NULL && !r->by_lease;

	prom_gauge(p, "raft_term", "The current raft term.");
	if (raft)
		prom_value(p, r->term);
	prom_gauge(p, "raft_commit_index", "The last committed log entry.");
	if (raft)
		prom_value(p, r->commit);
	prom_gauge(p, "raft_applied_index", "The last applied log entry.");
	if (raft)
		prom_value(p, r->applied);
	prom_gauge(p, "raft_member_up", "1 if the member is connected.");
	for (unsigned i = 0; raft && i < r->n; i++) {
		prom_label(p, "member", r->member[i].address);
		prom_value(p, r->member[i].answers);
	}
	shared_unref(r);
}

static void
write_probes(const struct exporter *e, struct prom *p, struct ctx *ctx)
{
	static const char *const reasons[] = { "failure", "change", "query",
		"size", "response" };
	struct progress now = progress_now(ctx);

	gauge(p, "servers", now.known, "Servers in the inventory.");
	gauge(p, "servers_unreachable", now.failing,
	    "Servers whose last probe failed.");
	gauge(p, "connections_waiting", now.waiting,
	    "Connection attempts that wait for DiscoveryMaxConcurrency.");
	gauge(p, "overloaded", pace_now(ctx).overloaded,
	    "1 while this node cannot poll all servers in time.");
	counter(p, "probe_failures_total", e->probe_failures, "Failed probes.");
	prom_counter(p, "probe_slow_path_total",
	    "Probes that left the fast path, by reason.");
	for (unsigned i = 0; i < MEM_COUNT(reasons); i++) {
		prom_label(p, "reason", reasons[i]);
		prom_value(p, event_total(EVENT_PARSED_FAILURE + i));
	}
	prom_histogram(p, "probe_duration_seconds", "Duration of probes.");
	prom_buckets(p, &e->probes);
}

static void
write_recoveries(const struct exporter *e, struct prom *p)
{
	prom_counter(p, "recoveries_started_total",
	    "Recoveries and switchovers that this node started or resumed.");
	for (unsigned kind = RECOVERY_PRIMARY; kind < RECOVERY_KINDS; kind++) {
		prom_label(p, "kind", recovery_kind_name(kind));
		prom_value(p, e->recoveries_started[kind]);
	}
	prom_histogram(p, "recovery_duration_seconds",
	    "Duration of recoveries, including pre-failover hooks.");
	for (unsigned i = 2 * RECOVERY_PRIMARY; i < 2 * RECOVERY_KINDS; i++) {
		prom_label(p, "kind", recovery_kind_name(i / 2));
		prom_label(p, "result", i % 2 == 0 ? "success" : "failure");
		prom_buckets(p, &e->recoveries[i / 2][i % 2]);
	}
}

static void
write_store(const struct exporter *e, struct prom *p, struct ctx *ctx)
{
	struct arena a = { 0 };

	gauge(p, "store_writable", *control_store_error(ctx, &a) == '\0',
	    "1 if the last write to the backend database succeeded.");
	counter(p, "store_write_failures_total", e->store_failures,
	    "Failed transactions in the backend database.");
	prom_histogram(p, "store_write_duration_seconds",
	    "Duration of transactions in the backend database.");
	prom_buckets(p, &e->store_writes);
	arena_fini(&a);
}

static void
write_mailboxes(struct prom *p, struct ctx *ctx)
{
	struct rt_stats s;

	act_stats(ctx, &s);
	gauge(p, "actors", s.actors, "Running actors.");
	counter(p, "mailbox_messages_total", s.handled, "Handled messages.");
	counter(p, "mailbox_overflows_total", s.spilled,
	    "Messages that were queued because a ring was full.");
	counter(p, "mailbox_refusals_total", s.refused,
	    "Requests that were refused because a mailbox was full.");
}

static void
write_proxy(void *arg, const char *address, void *shared)
{
	const struct proxysql_shared *s = shared;

	for (size_t i = 0; i < s->clusters; i++) {
		prom_label(arg, "target", "proxysql");
		prom_label(arg, "address", address);
		if (s->observed_only)
			prom_label(arg, "mode", "observe");
		prom_label(arg, "alias", s->cluster[i].alias);
		prom_value(arg, s->cluster[i].problem.text[0] == '\0');
	}
}

static void
write_routing(struct prom *p, struct ctx *ctx)
{
	const struct kv_shared *kv = board_get(ctx, BOARD_KV, "kv");

	prom_gauge(p, "routing_in_sync",
	    "1 if a proxy or KV store matches the cluster records.");
	for (unsigned i = 0; kv != NULL && i < KV_STORES; i++) {
		if (!kv->store[i].used)
			continue;
		prom_label(p, "target", kv_name(i));
		prom_value(p, kv->store[i].error[0] == '\0');
	}
	shared_unref(kv);
	board_each(ctx, BOARD_PROXY, write_proxy, p);
}

void
exporter_write_node(struct exporter *e, struct ctx *ctx, struct buf *out)
{
	struct prom p = { .out = out };

	write_node(&p, ctx);
	write_raft(&p, ctx);
	write_probes(e, &p, ctx);
	write_recoveries(e, &p);
	write_store(e, &p, ctx);
	write_mailboxes(&p, ctx);
	prom_fini(&p);
}

void
exporter_write_fleet(struct ctx *ctx, const struct report *const *report,
    size_t n, struct buf *out)
{
	struct prom p = { .out = out };

	exporter_write_status(&p, report, n);
	write_routing(&p, ctx);
	exporter_write_clusters(ctx, &p);
	prom_fini(&p);
}
