/* SPDX-License-Identifier: Apache-2.0 */
/* What the keys that setup recommends would change on the running servers. */
#include "config.h"

#include <stdlib.h>

#include "base/text.h"
#include "cli/setup.h"

/* MySQL starts no event under super_read_only, even one that only reads. */
static void
find_stopped_events(struct setup *s, const struct setup_server *replica)
{
	struct err err = ERR_INIT;
	struct text_table t;

	if (!setup_has_value(replica, "super_read_only", "OFF") ||
	    !setup_has_value(replica, "event_scheduler", "ON"))
		return;
	if (setup_query(s, replica,
		"SELECT CONCAT(EVENT_SCHEMA, '.', EVENT_NAME) FROM "
		"information_schema.EVENTS WHERE STATUS = 'ENABLED' ORDER BY 1",
		&t, &err) != ERR_NONE)
		text_line(&s->warnings,
		    "Cannot list the scheduled events of %s: %s",
		    setup_name(s, replica->key), err.text);
	else if (t.rows > 0)
		text_line(&s->read_only_harm,
		    "EnforceReadOnlyReplicas sets super_read_only on %s, "
		    "which stops its %zu enabled events, such as %s",
		    setup_name(s, replica->key), t.rows, t.cell[0]);
}

static bool
is_plain_replica(const struct setup *s, const struct setup_server *server)
{
	return s->primary != NULL && server != s->primary &&
	       !key_is_none(server->source) &&
	       !key_eq(s->primary->source, server->key) &&
	       !setup_has_value(server, "wsrep_on", "ON");
}

void
setup_find_effects(struct setup *s)
{
	for (size_t i = 0; i < s->servers; i++) {
		const struct setup_server *server = &s->server[i];

		if (!is_plain_replica(s, server))
			continue;
		if (setup_has_value(server, "read_only", "OFF"))
			text_line(&s->read_only_harm,
			    "EnforceReadOnlyReplicas makes the writable "
			    "replica %s read-only, so local writes fail there",
			    setup_name(s, server->key));
		find_stopped_events(s, server);
	}
}

void
setup_report_effects(struct setup *s, bool enforces, bool reopens)
{
	if (enforces)
		buf_str(&s->warnings, buf_text(&s->read_only_harm));
	else if (s->read_only_harm.len > 0)
		text_line(&s->warnings,
		    "%sSo EnforceReadOnlyReplicas is off. "
		    "To turn it on, run setup again with -read-only-replicas",
		    buf_text(&s->read_only_harm));
	for (size_t i = 0; enforces && i < s->servers; i++)
		if (is_plain_replica(s, &s->server[i]) &&
		    setup_has_value(&s->server[i], "read_only", "ON") &&
		    setup_has_value(&s->server[i], "super_read_only", "OFF"))
			text_line(&s->choices,
			    "# The daemon sets super_read_only on %s: "
			    "privileged accounts can no longer write there",
			    setup_name(s, s->server[i].key));
	if (reopens && s->primary != NULL &&
	    !setup_has_value(s->primary, "read_only", "OFF"))
		text_line(&s->warnings,
		    "RecoverNonWriteableMaster makes the read-only primary %s writable. "
		    "If it must stay read-only, set that key to false",
		    setup_name(s, s->primary->key));
}
