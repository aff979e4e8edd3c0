/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The IP addresses of the daemons that share a backend. The active node accepts
 * a change that one of them forwards without a login (http/trust.h).
 */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "actors/consensus/lease_state.h"
#include "base/mem.h"

#define RESOLVE_EVERY DUR_S(5)
#define RESOLVE_LIMIT DUR_S(10)

static_assert(2 * 2 * LEASE_NODES_MAX <= NODE_ADDRESSES_MAX, "all are shown");

/* A command, or a daemon without HTTP, has no URI and forwards nothing. */
static void
host_of_uri(char out[LINK_TEXT_MAX], const char *uri)
{
	const char *start = strstr(uri, "://");
	bool bracket;

	start = start != NULL ? start + strlen("://") : "";
	bracket = start[0] == '[';
	start += bracket;
	snprintf(out, LINK_TEXT_MAX, "%.*s",
	    (int)strcspn(start, bracket ? "]" : ":"), start);
}

static void
resolve(struct lease_host *h, struct ctx *ctx, const char *name)
{
	if (strcmp(h->name, name) != 0) {
		*h = (struct lease_host){ .serial = 0 };
		snprintf(h->name, sizeof h->name, "%s", name);
	}
	if (name[0] == '\0' || h->serial != 0 ||
	    (h->asked.us != 0 &&
		mono_sub(act_now(ctx), h->asked).us < RESOLVE_EVERY.us))
		return;
	h->asked = act_now(ctx);
	h->serial = act_request(ctx, app_of(ctx)->resolver[0], resolve_run,
	    RESOLVE_LIMIT, .host = name);
}

void
lease_resolve_nodes(struct lease_actor *l, struct ctx *ctx)
{
	char host[LINK_TEXT_MAX];

	for (size_t i = 0; app_of(ctx)->daemon && i < LEASE_NODES_MAX; i++) {
		host_of_uri(host, i < l->n ? l->node[i].uri : "");
		resolve(&l->host[2 * i], ctx, host);
		resolve(&l->host[2 * i + 1], ctx,
		    host[0] != '\0' ? l->node[i].address : "");
	}
}

bool
lease_on_resolved(struct lease_actor *l, const struct msg *m)
{
	for (size_t i = 0; i < MEM_COUNT(l->host); i++) {
		struct lease_host *h = &l->host[i];

		if (h->serial == 0 || h->serial != m->serial)
			continue;
		h->serial = 0;
		if (m->type == MSG_resolve_ran) {
			h->ipv4 = ip_of_text(as_resolve_ran(m)->ipv4);
			h->ipv6 = ip_of_text(as_resolve_ran(m)->ipv6);
		}
		return true;
	}
	return false;
}

void
lease_show_addresses(const struct lease_actor *l, struct raft_shared *r)
{
	for (size_t i = 0; i < MEM_COUNT(l->host); i++) {
		r->node_address[r->node_addresses++].ip = l->host[i].ipv4;
		r->node_address[r->node_addresses++].ip = l->host[i].ipv6;
	}
}
