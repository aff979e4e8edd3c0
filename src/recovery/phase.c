/* SPDX-License-Identifier: Apache-2.0 */
/* See phase.h. */
#include "config.h"

#include "recovery/phase.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

static const char *const hook_keys[] = {
#define PHASE(symbol, hooks, condition) hooks,
#include "recovery/phase.def"
#undef PHASE
};

enum recovery_phase
phase_next(enum recovery_phase done, const struct phase_facts *f)
{
	const bool applies[] = {
#define PHASE(symbol, hooks, condition) condition,
#include "recovery/phase.def"
#undef PHASE
	};
	enum recovery_phase next = done + 1;

	assert(done < PHASE_OVER);
	assert(!f->promoted || done >= PHASE_PLAN);
	while (!applies[next] || (f->has_error && next <= PHASE_PLAN))
		next++;
	return next;
}

bool
phase_is_of_hooks(enum recovery_phase p)
{
	return hook_keys[p] != NULL;
}

/* A hook may shut down the server that it is given as the failed one. */
const char *
phase_hooks(enum recovery_phase p, const struct phase_facts *f)
{
	return f->hooks && !f->keeps_server ? hook_keys[p] : NULL;
}

enum recovery_phase
phase_of_hooks(const char *key)
{
	enum recovery_phase p = 0;

	while (p < PHASE_OVER &&
	       (hook_keys[p] == NULL || strcmp(hook_keys[p], key) != 0))
		p++;
	return p;
}

bool
phase_hooks_veto(enum recovery_phase p, const struct phase_facts *f)
{
	return p == PHASE_DETECTION_HOOKS ? f->detection_must_succeed
					  : p < PHASE_PLAN;
}

enum phase_stop
phase_stop(enum recovery_phase p, bool promoted, bool successor_failed)
{
	if (p >= PHASE_SETTLE)
		return STOP_IGNORE;
	if (promoted && successor_failed)
		return p == PHASE_PLAN ? STOP_REPOINTING : STOP_VERIFYING;
	if (promoted || successor_failed)
		return STOP_IGNORE;
	return p == PHASE_PLAN ? STOP_CANCEL_PLAN : STOP_SKIP_PLAN;
}
