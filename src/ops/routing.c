/* SPDX-License-Identifier: Apache-2.0 */
/* Check endpoints for load balancers, and the routing status of clusters. */
#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "actors/consensus/current.h"
#include "actors/routing/proxysql.h"
#include "analysis/primary_alert.h"
#include "analysis/routing.h"
#include "ops/policy.h"
#include "ops/record_view.h"
#include "ops/routing.h"

enum { LAG_DIGITS_MAX = 9 };

bool
routing_lag_arg(struct op_call *c, struct key primary, dur_t *lag)
{
	const char *text = op_arg(c, "lag");

	*lag = policy_lag_limit(c, primary);
	if (text == NULL)
		return true;
	if (text[strspn(text, "0123456789")] != '\0' ||
	    strlen(text) > LAG_DIGITS_MAX) {
		reply_line(c, 400,
		    arena_printf(&c->arena,
			"Invalid lag: %.64s. Use a number of seconds", text));
		return false;
	}
	*lag = DUR_S(strtoll(text, NULL, 10));
	return true;
}

/* NULL: the error was answered. */
static const struct control_cluster_record *
checked_cluster(struct op_call *c)
{
	const char *hint = op_arg(c, "clusterHint");
	const struct control_cluster_record *r;
	const struct cluster_snap *snap;

	if (!state_is_current(op_ctx(c))) {
		reply_line(c, 503, STATE_NOT_CURRENT);
		return NULL;
	}
	r = view_record_by_id(c, hint);
	if (r == NULL && (snap = view_cluster_by_hint(c, hint)) != NULL)
		r = view_record(c, snap);
	if (r == NULL)
		reply_line(c, 404,
		    arena_printf(&c->arena, "Unknown cluster: %.200s", hint));
	return r;
}

static void
reply_verdict(struct op_call *c, const struct control_cluster_record *r,
    struct key key, struct route_verdict v)
{
	static const int status[] = {
		[ROUTE_YES] = 200, [ROUTE_NO] = 409, [ROUTE_UNKNOWN] = 503
	};

	reply_line(c, status[v.answer],
	    arena_printf(&c->arena, "%s %s (epoch %" PRIu64 ")",
		alert_server_text(key, &c->arena), v.reason, r->epoch));
}

static const struct member *
find_member(struct op_call *c, struct key key)
{
	struct found f;

	return view_find(c, key, &f) ? f.m : NULL;
}

static struct route_verdict
check_reader(struct op_call *c, const struct control_cluster_record *r,
    struct key key, dur_t lag)
{
	return routing_check_reader(
	    &(struct reader_case){ .control = view_control(c),
		.record = r,
		.key = key,
		.server = find_member(c, key),
		.primary = find_member(c, r->primary),
		.now = view_now(c),
		.started = op_app(c)->started,
		.max_lag = lag });
}

void
op_run_check_writer(struct op_call *c)
{
	const struct control_cluster_record *r = checked_cluster(c);
	struct key key;

	if (r != NULL && view_key_arg(c, "host", "port", &key))
		reply_verdict(c, r, key,
		    routing_check_writer(
			view_control(c), r, key, find_member(c, key)));
}

void
op_run_check_reader(struct op_call *c)
{
	const struct control_cluster_record *r = checked_cluster(c);
	struct key key;
	dur_t lag;

	if (r != NULL && view_key_arg(c, "host", "port", &key) &&
	    routing_lag_arg(c, r->primary, &lag))
		reply_verdict(c, r, key, check_reader(c, r, key, lag));
}

/* ---- status ---- */

static void
readers_json(struct op_call *c, struct json *w,
    const struct control_cluster_record *r, dur_t lag)
{
	const struct control_cluster_member *m;
	struct control_iter it;

	json_arr(w);
	record_members(view_control(c), r->id, &it);
	while ((m = control_next(&it)) != NULL)
		if (check_reader(c, r, m->key, lag).answer == ROUTE_YES)
			view_key_json(w, m->key);
	json_end(w);
}

static void
proxies_json(struct op_call *c, struct json *w, const char *alias)
{
	const struct str_list *all = &view_config(c)->proxysql_admin_addresses;

	json_arr(w);
	for (size_t i = 0; i < all->count; i++) {
		const char *problem =
		    proxysql_problem(op_ctx(c), all->item[i], alias, &c->arena);

		if (problem == NULL)
			continue;
		json_obj(w);
		json_kstr(w, "Address", all->item[i]);
		json_kbool(w, "InSync", problem[0] == '\0');
		json_kstr(w, "Problem", problem);
		json_end(w);
	}
	json_end(w);
}

void
op_run_routing(struct op_call *c)
{
	const struct control_cluster_record *r = view_record_arg(c);
	const char *alias;
	struct json *w;
	dur_t lag;

	if (r == NULL || !routing_lag_arg(c, r->primary, &lag))
		return;
	alias = view_record_info(c, r).alias;
	w = reply_raw(c);
	json_obj(w);
	json_kuint(w, "ClusterId", r->id);
	json_kstr(w, "ClusterAlias", alias);
	json_kuint(w, "Epoch", r->epoch);
	json_kbool(w, "Current", state_is_current(op_ctx(c)));
	json_key(w, "Writer");
	if (key_is_none(routing_writer(view_control(c), r)))
		json_nil(w);
	else
		view_key_json(w, r->primary);
	json_key(w, "Readers");
	readers_json(c, w, r, lag);
	json_key(w, "ProxySQL");
	proxies_json(c, w, alias);
	kv_stores_json(c, w);
	json_end(w);
	reply_sent(c, 200);
}
