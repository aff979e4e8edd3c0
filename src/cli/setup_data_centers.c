/* SPDX-License-Identifier: Apache-2.0 */
/* The advice of setup for a topology in several data centers; see setup.h. */
#include "config.h"

#include "cli/setup.h"

#include <string.h>

#include "base/text.h"
#include "config/pattern.h"

/*
 * By -data-center-pattern and the keys of the existing file; "" if it is
 * unknown. The query runs as the topology account, as in the daemon, and never
 * as the administrator.
 */
static const char *
data_center_of(struct setup *s, const struct setup_server *server)
{
	const struct config *c =
	    s->previous_cluster != NULL ? s->previous_cluster : s->previous;
	const struct pattern *pattern = s->given->rules.data_center;
	struct setup_server own = { .key = server->key };
	struct text_table result = { 0 };
	struct connect_outcome outcome;
	struct err err = ERR_INIT;
	struct buf match = { 0 };
	const char *name = "";

	if (pattern == NULL && c != NULL)
		pattern = c->rules.data_center;
	if (c != NULL && c->detect_data_center_query[0] != '\0' && s->is_rerun)
		own.connection =
		    setup_connect(server->key, c->mysql_topology_user,
			c->mysql_topology_password, &outcome);
	if (own.connection != NULL &&
	    setup_query(s, &own, c->detect_data_center_query, &result, &err) ==
		ERR_NONE &&
	    result.rows > 0 && result.cell[0] != NULL)
		name = result.cell[0];
	connect_drop(own.connection);
	if (name[0] == '\0' && pattern != NULL &&
	    pattern_group1(pattern, server->key.host, &match))
		name = arena_strdup(&s->arena, buf_text(&match));
	buf_fini(&match);
	return name;
}

/* The key is not written, because it slows down each commit of every cluster.
 */
void
setup_advise_data_centers(struct setup *s)
{
	const char *first = "";

	if (setup_cluster_value(s, CFG_durability_across_data_centers) != NULL)
		return;
	for (size_t i = 0; i < s->servers; i++) {
		const char *name = data_center_of(s, &s->server[i]);

		if (first[0] == '\0')
			first = name;
		if (name[0] == '\0' || strcmp(name, first) == 0)
			continue;
		text_line(&s->choices,
		    "# Recommended for several data centers: set DurabilityAcrossDataCenters to true%s",
		    setup_manages_semi_sync(s) ? ""
					       : ", with DurabilityPolicy");
		text_line(&s->choices,
		    "# Commits then wait for another data center, and survive the loss of the primary's");
		text_line(&s->choices,
		    "# To set it: orchestrator-client policy %s DurabilityAcrossDataCenters=true",
		    setup_name(s, s->server->key));
		return;
	}
	if (first[0] == '\0' && setup_group_spans_data_centers(s))
		text_line(&s->choices,
		    "# The nodes are in several data centers. "
		    "If the servers are too, add -data-center-pattern, "
		    "and set DurabilityAcrossDataCenters");
}
