/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ZooKeeper, by its C client, which a build may lack.
 *
 * The entries of a cluster are nodes, written together, each only if it is
 * still as it was read.  One more beside them, "number", has the change that
 * they are of.
 */
#include "config.h"

#include "actors/kv/kv.h"
#include "config/conf.h"

#ifdef HAVE_ZOOKEEPER

#define THREADED /* the calls that wait */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <zookeeper/zookeeper.h>

#include "base/mem.h"

enum {
	SESSION_MS = 6000, /* a call ends by then, whatever happens */
	CONNECT_MS = 3000,
	CONNECT_MAX_MS = 11000, /* past two silent members */
	WAIT_MS = 5,
	VALUE_MAX = 512,
	LOOKS_MAX = 4, /* the last one finds all as it should be */
	NODES = WRITER_ENTRIES + 1,
};

struct node {
	const char *path, *want;
	char have[VALUE_MAX];
	int version; /* -1: there is none */
};

/* ---- a session ---- */

/* "HOST:PORT,HOST:PORT[/CHROOT]", with default ports and without spaces. */
static const char *
servers(struct kv_job *j)
{
	const char *at = j->config->zk_address;
	const char *list = "";

	while (*(at += strspn(at, ", \t")) != '\0' && *at != '/') {
		size_t n = strcspn(at, ", \t/");
		bool port = memchr(at, ':', n) != NULL && at[n - 1] != ']';

		list = arena_printf(j->arena, "%s%s%.*s%s", list,
		    list[0] != '\0' ? "," : "", (int)n, at, port ? "" : ":2181");
		at += n;
	}
	return arena_printf(j->arena, "%s%s", list, at);
}

/* The client gives a silent member two thirds of the session timeout. */
static int
connect_limit_ms(const struct kv_job *j)
{
	int ms = CONNECT_MS;

	for (const char *at = j->config->zk_address; *at != '\0'; at++)
		if (*at == ',' && ms < CONNECT_MAX_MS)
			ms += SESSION_MS * 2 / 3;
	return ms;
}

static enum err_code
connect_to(struct kv_job *j, zhandle_t **out, struct err *err)
{
	const struct timespec wait = { .tv_nsec = WAIT_MS * 1000000 };
	int limit = connect_limit_ms(j);
	zhandle_t *z;

	zoo_set_debug_level(0); /* what goes wrong is told here */
	z = zookeeper_init(servers(j), NULL, SESSION_MS, NULL, NULL, 0);
	if (z == NULL)
		return err_set(err, ERR_UNREACHABLE, "ZkAddress: %s",
		    strerror(errno));
	for (int ms = 0; ms < limit && zoo_state(z) != ZOO_CONNECTED_STATE;
	    ms += WAIT_MS)
		nanosleep(&wait, NULL);
	*out = z;
	if (zoo_state(z) == ZOO_CONNECTED_STATE)
		return ERR_NONE;
	return err_set(err, ERR_UNREACHABLE,
	    "cannot connect to any ZooKeeper server in %.200s",
	    j->config->zk_address);
}

/* UNREACHABLE: there is no use in asking for anything else. */
static enum err_code
failed(int rc, const char *path, struct err *err)
{
	bool gone = rc == ZCONNECTIONLOSS || rc == ZOPERATIONTIMEOUT ||
	    rc == ZSESSIONEXPIRED || rc == ZINVALIDSTATE || rc == ZCLOSING;

	return err_set(err, gone ? ERR_UNREACHABLE : ERR_SERVER, "%.200s: %s",
	    path, zerror(rc));
}

/* ---- a cluster ---- */

static void
wanted(struct kv_job *j, const struct control_writer *w,
    struct node node[NODES])
{
	struct writer_entry e[WRITER_ENTRIES];

	writer_entries(w, j->config->kv_cluster_primary_prefix, e, j->arena);
	for (int i = 0; i < WRITER_ENTRIES; i++) {
		node[i].path = arena_printf(j->arena, "/%s", e[i].key);
		node[i].want = e[i].value;
	}
	node[WRITER_ENTRIES].path = arena_printf(j->arena, "/%s/number",
	    e[0].key);
	node[WRITER_ENTRIES].want = arena_printf(j->arena, "%" PRIu64,
	    w->number);
}

