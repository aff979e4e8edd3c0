/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The configuration and the recent log of this node, for a bug report. The
 * report leaves the site, so this masks more than dump-config does.
 */
#include "config.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "config/build.h"
#include "ops/framework/view.h"

/* Commands, SQL and URLs can contain passwords. */
static bool
may_hold_secret(const char *key, const char *text)
{
	return strstr(key, "Processes") != NULL ||
	       strstr(key, "Query") != NULL || strstr(text, "://") != NULL ||
	       (strchr(text, '@') != NULL && strchr(text, ':') != NULL);
}

/* A configuration is at most four levels deep. */
static void
mask(const char *key, json_t *value) /* NOLINT(misc-no-recursion) */
{
	const char *name;
	json_t *inner;

	if (json_string_length(value) > 0 &&
	    may_hold_secret(key, json_string_value(value)))
		json_string_set(value, CONFIG_MASK);
	for (size_t i = 0; i < json_array_size(value); i++)
		mask(key, json_array_get(value, i));
	json_object_foreach(value, name, inner)
	{
		mask(name, inner);
	}
}

/* Only the keys that a file sets. */
static void
configuration_json(const struct config *config, struct json *w)
{
	struct buf dump = { 0 };
	json_t *keys;
	char *text;

	config_dump(config, &dump);
	keys = json_loadb(dump.data, dump.len, 0, NULL);
	for (unsigned key = 0; key < CONFIG_KEYS; key++)
		if (!config_given(config, key))
			json_object_del(keys, config_info(key)->name);
	mask("", keys);
	text = json_dumps(keys, JSON_COMPACT);
	if (text != NULL)
		json_raw(w, text, strlen(text));
	else
		json_nil(w);
	free(text);
	json_decref(keys);
	buf_fini(&dump);
}

/* Ends a line after the key of a hook, because its command or output follows.
 */
static const char *
without_hook_text(const char *line, struct arena *a)
{
	const char *hook = strstr(line, "Processes");

	return hook == NULL ? line
			    : arena_printf(a, "%.*sProcesses " CONFIG_MASK,
				  (int)(hook - line), line);
}

void
op_run_diagnostics(struct op_call *c)
{
	struct json *w = reply_raw(c);
	struct buf log = { 0 };
	char *rest;

	log_recent(&log);
	rest = arena_take_text(&c->arena, &log);
	json_obj(w);
	json_kstr(w, "Version", op_app(c)->version);
	json_kstr(w, "Hostname", op_app(c)->hostname);
	json_key(w, "Configuration");
	configuration_json(view_config(c), w);
	json_key(w, "Log");
	json_arr(w);
	while (rest != NULL && rest[0] != '\0')
		json_str(w, without_hook_text(strsep(&rest, "\n"), &c->arena));
	json_end(w);
	json_end(w);
	reply_sent(c, 200);
}
