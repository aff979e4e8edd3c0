/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps what the raft node must not forget, on a thread that may block.  A file
 * that is damaged is set aside: the node begins anew, as another one, and the
 * group gives it all it had.
 */
#include "config.h"

#include "store/raftlog.h"

#include "actors/classes.h"
#include "base/mem.h"
#include "config/conf.h"

struct raftlog_actor {
	struct raftlog *log;
	bool broken; /* a write failed: nothing more is written */
};

static void
init(void *self, struct ctx *ctx, const void *arg)
{
	(void)self;
	(void)ctx;
	(void)arg;
}

static enum err_code
load(struct raftlog_actor *r, const char *dir, struct raftlog_node *node,
    struct raft_kept *k, struct err *err)
{
	enum err_code code = raftlog_open(&r->log, dir, err);

	if (code == ERR_NONE)
		code = raftlog_load(r->log, node, k, err);
	if (code != ERR_NONE) {
		raftlog_close(r->log);
		r->log = NULL;
	}
	return code;
}

/* A new file gets its node's number: no other one ever had it. */
static enum err_code
name(struct raftlog_actor *r, struct ctx *ctx, struct raftlog_node *node,
    struct err *err)
{
	if (node->self != 0)
		return ERR_NONE;
	while (node->self == 0)
		node->self = act_random(ctx);
	return raftlog_name(r->log, node, err);
}

static void
on_open(struct raftlog_actor *r, struct ctx *ctx, const struct msg *m)
{
	const struct config_shared *c = config_ref(ctx);
	const char *dir = c->config->raft_data_dir;
	struct raft_kept k = { 0 };
	struct raftlog_node node = { 0 };
	struct err err = ERR_INIT;
	enum err_code code = load(r, dir, &node, &k, &err);
	struct buf b;

	if (code == ERR_MALFORMED) {
		act_log(ctx, LOG_ERROR, "%s: it is kept as raft.db.damaged; "
		    "this node begins anew and gets all from the group",
		    err.text);
		err = (struct err)ERR_INIT;
		code = raftlog_set_aside(dir, &err);
		if (code == ERR_NONE)
			code = load(r, dir, &node, &k, &err);
	}
	if (code == ERR_NONE)
		code = name(r, ctx, &node, &err);
	buf_init(&b);
	raft_write_pack(&b, &k.write);
	act_answer(ctx, ask_of(m), raftlog_opened, .code = code,
	    .error = code != ERR_NONE ? err.text : NULL, .self = node.self,
	    .group = node.group, .kept = { (uint8_t *)b.data, b.len });
	buf_fini(&b);
	raft_kept_fini(&k);
	shared_unref(c);
}

static void
on_name(struct raftlog_actor *r, struct ctx *ctx,
    const struct msg_raftlog_name *n)
{
	struct err err = ERR_INIT;

	if (r->log == NULL || r->broken)
		return;
	if (raftlog_name(r->log, &(struct raftlog_node){ n->self, n->group },
		&err) == ERR_NONE)
		return;
	/* The next write is not to be confirmed either. */
	r->broken = true;
	act_log(ctx, LOG_ERROR, "%s", err.text);
}

static void
on_write(struct raftlog_actor *r, struct ctx *ctx, const struct msg *m)
{
	struct err err = ERR_INIT;
	struct raft_kept k;
	enum err_code code = raft_kept_unpack(&k, as_raftlog_write(m)->write,
	    &err);

	assert(code == ERR_NONE);
	if (r->log == NULL || r->broken)
		code = err_set(&err, ERR_CLOSED, "the raft log is not open");
	else
		code = raftlog_write(r->log, &k.write, &err);
	r->broken |= code != ERR_NONE;
	act_answer(ctx, ask_of(m), raftlog_wrote, .serial = k.write.serial,
	    .code = code, .error = code != ERR_NONE ? err.text : NULL);
	raft_kept_fini(&k);
}

static void
handle(void *self, struct ctx *ctx, struct msg *m)
{
	struct raftlog_actor *r = self;

	switch (m->type) {
	case MSG_raftlog_write: on_write(r, ctx, m); break;
	case MSG_raftlog_name: on_name(r, ctx, as_raftlog_name(m)); break;
	case MSG_raftlog_open: on_open(r, ctx, m); break;
	default: act_unexpected(ctx, m);
	}
}

static void
fini(void *self, struct ctx *ctx)
{
	struct raftlog_actor *r = self;

	(void)ctx;
	raftlog_close(r->log);
}

const struct actor_class raftlog_class = {
	.name = "raftlog",
	.size = sizeof(struct raftlog_actor),
	.init = init,
	.handle = handle,
	.fini = fini,
};