static enum err_code
read_nodes(zhandle_t *z, struct node node[NODES], struct err *err)
{
	for (int i = 0; i < NODES; i++) {
		int n = VALUE_MAX - 1;
		struct Stat stat;
		int rc = zoo_get(z, node[i].path, 0, node[i].have, &n, &stat);

		if (rc != ZOK && rc != ZNONODE)
			return failed(rc, node[i].path, err);
		node[i].version = rc == ZOK ? stat.version : -1;
		node[i].have[rc == ZOK && n > 0 ? n : 0] = '\0';
	}
	return ERR_NONE;
}

static enum writer_state
compare(const struct control_writer *w, const struct node node[NODES])
{
	bool same = true;

	for (int i = 0; i < WRITER_ENTRIES; i++)
		same &= node[i].version >= 0 &&
		    strcmp(node[i].have, node[i].want) == 0;
	return writer_compare(w, same,
	    strtoull(node[WRITER_ENTRIES].have, NULL, 10));
}

/* Those above it. */
static void
make_parents(struct kv_job *j, zhandle_t *z, const char *path)
{
	for (const char *p = path + 1; (p = strchr(p, '/')) != NULL; p++)
		zoo_create(z, arena_strndup(j->arena, path, (size_t)(p - path)),
		    "", 0, &ZOO_OPEN_ACL_UNSAFE, 0, NULL, 0);
}

static int
write_nodes(zhandle_t *z, const struct node node[NODES])
{
	zoo_op_result_t result[NODES];
	zoo_op_t op[NODES];

	memset(result, 0, sizeof result);
	for (int i = 0; i < NODES; i++) {
		int n = (int)strlen(node[i].want);

		if (node[i].version >= 0)
			zoo_set_op_init(&op[i], node[i].path, node[i].want, n,
			    node[i].version, NULL);
		else
			zoo_create_op_init(&op[i], node[i].path, node[i].want, n,
			    &ZOO_OPEN_ACL_UNSAFE, 0, NULL, 0);
	}
	return zoo_multi(z, NODES, op, result);
}

static enum err_code
write_one(struct kv_job *j, zhandle_t *z, const struct control_writer *w,
    struct err *err)
{
	struct node node[NODES];
	enum writer_state state;
	int rc = ZOK;

	wanted(j, w, node);
	for (int i = 0; i < LOOKS_MAX; i++) {
		if (read_nodes(z, node, err) != ERR_NONE)
			return err->code;
		state = compare(w, node);
		if (state == WRITER_NEWER)
			buf_printf(&j->newer, "%s%s", j->newer.len > 0 ? ", " :
			    "", w->alias);
		if (state != WRITER_LATE)
			return ERR_NONE;
		if (node[0].version < 0)
			make_parents(j, z, node[0].path);
		rc = write_nodes(z, node);
		if (rc == ZOK)
			j->written += WRITER_ENTRIES;
		else if (rc != ZBADVERSION && rc != ZNODEEXISTS)
			return failed(rc, node[0].path, err);
	}
	return err_set(err, ERR_BUSY, "another client changed the keys of %.100s "
	    "concurrently", w->alias);
}

/* One that fails does not keep the others from being written. */
enum err_code
kv_zookeeper(struct kv_job *j, struct err *err)
{
	zhandle_t *z = NULL;

	connect_to(j, &z, err);
	for (size_t i = 0; err->code != ERR_UNREACHABLE && i < j->n; i++) {
		struct err one = ERR_INIT;

		if (write_one(j, z, j->writer[i], &one) != ERR_NONE)
			*err = one;
	}
	if (z != NULL)
		zookeeper_close(z);
	return err->code;
}

#else

enum err_code
kv_zookeeper(struct kv_job *j, struct err *err)
{
	(void)j;
	return err_set(err, ERR_UNSUPPORTED, "ZkAddress has no effect: "
	    "orchestrator was built without the ZooKeeper client library "
	    "(Debian: libzookeeper-mt-dev)");
}

#endif
