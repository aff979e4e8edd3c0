/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One KV store, on a pinned thread: reads what it has, and writes what it
 * lacks. What it is to have is read from the board when it is asked, so that it
 * is never told something old.
 */
#include "config.h"

#include <string.h>

#include "actors/classes.h"
#include "actors/state/control.h"
#include "actors/kv/kv.h"
#include "base/mem.h"
#include "config/conf.h"

static void
init(void *self, struct ctx *ctx, const void *arg)
{
	struct kv_store_arg *s = self;

	(void)ctx;
	*s = *(const struct kv_store_arg *)arg;
}

/* Whether the alias names a key of another cluster, as "shop/port" does. */
static bool
collides(const struct control *c, const char *alias, struct arena *a)
{
	static const char *const keys[] = { "/hostname", "/port", "/ipv4",
		"/ipv6", "/number" };
	const char *last = strrchr(alias, '/');

	for (size_t i = 0; last != NULL && i < MEM_COUNT(keys); i++)
		if (strcmp(last, keys[i]) == 0)
			return control_writer(c, arena_strndup(a, alias,
			    (size_t)(last - alias))) != NULL;
	return false;
}

/* Returns an alias that was left out because it collides, or NULL. */
static const char *
choose(struct kv_job *j, const struct control *c, uint64_t after)
{
	const struct control_writer *w;
	const char *left_out = NULL;
	struct control_iter it;

	j->writer = arena_alloc(j->arena, (control_count(c, CONTROL_writer) + 1) *
	    sizeof *j->writer);
	control_each(c, CONTROL_writer, &it);
	while ((w = control_next(&it)) != NULL) {
		if (w->number <= after)
			continue;
		if (collides(c, w->alias, j->arena))
			left_out = w->alias;
		else
			j->writer[j->n++] = w;
	}
	return left_out;
}

static enum err_code
write_all(const struct kv_store_arg *s, struct kv_job *j, struct err *err)
{
	static enum err_code (*const write_to[KV_STORES])(struct kv_job *,
	    struct err *) = { kv_consul, kv_consul_far, kv_zookeeper };
	enum err_code code = write_to[s->which](j, err);

	if (code == ERR_NONE && j->newer.len > 0)
		code = err_set(err, ERR_EXISTS, "another writer has published a "
		    "newer primary for %.200s. Run submit-masters-to-kv-stores "
		    "to overwrite it", buf_text(&j->newer));
	return code;
}

static void
on_kv_write(const struct kv_store_arg *s, struct ctx *ctx, const struct msg *m)
{
	const struct control_shared *control = control_shared_ref(ctx);
	const struct config_shared *config = config_ref(ctx);
	struct err err = ERR_INIT;
	const char *left_out;
	enum err_code code;
	struct arena a;
	struct kv_job j = { .config = config->config, .arena = &a };

	arena_init(&a);
	left_out = choose(&j, control->control, as_kv_write(m)->after);
	if (left_out != NULL)
		act_log(ctx, LOG_WARNING, "The primary of \"%s\" is not published "
		    "in the KV store, because another cluster has a key of that "
		    "name. Change the alias", left_out);
	code = write_all(s, &j, &err);
	act_answer(ctx, ask_of(m), kv_wrote, .code = code,
	    .error = code != ERR_NONE ? err.text : NULL, .written = j.written);
	buf_fini(&j.newer);
	arena_fini(&a);
	shared_unref(config);
	shared_unref(control);
}

static void
handle(void *self, struct ctx *ctx, struct msg *m)
{
	if (m->type == MSG_kv_write)
		on_kv_write(self, ctx, m);
	else
		act_unexpected(ctx, m);
}

const struct actor_class kv_store_class = {
	.name = "kv_store",
	.size = sizeof(struct kv_store_arg),
	.arg_size = sizeof(struct kv_store_arg),
	.init = init,
	.handle = handle,
};
