/* SPDX-License-Identifier: Apache-2.0 */
/* The keys of the configuration that choose the readers of a cluster. */
#ifndef ORC_ACTORS_ROUTING_READERS_H
#define ORC_ACTORS_ROUTING_READERS_H

#include "analysis/routing.h"
#include "config/conf.h"

/* routing_check_reader() under the configuration of the server's cluster. */
struct route_verdict
readers_check(struct reader_case c, const struct config *config);

#endif
