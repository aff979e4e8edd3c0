/* SPDX-License-Identifier: Apache-2.0 */
/* The configured choice of readers; see readers.h. */
#include "config.h"

#include "actors/routing/readers.h"

#include <string.h>

/* NULL: the server is not excluded. */
static const char *
exclusion(const struct reader_case *c, const struct config *config)
{
	const struct str_list *tags = &config->reader_exclude_tags;
	const struct str_list *centers = &config->reader_exclude_data_centers;

	for (size_t i = 0; i < tags->count; i++) {
		bool match;

		if (control_tags_match(c->control, c->key, tags->item[i],
			&match, NULL) == ERR_NONE &&
		    match)
			return "matches ReaderExcludeTags";
	}
	if (host_filter_match(
		config->rules.reader_exclude, c->key.host, c->key.port))
		return "matches ReaderExcludeHostnameFilters";
	for (size_t i = 0; c->server != NULL && i < centers->count; i++)
		if (strcmp(c->server->in->data_center, centers->item[i]) == 0)
			return "matches ReaderExcludeDataCenters";
	return NULL;
}

struct route_verdict
readers_check(struct reader_case c, const struct config *config)
{
	c.excluded = exclusion(&c, config);
	c.includes_writer = config->readers_include_writer;
	return routing_check_reader(&c);
}
