/* SPDX-License-Identifier: Apache-2.0 */
/* The short form of suggested commands; see suggestion.h. */
#include "config.h"

#include "base/suggestion.h"

#include <stdbool.h>
#include <string.h>

#include "base/mem.h"

#define PROGRAM "orchestrator-client "

size_t
suggestion_length(const char *text)
{
	const char *end = text + strcspn(text, " ");

	if (strncmp(text, PROGRAM, strlen(PROGRAM)) != 0)
		return 0;
	while (end[0] == ' ' && end[1] == '-') {
		bool has_value = end[2] != '\0' && end[3] == ' ';

		end += has_value ? strlen(" -i ") : 1;
		end += strcspn(end, " ");
	}
	return (size_t)(end - text);
}

/* Replaces "old" at the start of the text. Returns the end of "new"; NULL: no
 * match. */
static char *
replace_prefix(char *text, const char *old, const char *new)
{
	size_t n = strlen(old);

	if (strncmp(text, old, n) != 0)
		return NULL;
	memmove(text + strlen(new), text + n, strlen(text + n) + 1);
	return mempcpy(text, new, strlen(new));
}

/* Returns the end of the name. */
static char *
shorten_name(char *name)
{
	static const char *const names[][2] = {
		{ "ack-cluster-recoveries", "ack" },
		{ "begin-downtime", "downtime" },
		{ "cancel-job", "cancel" },
		{ "cluster-status", "status" },
		{ "failover-verdict", "verdict" },
		{ "force-master-failover", "failover" },
		{ "resume-cluster", "resume" },
		{ "set-cluster-policy", "policy" },
	};
	size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyz-");

	for (size_t i = 0; i < MEM_COUNT(names); i++)
		if (strlen(names[i][0]) == n &&
		    strncmp(name, names[i][0], n) == 0)
			return replace_prefix(name, names[i][0], names[i][1]);
	return name + n;
}

void
suggestion_shorten(char *text)
{
	while ((text = strstr(text, PROGRAM "-c ")) != NULL) {
		char *server;

		text =
		    shorten_name(replace_prefix(text, PROGRAM "-c ", PROGRAM));
		server = replace_prefix(text, " -i ", " ");
		if (server == NULL)
			continue;
		text = server + strcspn(server, " ");
		/* "--to" needs two of the bytes that "-c" and "-i" have left.
		 */
		if (replace_prefix(text, " -d ", " --to ") == NULL)
			replace_prefix(text, " -k ", " ");
	}
}

const char *
suggestion_short(const char *text, struct arena *a)
{
	char *copy = arena_strdup(a, text);

	suggestion_shorten(copy);
	return copy;
}
