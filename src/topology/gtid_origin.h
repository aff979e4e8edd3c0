/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Recognizes ordinary replication progress in the text of GTID sets and
 * positions, without parsing them.
 */
#ifndef ORC_TOPOLOGY_GTID_ORIGIN_H
#define ORC_TOPOLOGY_GTID_ORIGIN_H

#include "topology/instance.h"

/* How a server is named in GTIDs. All zeros matches no transaction. */
struct gtid_origin {
	char uuid[38];	    /* MySQL: "UUID:" */
	char server_id[24]; /* MariaDB: "-ID-" */
};

struct gtid_origin gtid_origin_of(const struct instance *server);

/* Whether two states of a server differ only in transactions of the origin. */
bool gtid_origin_explains(const struct gtid_origin *origin,
    const struct instance *before, const struct instance *after);

#endif
