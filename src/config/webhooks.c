/* SPDX-License-Identifier: Apache-2.0 */
/* The entries of Webhooks. No message quotes a value, because URLs are secrets.
 */
#include "config.h"

#include <string.h>
#include <strings.h>

#include "config/build.h"

/* The index is the value of enum severity. */
static const char *const severities[] = { "", "notice", "warning", "critical" };
enum { LOWEST = 1, DEFAULT_SEVERITY = 2, HIGHEST = 3 };

enum err_code
config_read_webhook_key(struct config *c, struct config_webhook *hook,
    const char *key, const char *value, struct err *err)
{
	const char **field;

	if (strcasecmp(key, "URL") == 0)
		field = &hook->url;
	else if (strcasecmp(key, "Format") == 0)
		field = &hook->format;
	else if (strcasecmp(key, "MinSeverity") == 0)
		field = &hook->min_severity;
	else if (strcasecmp(key, "CAFile") == 0)
		field = &hook->ca_file;
	else
		return err_set(err, ERR_INVALID,
		    "\"%.20s\" is not allowed here. Use URL, Format, Clusters, "
		    "MinSeverity or CAFile",
		    key);
	if (value == NULL)
		return err_set(err, ERR_INVALID, "%s: expected a string", key);
	*field = value[0] != '\0' ? arena_strdup(&c->arena, value) : NULL;
	return ERR_NONE;
}

static bool
is_http_url(const char *url)
{
	return (strncasecmp(url, "http://", strlen("http://")) == 0 ||
		   strncasecmp(url, "https://", strlen("https://")) == 0) &&
	       strpbrk(url, " \t\r\n") == NULL && strstr(url, "://")[3] != '\0';
}

enum err_code
config_check_webhook(
    struct config *c, struct config_section *s, struct err *err)
{
	struct config_webhook *hook = &s->webhook;

	if (hook->url == NULL)
		return err_set(err, ERR_INVALID, "URL is missing");
	hook->url = env_expand(&c->arena, hook->url, err);
	if (hook->url == NULL)
		return err_wrap(err, "URL");
	if (!is_http_url(hook->url))
		return err_set(err, ERR_INVALID,
		    "URL must begin with http:// or https://, and contain no "
		    "white space");

	hook->slack =
	    hook->format != NULL && strcasecmp(hook->format, "slack") == 0;
	if (hook->format != NULL && !hook->slack &&
	    strcasecmp(hook->format, "json") != 0)
		return err_set(
		    err, ERR_INVALID, "Format must be json or slack");

	if (hook->min_severity == NULL)
		hook->min_severity = severities[DEFAULT_SEVERITY];
	for (unsigned i = LOWEST; i <= HIGHEST; i++)
		if (strcasecmp(hook->min_severity, severities[i]) == 0)
			hook->least_severity = i;
	if (hook->least_severity == 0)
		return err_set(err, ERR_INVALID,
		    "MinSeverity must be notice, warning or critical");

	if (s->clusters.count > 0 &&
	    (s->filter = cluster_filter_new(&s->clusters, err)) == NULL)
		return err_wrap(err, "Clusters");
	return ERR_NONE;
}
