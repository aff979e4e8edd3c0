/* SPDX-License-Identifier: Apache-2.0 */
/* The conditions of a cluster's status that concern rebuilds and other jobs. */
#include "config.h"

#include <string.h>

#include "recovery/job.h"
#include "recovery/status.h"

void
status_add_diverged(
    struct status *s, const struct status_member *member, const char *noun)
{
	struct arena *a = &s->f->arena;
	const struct job_input in = { .record = s->c.record,
		.world = s->c.world,
		.policy = s->c.jobs,
		.arena = a };
	const char *no_donor =
	    s->c.record != NULL ? job_missing_donor(&in, member->key) : NULL;
	const char *why = NULL;

	if (s->c.jobs.auto_rebuild && s->c.record != NULL)
		why = job_auto_refusal(&in, member->key);
	status_add(s, CONCERN_DIVERGED, member->key,
	    arena_printf(a,
		"%s%s its extra transactions and replace its data: %s",
		no_donor != NULL ? no_donor : "",
		no_donor != NULL ? ". Then save" : "Save",
		forecast_command(s->f, "rebuild", member->key)),
	    "is %s and cannot rejoin: %.400s%s%s", noun, member->detail,
	    why != NULL ? ". It is not rebuilt automatically: " : "",
	    why != NULL ? why : "");
}

bool
status_check_held(struct status *s, const struct status_member *member)
{
	const struct control *c = s->c.world->control;
	const struct control_job *job =
	    s->c.record != NULL
		? job_of_cluster(c, s->c.record->id, JOB_RUNNING)
		: NULL;
	const char *incomplete =
	    member->m != NULL ? server_incomplete(c, member->m->in) : NULL;

	if (job != NULL && server_hold(c, member->key) != HOLD_NONE &&
	    key_eq(job->server, member->key))
		status_add(s, CONCERN_OUT_OF_SERVICE, member->key,
		    "Wait for the job, or do what its message asks for",
		    "is out of service. %s",
		    job_summary(c, job, NULL, &s->f->arena));
	else if (incomplete != NULL)
		status_add(s, CONCERN_OUT_OF_SERVICE, member->key,
		    member->m->in->clone_running
			? "Wait for the clone"
			: arena_printf(&s->f->arena, "Replace its data: %s",
			      forecast_command(s->f, "rebuild", member->key)),
		    "%s", incomplete);
	else
		return false;
	return true;
}

/* Whether the cluster depends on rebuilds, or has been partly set up for them.
 */
static bool
wants_rebuilds(const struct status *s)
{
	for (size_t i = 0; i < s->members; i++)
		if (s->member[i].divergence >= DIVERGENCE_POSSIBLE ||
		    (s->member[i].m != NULL &&
			s->member[i].m->in->clone_plugin))
			return true;
	return s->c.jobs.auto_rebuild;
}

static void
add_unready(
    struct status *s, struct key server, const char *why, const char *fix)
{
	forecast_add(s->f, CONCERN_REBUILD_UNREADY, server, why, fix);
}

void
status_check_rebuild(struct status *s)
{
	struct arena *a = &s->f->arena;
	bool wanted = wants_rebuilds(s), needs_hook = false;

	for (size_t i = 0; wanted && i < s->members; i++) {
		const struct status_member *member = &s->member[i];
		const struct instance *in =
		    member->reachable ? member->m->in : NULL;

		if (in == NULL || member->role == ROLE_RELEASED ||
		    instance_is_group_member(in))
			continue;
		if (!job_can_clone(in))
			needs_hook = true;
		else if (!in->clone_plugin)
			add_unready(s, member->key,
			    "lacks the clone plugin, which a rebuild needs",
			    "Run INSTALL PLUGIN clone SONAME 'mysql_clone.so' "
			    "on "
			    "the server, with super_read_only=OFF");
		else if (in->missing_clone_rights[0] != '\0')
			add_unready(s, member->key,
			    arena_printf(a,
				"does not grant the topology account what a "
				"rebuild needs: %s",
				in->missing_clone_rights),
			    arena_printf(a,
				"On the primary, grant %s ON *.* and SELECT ON "
				"performance_schema.* to the topology account",
				in->missing_clone_rights));
	}
	if (needs_hook && !s->c.jobs.rebuild_hook)
		add_unready(s, KEY_NONE,
		    "MariaDB and MySQL 5.7 are rebuilt by a hook, and "
		    "RebuildProcesses is empty",
		    JOB_HOOK_ADVICE);
}
