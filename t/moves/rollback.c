/* SPDX-License-Identifier: Apache-2.0 */
/* A rollback restores exactly what it found, or reports that it did not. */
#include "config.h"

#include <string.h>

#include "base/mem.h"
#include "moves/field.h"
#include "tap.h"

#define MARIADB_12 "12.1.2-MariaDB"

/* The primary a with its replica b. */
static struct field *
plant(const char *version)
{
	static const char *const above[][2] = { { "a", NULL }, { "b", "a" } };
	struct field *f = field_new(1);

	field_plant(f, version, true, above, MEM_COUNT(above));
	model_write(f->m->server[0], 5);
	field_pass(f, DUR_S(1));
	field_look_all(f);
	return f;
}

static void
test_reconnect_check(const char *version)
{
	struct field *f = plant(version);

	strcpy(f->m->server[0]->replication_password, "changed");
	ok(field_do(f, "restart-receiver", "b", NULL) != ERR_NONE,
	    "%s: the reconnect check fails after a password change", version);
	ok(!f->track[0].undone &&
		strstr(f->track[0].left, "has not reconnected") != NULL,
	    "and reports the disconnected replica: %s", f->track[0].left);
	field_free(f);
}

static void
test_strict_read_only(void)
{
	struct field *f = plant(MARIADB_12);
	struct model_server *b = f->m->server[1];

	f->policy.super_read_only = true;
	is_int(
	    field_do(f, "set-read-only", "b", NULL), ERR_NONE, "set-read-only");
	ok(b->super_read_only, "raises read_only from ON to NO_LOCK_NO_ADMIN");
	field_free(f);
}

/* Another client sets read_only = ON again, so that set-writeable fails. */
static enum field_meddling
reset_to_on(struct field *f, unsigned n, struct model_server *s)
{
	(void)f;
	(void)n;
	s->read_only = true;
	return FIELD_GO_ON;
}

static void
test_read_only_level(const char *level, bool no_lock, bool no_admin)
{
	struct field *f = plant(MARIADB_12);
	struct model_server *b = f->m->server[1];

	b->no_lock = no_lock;
	b->super_read_only = no_admin;
	f->after = reset_to_on;
	ok(field_do(f, "set-writeable", "b", NULL) != ERR_NONE &&
		f->track[0].undone,
	    "set-writeable is rolled back");
	ok(b->no_lock == no_lock && b->super_read_only == no_admin,
	    "read_only is %s again", level);
	field_free(f);
}

int
main(void)
{
	test_reconnect_check("8.4.3");
	test_reconnect_check("10.11.6-MariaDB");
	test_strict_read_only();
	test_read_only_level("ON", false, false);
	test_read_only_level("NO_LOCK", true, false);
	test_read_only_level("NO_LOCK_NO_ADMIN", false, true);
	return tap_done();
}
