/* SPDX-License-Identifier: Apache-2.0 */
/* What hooks are told, as a message and as an environment. */
#include "config.h"

#include <string.h>

#include "base/mem.h"
#include "recovery/hook_impl.h"

const struct hook_name hook_names[HOOK_VALUES] = {
#define VALUE(symbol, name, old_name, variable, text) \
	[HOOK_##symbol] = { name, old_name, variable, text },
#include "recovery/hook.def"
#undef VALUE
};

void
hook_values_pack(struct buf *b, const struct hook_values *v)
{
	pack_array(b, HOOK_VALUES);
	for (unsigned i = 0; i < HOOK_VALUES; i++)
		pack_cstr(b, v->at[i]);
}

bool
hook_values_unpack(struct pcur *c, struct hook_values *v)
{
	if (pcur_array(c) != HOOK_VALUES)
		return false;
	for (unsigned i = 0; i < HOOK_VALUES; i++)
		v->at[i] = pcur_cstr(c);
	return pcur_ok(c);
}

static bool
is_ours(const char *variable)
{
	size_t n = strcspn(variable, "=");

	for (unsigned i = 0; i < HOOK_VALUES; i++)
		if (strlen(hook_names[i].variable) == n &&
		    memcmp(hook_names[i].variable, variable, n) == 0)
			return true;
	return false;
}

/* Of a list that is too long the items that fit. */
static int
fitting(const char *value)
{
	size_t n = strlen(value);

	if (n > HOOK_VALUE_MAX)
		for (n = HOOK_VALUE_MAX; n > 0 && value[n] != ','; n--)
			;
	return (int)n;
}

const char *const *
hook_environment(const struct hook_values *v, char *const *base,
    struct arena *a)
{
	const char **env;
	size_t n = 0, have = 0;

	while (base[have] != NULL)
		have++;
	env = arena_alloc(a, (have + HOOK_VALUES + 1) * sizeof *env);
	for (size_t i = 0; i < have; i++)
		if (!is_ours(base[i]))
			env[n++] = base[i];
	for (unsigned i = 0; i < HOOK_VALUES; i++)
		if (v->at[i] != NULL)
			env[n++] = arena_printf(a, "%s=%.*s",
			    hook_names[i].variable, fitting(v->at[i]),
			    v->at[i]);
	env[n] = NULL;
	return env;
}

void
hook_manual(struct buf *b)
{
	for (unsigned i = 0; i < HOOK_VALUES; i++) {
		const struct hook_name *h = &hook_names[i];

		buf_printf(b, "| `{%s}`%s%s%s | `%s` | %s |\n", h->name,
		    h->old_name[0] != '\0' ? ", `{" : "", h->old_name,
		    h->old_name[0] != '\0' ? "}`" : "", h->variable, h->text);
	}
}
