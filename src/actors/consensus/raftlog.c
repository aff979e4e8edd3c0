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
	struct err broken; /* a write failed: nothing more is written */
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
	enum err_code code = r->log != NULL ? ERR_NONE :
	    raftlog_open(&r->log, dir, err);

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

/* Whether the last failure ends when the disk has free space. */
static bool
is_full(const struct raftlog_actor *r, enum err_code code)
{
	return code == ERR_IO && r->log != NULL && raftlog_lacks_room(r->log);
}

static void
on_open(struct raftlog_actor *r, struct ctx *ctx, const struct msg *m)
{
	const struct config_shared *c = config_ref(ctx);
	const char *dir = c->config->raft_data_dir;
	struct raft_kept k = { 0 };
	struct raftlog_node node = { 0 };
	struct err err = ERR_INIT;
	enum err_code code = r->log != NULL && !raftlog_regain_room(r->log) ?
	    err_set(&err, ERR_IO, "the disk is full") :
	    load(r, dir, &node, &k, &err);
	struct buf b;

	if (code == ERR_MALFORMED) {
		act_log(ctx, LOG_ERROR, "%s. The file was renamed to "
		    "raft.db.damaged. This node starts empty and copies the "
		    "state from the raft group",
		    err.text);
		err = (struct err)ERR_INIT;
		code = raftlog_set_aside(dir, &err);
		if (code == ERR_NONE)
			code = load(r, dir, &node, &k, &err);
	}
	if (code == ERR_NONE)
		code = name(r, ctx, &node, &err);
	r->broken = err;
	buf_init(&b);
	raft_write_pack(&b, &k.write);
	act_answer(ctx, ask_of(m), raftlog_opened, .code = code,
	    .error = code != ERR_NONE ? err.text : NULL, .self = node.self,
	    .group = node.group, .kept = { (uint8_t *)b.data, b.len },
	    .disk_full = is_full(r, code));
	buf_fini(&b);
	raft_kept_fini(&k);
	shared_unref(c);
}

static void
on_name(struct raftlog_actor *r, struct ctx *ctx,
    const struct msg_raftlog_name *n)
{
	/* After a failure the next write is not confirmed either. */
	if (r->broken.code == ERR_NONE &&
	    raftlog_name(r->log, &(struct raftlog_node){ n->self, n->group },
		&r->broken) != ERR_NONE)
		act_log(ctx, LOG_ERROR, "%s", r->broken.text);
}

static void
on_save(struct raftlog_actor *r, struct ctx *ctx, const char *backup)
{
	char *path;

	if (r->broken.code != ERR_NONE)
		return;
	path = raftlog_save_replaced(r->log, backup, act_wall(ctx), &r->broken);
	if (path != NULL)
		act_log(ctx, LOG_NOTICE, "The state of the raft group replaces "
		    "the state of this node. The previous state is saved in %s",
		    path);
	mem_free(path);
}

static void
on_write(struct raftlog_actor *r, struct ctx *ctx, const struct msg *m)
{
	struct err err = ERR_INIT;
	struct raft_kept k;
	enum err_code code = raft_kept_unpack(&k, as_raftlog_write(m)->write,
	    &err);

	assert(code == ERR_NONE);
	code = r->broken.code != ERR_NONE ? r->broken.code :
	    raftlog_write(r->log, &k.write, &r->broken);
	act_answer(ctx, ask_of(m), raftlog_wrote, .serial = k.write.serial,
	    .code = code, .error = code != ERR_NONE ? r->broken.text : NULL,
	    .disk_full = is_full(r, code));
	raft_kept_fini(&k);
}

static void
handle(void *self, struct ctx *ctx, struct msg *m)
{
	struct raftlog_actor *r = self;

	switch (m->type) {
	case MSG_raftlog_write: on_write(r, ctx, m); break;
	case MSG_raftlog_name: on_name(r, ctx, as_raftlog_name(m)); break;
	case MSG_raftlog_save:
		on_save(r, ctx, as_raftlog_save(m)->backup);
		break;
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
	.label = "raft",
	.size = sizeof(struct raftlog_actor),
	.init = init,
	.handle = handle,
	.fini = fini,
};
