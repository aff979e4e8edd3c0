/* SPDX-License-Identifier: Apache-2.0 */
/* Conditions about proxies; see routing_status.h. */
#include "config.h"

#include "actors/routing/routing_status.h"

#include "actors/routing/proxy_checks.h"
#include "actors/routing/proxysql.h"

static void
add_proxysql(struct forecast *f, const char *address,
    const struct proxysql_shared *s, uint64_t id)
{
	const struct proxysql_cluster *c = proxysql_cluster_of(s, id, f->alias);
	struct arena *a = &f->arena;

	if (c == NULL)
		return;
	if (c->problem[0] != '\0')
		forecast_add(f, CONCERN_PROXYSQL, KEY_NONE,
		    arena_printf(a, "ProxySQL %s is out of date: %s", address,
			c->problem),
		    "");
	if (c->warning[0] != '\0')
		forecast_add(f, CONCERN_PROXYSQL_SETTINGS, KEY_NONE,
		    arena_printf(a, "ProxySQL %s: %s", address, c->warning),
		    "Correct what the message names");
	for (size_t i = 0; i < s->settings; i++)
		forecast_add(f, CONCERN_PROXYSQL_SETTINGS, KEY_NONE,
		    arena_printf(a, "ProxySQL %s: %s", address, s->setting[i]),
		    "");
}

static void
add_omissions(struct forecast *f, const struct checking_proxy *p,
    const struct world *w, const struct control_cluster_record *r)
{
	const struct control_cluster_member *m;
	struct control_iter it;

	record_members(w->control, r->id, &it);
	while ((m = control_next(&it)) != NULL) {
		bool writes = key_eq(m->key, r->primary);
		bool is_next = f->planned && key_eq(m->key, f->plan.chosen);
		struct forecast_concern *c;

		if (!proxy_omits_member(p, w->control, m))
			continue;
		c = forecast_add(f, CONCERN_PROXY_OMITS, m->key,
		    arena_printf(&f->arena, "is not checked by %s, which %s",
			p->name,
			writes ? "therefore has no writer"
			       : "would have no writer after its promotion"),
		    "");
		if (writes || is_next)
			c->severity = SEVERITY_WARNING;
	}
}

static void
add_load_balancer(struct forecast *f, const struct checking_proxy *p,
    const struct world *w, const struct control_cluster_record *r)
{
	char since[WALL_TEXT_MAX];

	switch (p->state) {
	case PROXY_CHECKING: add_omissions(f, p, w, r); break;
	case PROXY_REJECTED:
		forecast_add(f, CONCERN_PROXY_REJECTED, KEY_NONE,
		    arena_printf(&f->arena,
			"%s would not follow a new primary, because its checks "
			"are rejected: %s",
			p->name, p->rejection),
		    "");
		break;
	case PROXY_SILENT:
		forecast_add(f, CONCERN_PROXY_SILENT, KEY_NONE,
		    arena_printf(&f->arena,
			"%s has sent no check since %s, and may not follow "
			"a "
			"new primary",
			p->name, wall_text(p->last_check, since)),
		    "");
		break;
	}
}

void
routing_add_conditions(struct forecast *f, struct ctx *ctx,
    const struct world *w, const struct control_cluster_record *r)
{
	const struct config_shared *config = config_ref(ctx);
	const struct str_list *all = &config->config->proxysql_admin_addresses;
	const struct proxy_checks_shared *checks =
	    r != NULL ? proxy_checks_ref(ctx, r->id) : NULL;

	for (size_t i = 0; i < all->count; i++) {
		const struct proxysql_shared *s =
		    board_get(ctx, BOARD_PROXY, all->item[i]);

		add_proxysql(f, all->item[i], s, r != NULL ? r->id : 0);
		shared_unref(s);
	}
	for (size_t i = 0; checks != NULL && i < checks->proxies; i++)
		add_load_balancer(f, &checks->proxy[i], w, r);
	f->fails_over &= forecast_obstacle(f, DIMENSION_FAILOVER) == NULL;
	shared_unref(checks);
	shared_unref(config);
}
