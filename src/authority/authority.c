/* SPDX-License-Identifier: Apache-2.0 */
/* See authority.h. */
#include "config.h"

#include "authority/authority.h"

#include <assert.h>

#include "analysis/primary_alert.h"
#include "authority/peers.h"

static const char *
describe_rival(const struct peers *s, const struct authority *d)
{
	if (!peers_sees(s, d->rival))
		return "is unreachable";
	if (d->facts.rival == RIVAL_UNCLEAR)
		return "is not the only such server";
	if (d->facts.history == HAS_LESS || d->gap.count > 0)
		return "is not known to have all transactions";
	return "may also be a copy";
}

static const char *
describe_data(enum data_fact data)
{
	switch (data) {
	case DATA_COPY:
		return "has another server UUID or server id than the recorded one";
	case DATA_RESET:
		return "is out of service after a reset of its binary logs";
	case DATA_RESTORED:
		return "has lost committed transactions, like all its replicas";
	case DATA_ON_REPLICA: return "has lost transactions that a replica has";
	default:
		return "has lost committed transactions, and no replica is known to have all that are left";
	}
}

/* The first fact that differs from a plain failure. */
static const char *
describe_obstacle(const struct peers *s, const struct authority *d)
{
	struct arena *a = s->arena;
	const char *primary = alert_server_text(s->record->primary, a);

	if (d->rival != NULL)
		return arena_printf(a,
		    "%s may have replaced the primary %s, but %s",
		    alert_server_text(d->rival->in->key, a), primary,
		    describe_rival(s, d));
	if (d->facts.members & (MEMBER_ABSENT | MEMBER_UNKNOWN))
		return arena_printf(a,
		    "%s does not answer, and may have been promoted",
		    alert_server_text(d->unknown, a));
	if (d->facts.data != DATA_INTACT)
		return arena_printf(a, "the primary %s %s", primary,
		    describe_data(d->facts.data));
	if (d->ahead == NULL)
		return "";
	return arena_printf(a, "%s has transactions that the primary %s lacks",
	    alert_server_text(d->ahead->in->key, a), primary);
}

struct authority
authority_decide(const struct authority_case *c, struct arena *a)
{
	struct authority d = {
		.gap.text = "", .unknown = KEY_NONE, .memory = c->memory
	};
	struct authority_row row;
	struct peers s;

	peers_collect(&s, c, a);
	peers_classify(&s, &d);
	row = authority_look_up(&d.facts);
	assert(authority_is_sound(&d.facts, row.result));
	d.result = row.result;
	d.evidence = row.evidence;
	d.obstacle = describe_obstacle(&s, &d);
	assert(d.result == AUTHORITY_KEEP || d.obstacle[0] != '\0');
	return d;
}

const char *
authority_hold(const struct world *w, const struct control_cluster_record *r,
    struct arena *a)
{
	struct authority d = authority_decide(
	    &(struct authority_case){ .world = w, .record = r }, a);

	return d.result == AUTHORITY_HOLD ? d.obstacle : NULL;
}
