/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the raft member whose address resolves like a given address. */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "actors/consensus/consensus_state.h"

#define RESOLVE_LIMIT DUR_S(5)

static void
resolve(struct lookup *l, struct ctx *ctx, const char *address)
{
	struct lookup_name *name = &l->name[l->n++];
	const char *colon = strrchr(address, ':');
	int brackets = address[0] == '[';
	char host[RAFT_ADDRESS_MAX];

	memset(name, 0, sizeof *name);
	snprintf(name->address, sizeof name->address, "%s", address);
	snprintf(host, sizeof host, "%.*s",
	    (int)(colon - address) - 2 * brackets, address + brackets);
	name->serial = act_request(ctx, app_of(ctx)->resolver[0], resolve_run,
	    RESOLVE_LIMIT, .host = host);
}

bool
lookup_begin(struct consensus *c, struct ctx *ctx, const char *address)
{
	const struct raft_members *m = raft_members(c->raft);
	const char *port = strrchr(address, ':');
	struct lookup *l = &c->lookup;

	if (l->n != 0)
		return false;
	l->answers = 0;
	resolve(l, ctx, address);
	for (unsigned i = 0; i < m->n; i++) {
		const char *member_port = strrchr(m->at[i].address, ':');

		if (member_port != NULL && strcmp(member_port, port) == 0)
			resolve(l, ctx, m->at[i].address);
	}
	return true;
}

static bool
is_same_host(const struct lookup_name *a, const struct lookup_name *b)
{
	return (a->ipv4[0] != '\0' && strcmp(a->ipv4, b->ipv4) == 0) ||
	       (a->ipv6[0] != '\0' && strcmp(a->ipv6, b->ipv6) == 0);
}

const char *
lookup_on_answer(struct lookup *l, const struct msg *m)
{
	unsigned i = 0, n = l->n;

	while (i < n && l->name[i].serial != m->serial)
		i++;
	if (i == n)
		return NULL;
	if (m->type == MSG_resolve_ran) {
		const struct msg_resolve_ran *r = as_resolve_ran(m);

		snprintf(l->name[i].ipv4, sizeof l->name[i].ipv4, "%s",
		    r->ipv4 != NULL ? r->ipv4 : "");
		snprintf(l->name[i].ipv6, sizeof l->name[i].ipv6, "%s",
		    r->ipv6 != NULL ? r->ipv6 : "");
	}
	if (++l->answers < n)
		return NULL;
	l->n = 0;
	for (i = 1; i < n; i++)
		if (is_same_host(&l->name[0], &l->name[i]))
			return l->name[i].address;
	return l->name[0].address;
}
