/* SPDX-License-Identifier: Apache-2.0 */
/* See succession.h. */
#include "config.h"

#include "analysis/succession.h"

#include "topology/position/gtid.h"

static bool
is_news(const struct member *m, wall_t started)
{
	return m->health.failures == 0 && m->health.last_seen.us > started.us;
}

static bool
stands_alone(const struct instance *in)
{
	return !instance_is_replica(in) && !instance_is_group_member(in);
}

/* It is written to before it forgets its source. */
bool
succession_is_apart(const struct succession_case *c)
{
	const struct instance *in = c->heir->in;

	return is_news(c->heir, c->started) && (stands_alone(in) ||
	    (c->was_read_only && !in->read_only &&
		in->io_state == THREAD_STOPPED));
}

/* Each transaction of old is in heir, and heir has others. */
static bool
goes_on(const struct instance *heir, const struct instance *old)
{
	struct gtid_set h, o;
	bool yes;

	gtid_set_init(&h);
	gtid_set_init(&o);
	yes = gtid_set_parse(&h, heir->executed_gtid_set, NULL) == ERR_NONE &&
	    gtid_set_parse(&o, old->executed_gtid_set, NULL) == ERR_NONE &&
	    !gtid_set_is_empty(&o) && gtid_set_contains(&h, &o) &&
	    !gtid_set_contains(&o, &h);
	gtid_set_fini(&h);
	gtid_set_fini(&o);
	return yes;
}

enum succession
succession_judge(const struct succession_case *c)
{
	const struct instance *heir = c->heir->in, *old = c->old->in;

	if (!succession_is_apart(c))
		return SUCCESSION_NONE;
	if (c->stayed == 0 && (c->followed > 0 ||
	    (c->halted > 0 && c->unsure == 0 && !heir->read_only)))
		return SUCCESSION_TOOK;
	/* That was interrupted.  Who parts a cluster has it forget its source first. */
	if (c->followed > 0 && !is_news(c->old, c->started) &&
	    instance_is_replica(heir))
		return SUCCESSION_TOOK;
	if (!is_news(c->old, c->started) || !stands_alone(old) ||
	    heir->read_only)
		return SUCCESSION_NONE;
	/* One takes writes, whoever was left behind; nobody does that to a primary which
	 * is to stay one. */
	if (old->read_only)
		return c->followed > 0 || c->halted > 0 ? SUCCESSION_TOOK :
							  SUCCESSION_NONE;
	return c->stayed == 0 && goes_on(heir, old) ? SUCCESSION_TOOK :
						      SUCCESSION_OPEN;
}
