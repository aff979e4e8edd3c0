/* SPDX-License-Identifier: Apache-2.0 */
/* /metrics, and the health checks for Kubernetes and load balancers. */
#include "config.h"

#include "actors/consensus/consensus.h"
#include "actors/consensus/current.h"
#include "actors/telemetry/exporter.h"
#include "ops/framework/report_view.h"

static void
add_fleet_metrics(struct op_call *c, const struct msg *m)
{
	struct reports all = view_status_reports(c);

	(void)m;
	exporter_write_fleet(op_ctx(c), all.at, all.n, &c->body);
	reply_sent_as(c, 200, PROMETHEUS_TYPE);
}

static void
on_metrics(struct op_call *c, const struct msg *m)
{
	struct bin text = as_metrics_text(m)->json;

	reply_raw(c);
	buf_add(&c->body, text.data, text.len);
	view_sync_reports(c, NULL, false, add_fleet_metrics);
}

void
op_run_prometheus(struct op_call *c)
{
	if (!view_config(c)->prometheus_enabled)
		reply_line(
		    c, 404, "Metrics are off. Set PrometheusEnabled to true");
	else
		op_ask(c, op_app(c)->metrics, metrics_scrape, OP_LIMIT,
		    on_metrics);
}

void
op_run_health_live(struct op_call *c)
{
	reply_line(c, 200, "OK");
}

/* A full disk does not count: the daemon still routes and fails over. */
void
op_run_health_ready(struct op_call *c)
{
	bool ready = state_is_current(op_ctx(c));

	reply_line(c, ready ? 200 : 503, ready ? "OK" : STATE_NOT_CURRENT);
}

void
op_run_health_leader(struct op_call *c)
{
	const struct raft_shared *r = raft_shared_ref(op_ctx(c));
	bool leads = raft_leads(r, act_now(op_ctx(c)));

	shared_unref(r);
	reply_line(c, leads ? 200 : 503, leads ? "OK" : "Not leader");
}
