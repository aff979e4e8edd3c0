/* SPDX-License-Identifier: Apache-2.0 */
/* Settings with which InnoDB rejects writes although read_only is off. */
#ifndef ORC_TOPOLOGY_WRITE_BLOCKER_H
#define ORC_TOPOLOGY_WRITE_BLOCKER_H

#include "topology/instance.h"

struct write_blocker {
	const char *setting; /* follows "has" */
	const char *fix;     /* a sentence */
};

/* NULL if the server has no such setting. */
const struct write_blocker *write_blocker_of(const struct instance *in);

#endif
