/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Notices changes to the privileges of the topology account. Static global
 * privileges and default roles apply only to new connections, although SHOW
 * GRANTS lists them at once.
 */
#ifndef ORC_MYSQL_GRANTS_H
#define ORC_MYSQL_GRANTS_H

#include "base/pack.h"

#define GRANTS_QUERY "SHOW GRANTS"

/* What SHOW GRANTS first returned on the present connection. */
struct grants {
	uint64_t digest;
	bool known;
	bool has_role;
	bool reads_error_log; /* has SELECT on performance_schema.error_log */
};

struct probe_memory;
struct rows;

/*
 * Reads a result of GRANTS_QUERY without advancing it. The first one on a
 * connection is stored; true if a later one differs.
 */
bool grants_changed(struct grants *g, const struct rows *result);

/* Whether a statement was refused, or a needed privilege is missing. */
bool grants_are_lacking(const struct probe_memory *m);

#endif
