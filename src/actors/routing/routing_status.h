/* SPDX-License-Identifier: Apache-2.0 */
/* The conditions of a cluster that concern its proxies. */
#ifndef ORC_ACTORS_ROUTING_ROUTING_STATUS_H
#define ORC_ACTORS_ROUTING_ROUTING_STATUS_H

#include "actors/app.h"
#include "control/record.h"
#include "status/forecast.h"

/*
 * Call it after forecast_make(): a proxy that lacks the successor makes the
 * verdict "no". r is NULL if the cluster has no record.
 */
void routing_add_conditions(struct forecast *f, struct ctx *ctx,
    const struct world *w, const struct control_cluster_record *r);

#endif
