/* SPDX-License-Identifier: Apache-2.0 */
/* Does a replica prove that the primary which is being replaced lives? */
#include "config.h"

#include "plan/make.h"
#include "analysis/note.h"

/*
 * It replicated when this began, and was told to stop then; its disk may hang.  What
 * it says now is what was so before (analysis/witness.h).
 */
static bool
is_deaf(struct making *m, const struct member *r)
{
	const struct plan_server *s = plan_found(m->p, m->w, r->in->key);

	return s->deaf && s->known != NULL &&
	    note_is_valid(&s->known->health) &&
	    s->known->in->io_state == THREAD_RUNNING;
}

enum err_code
make_no_witness(struct making *m, const struct member *old,
    const struct making_list *replicas)
{
	for (size_t i = 0; i < replicas->n && !m->r->force; i++) {
		const struct member *r = replicas->at[i];

		if (world_is_fresh(m->w, r) && make_is_source(old, r) &&
		    r->in->io_state == THREAD_RUNNING && !is_deaf(m, r))
			return err_set(m->err, ERR_INVALID,
			    "%s is connected to %s, which is therefore running",
			    make_name(m, r->in->key),
			    make_name(m, old->in->key));
	}
	return ERR_NONE;
}
