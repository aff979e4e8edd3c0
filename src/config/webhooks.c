/* SPDX-License-Identifier: Apache-2.0 */
/* The entries of Webhooks. No message quotes a value, because URLs are secrets.
 */
#include "config.h"

#include <jansson.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "config/build.h"

/* The index is the value of enum severity. */
static const char *const severities[] = { "", "notice", "warning", "critical" };
enum { LOWEST = 1, DEFAULT_SEVERITY = 2, HIGHEST = 3 };

static const char *const formats[] = {
	[WEBHOOK_JSON] = "json",
	[WEBHOOK_SLACK] = "slack",
	[WEBHOOK_TEAMS] = "teams",
};

enum err_code
config_read_webhook_key(struct config *c, struct config_webhook *hook,
    const char *key, const json_t *value, struct err *err)
{
	const char *text = json_string_value(value);
	const char **field;

	if (strcasecmp(key, "Summary") == 0) {
		hook->summary = json_is_true(value);
		return json_is_boolean(value)
			   ? ERR_NONE
			   : err_set(err, ERR_INVALID,
				 "%s: expected true or false", key);
	}
	if (strcasecmp(key, "URL") == 0)
		field = &hook->url;
	else if (strcasecmp(key, "Format") == 0)
		field = &hook->format_name;
	else if (strcasecmp(key, "MinSeverity") == 0)
		field = &hook->min_severity;
	else if (strcasecmp(key, "CAFile") == 0)
		field = &hook->ca_file;
	else
		return err_set(err, ERR_INVALID,
		    "\"%.20s\" is not allowed here. "
		    "Use URL, Format, Summary, Clusters, MinSeverity or CAFile",
		    key);
	if (text == NULL)
		return err_set(err, ERR_INVALID, "%s: expected a string", key);
	*field = text[0] != '\0' ? arena_strdup(&c->arena, text) : NULL;
	return ERR_NONE;
}

static bool
is_http_url(const char *url)
{
	return (strncasecmp(url, "http://", strlen("http://")) == 0 ||
		   strncasecmp(url, "https://", strlen("https://")) == 0) &&
	       strpbrk(url, " \t\r\n") == NULL && strstr(url, "://")[3] != '\0';
}

/* Returns false if no format has that name. */
static bool
set_format(struct config_webhook *hook, const char *name)
{
	for (unsigned i = 0; i < MEM_COUNT(formats); i++)
		if (strcasecmp(name, formats[i]) == 0) {
			hook->format = (enum webhook_format)i;
			hook->format_name = formats[i];
			return true;
		}
	return false;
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
		    "URL must begin with http:// or https://, and contain no white space");

	if (!set_format(hook, hook->format_name != NULL
				  ? hook->format_name
				  : formats[WEBHOOK_JSON]))
		return err_set(
		    err, ERR_INVALID, "Format must be json, slack or teams");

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
