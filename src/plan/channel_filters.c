/* SPDX-License-Identifier: Apache-2.0 */
/* See channel_filters.h. */
#include "config.h"

#include "plan/channel_filters.h"

#include <string.h>

#include "base/mem.h"
#include "plan/sql.h"

enum format { DATABASES, TABLES, PATTERNS, PAIRS };

/* The column, MySQL's option and MariaDB's variable have the same name. */
static const struct {
	const char *name;
	enum format format;
} filters[] = {
	{ "Replicate_Do_DB", DATABASES },
	{ "Replicate_Ignore_DB", DATABASES },
	{ "Replicate_Do_Table", TABLES },
	{ "Replicate_Ignore_Table", TABLES },
	{ "Replicate_Wild_Do_Table", PATTERNS },
	{ "Replicate_Wild_Ignore_Table", PATTERNS },
	{ "Replicate_Rewrite_DB", PAIRS },
};

static void
add_identifier(struct buf *b, const char *name, size_t len)
{
	buf_chr(b, '`');
	for (size_t i = 0; i < len; i++) {
		if (name[i] == '`')
			buf_chr(b, '`');
		buf_chr(b, name[i]);
	}
	buf_chr(b, '`');
}

/* MySQL shows lists without quotes: a,b or a.t,b.t or (a,b),(c,d). */
static void
add_mysql_list(struct buf *b, const char *list, enum format format)
{
	static const char *const separators[] = {
		[DATABASES] = ",",
		[TABLES] = ",.",
		[PATTERNS] = ",",
		[PAIRS] = ",()",
	};
	struct buf pattern = { 0 };

	buf_chr(b, '(');
	while (*list != '\0') {
		size_t len = strcspn(list, separators[format]);

		if (len == 0) {
			buf_chr(b, *list++);
		} else if (format == PATTERNS) {
			buf_reset(&pattern);
			buf_add(&pattern, list, len);
			sql_quote(b, buf_text(&pattern));
		} else {
			add_identifier(b, list, len);
		}
		list += len;
	}
	buf_chr(b, ')');
	buf_fini(&pattern);
}

static void
add_mariadb_setting(
    struct buf *b, const char *channel, const char *variable, const char *value)
{
	buf_str(b, "\n;\nSET GLOBAL ");
	if (channel != NULL && channel[0] != '\0') {
		add_identifier(b, channel, strlen(channel));
		buf_chr(b, '.');
	}
	buf_printf(b, "%s = ", variable);
	sql_quote(b, value);
}

/* channel: NULL for the whole server. */
static void
add_filter(struct buf *b, const struct instance *in, const char *channel,
    size_t filter, const char *list)
{
	if (sql_is_mariadb(in)) {
		add_mariadb_setting(b, channel, filters[filter].name, list);
		return;
	}
	buf_printf(
	    b, "\n;\nCHANGE REPLICATION FILTER %s = ", filters[filter].name);
	add_mysql_list(b, list, filters[filter].format);
	if (channel != NULL) {
		buf_str(b, " FOR CHANNEL ");
		sql_quote(b, channel);
	}
}

void
channel_filters_copy(
    struct buf *b, const struct rows *status, const struct instance *in)
{
	/* MySQL 5.7 has no channel filters, and rejects the statement. */
	bool only_set = strncmp(in->version, "5.", 2) == 0;

	for (size_t i = 0; i < MEM_COUNT(filters); i++) {
		const char *list = rows_get(status, filters[i].name);

		if (list != NULL && (list[0] != '\0' || !only_set))
			add_filter(b, in, in->channel_name, i, list);
	}
}

void
channel_parallel_mode_copy(
    struct buf *b, const struct rows *status, const struct instance *in)
{
	const char *mode = rows_get(status, "Parallel_Mode");

	if (mode != NULL)
		add_mariadb_setting(
		    b, in->channel_name, "slave_parallel_mode", mode);
}

void
channel_filters_clear(
    struct buf *b, const struct rows *status, const struct instance *in)
{
	for (size_t i = 0; i < MEM_COUNT(filters); i++)
		if (rows_text(status, filters[i].name)[0] != '\0')
			add_filter(b, in, NULL, i, "");
}

/* A list that the server has cut off with "..." becomes a syntax error. */
static void
add_ids(struct buf *b, const char *option, const char *list)
{
	if (list[0] != '\0')
		buf_printf(b, ", %s = (%.*s)", option,
		    (int)strspn(list, "0123456789, ."), list);
}

void
channel_filters_ids(struct buf *b, const struct rows *status)
{
	add_ids(b, "IGNORE_SERVER_IDS",
	    rows_text(status, "Replicate_Ignore_Server_Ids"));
	add_ids(
	    b, "DO_DOMAIN_IDS", rows_text(status, "Replicate_Do_Domain_Ids"));
	add_ids(b, "IGNORE_DOMAIN_IDS",
	    rows_text(status, "Replicate_Ignore_Domain_Ids"));
}
