/* SPDX-License-Identifier: Apache-2.0 */
/* failover-verdict and recovery-plan. */
#include "config.h"

#include <string.h>

#include "actors/outlook.h"
#include "ops/move.h"
#include "ops/record_view.h"

static void
add_one(struct op_call *c, const struct cluster_snap *snap, struct json *w,
    bool words)
{
	struct outlook o;
	struct buf text = { 0 };

	if (snap->n == 0)
		return;
	outlook_open(&o, op_ctx(c), snap);
	if (words) {
		forecast_words(&o.f, &text);
		text.data[--text.len] = '\0'; /* who prints it ends the line */
		json_str(w, buf_text(&text));
	} else {
		forecast_json(&o.f, w);
	}
	buf_fini(&text);
	outlook_close(&o);
}

/* A former primary is a topology root, but not a cluster that could fail over. */
static bool
is_left_behind(struct op_call *c, const struct cluster_snap *snap)
{
	return snap->n > 0 &&
	    record_is_left_behind(view_control(c), snap->members[0].in->key) &&
	    view_primary_record(c, snap) == NULL;
}

void
op_run_failover_verdict(struct op_call *c)
{
	const char *format = op_arg(c, "format");
	bool words = format != NULL && strcmp(format, "words") == 0;
	const struct cluster_snap *one = NULL, **all;
	struct json *w;
	size_t n = 1;

	if (op_arg(c, "clusterHint") != NULL &&
	    (one = view_cluster_arg(c)) == NULL)
		return;
	all = one != NULL ? &one : view_clusters(c, &n);
	w = reply_raw(c);
	json_arr(w);
	for (size_t i = 0; i < n; i++)
		if (one != NULL || !is_left_behind(c, all[i]))
			add_one(c, all[i], w, words);
	json_end(w);
	reply_sent(c, 200);
}

void
op_run_recovery_plan(struct op_call *c)
{
	const char *format = op_arg(c, "format");
	const struct cluster_snap *snap = view_cluster_arg(c);
	struct outlook o;

	if (snap == NULL)
		return;
	outlook_open(&o, op_ctx(c), snap);
	if (o.f.planned)
		op_show_plan(c, &o.f.plan,
		    format != NULL && strcmp(format, "words") == 0);
	else
		reply_error(c, "%s", o.f.refusal);
	outlook_close(&o);
}
