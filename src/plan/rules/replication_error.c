/* SPDX-License-Identifier: Apache-2.0 */
/* See replication_error.h. */
#include "config.h"

#include "plan/rules/replication_error.h"

#include "base/mem.h"
#include "plan/sql.h"

#define RESET_ADVICE                                                      \
	"Note its executed position, run RESET REPLICA on it, and point " \
	"it at that position"

enum servers { MYSQL = 1, MARIADB = 2, BOTH = MYSQL | MARIADB };

static const struct {
	unsigned errnum;
	enum servers servers;
	struct replication_error error;
} errors[] = {
#define ERROR(errnum, servers, remedy, advice) \
	{ errnum, servers, { REMEDY_##remedy, advice } },
#include "plan/rules/replication_error.def"
#undef ERROR
};

struct replication_error
replication_error(const struct instance *in, unsigned errnum)
{
	enum servers server = sql_is_mariadb(in) ? MARIADB : MYSQL;

	for (size_t i = 0; i < MEM_COUNT(errors); i++)
		if (errors[i].errnum == errnum &&
		    (errors[i].servers & server) != 0)
			return errors[i].error;
	return (struct replication_error){ REMEDY_NONE, "" };
}
