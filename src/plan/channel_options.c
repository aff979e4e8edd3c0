/* SPDX-License-Identifier: Apache-2.0 */
/* Channel options that only performance_schema shows; see channel_options.h. */
#include "config.h"

#include "plan/channel_options.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "mysql/rows.h"
#include "plan/saved_channel.h"
#include "plan/sql.h"

enum format { QUOTED, NUMBER, FLAG, KEYWORD, ACCOUNT };

/*
 * A server that has the column has the option. GTID_ONLY needs
 * REQUIRE_ROW_FORMAT and auto-positioning in the same or an earlier statement.
 */
static const struct {
	const char *column;
	const char *option;
	bool prefixed; /* by SOURCE_ or MASTER_ */
	enum format format;
	const char *unset; /* the default value; not used for FLAG */
} options[] = {
	{ "COMPRESSION_ALGORITHM", "COMPRESSION_ALGORITHMS", true, QUOTED,
	    "uncompressed" },
	{ "ZSTD_COMPRESSION_LEVEL", "ZSTD_COMPRESSION_LEVEL", true, NUMBER,
	    "3" },
	{ "TLS_CIPHERSUITES", "TLS_CIPHERSUITES", true, QUOTED, "" },
	{ "GTID_ONLY", "GTID_ONLY", false, FLAG, NULL },
	{ "PRIVILEGE_CHECKS_USER", "PRIVILEGE_CHECKS_USER", false, ACCOUNT,
	    "" },
	{ "REQUIRE_ROW_FORMAT", "REQUIRE_ROW_FORMAT", false, FLAG, NULL },
	{ "REQUIRE_TABLE_PRIMARY_KEY_CHECK", "REQUIRE_TABLE_PRIMARY_KEY_CHECK",
	    false, KEYWORD, "STREAM" },
};

void
channel_options_query(struct buf *b, const struct instance *like)
{
	sql_channel(b, like);
	buf_str(b, "\n;\nSELECT * FROM "
		   "performance_schema.replication_applier_configuration "
		   "WHERE CHANNEL_NAME = ");
	sql_quote(b, like->channel_name);
}

/* The server shows 'user'@'host', with quotes in the user name escaped. */
static void
add_account(struct buf *b, const char *value)
{
	const char *at = strrchr(value, '@');
	struct buf part = { 0 };

	for (const char *p = value; *p != '\0'; p++) {
		if (p == at) {
			sql_quote(b, buf_text(&part));
			buf_chr(b, '@');
			buf_reset(&part);
		} else if (*p == '\\' && p[1] != '\0') {
			buf_chr(&part, *++p);
		} else if (*p != '\'') {
			buf_chr(&part, *p);
		}
	}
	sql_quote(b, buf_text(&part));
	buf_fini(&part);
}

static void
add_value(struct buf *b, enum format format, const char *value)
{
	switch (format) {
	case QUOTED: sql_quote(b, value); break;
	case NUMBER: buf_printf(b, "%lu", strtoul(value, NULL, 10)); break;
	case FLAG: buf_chr(b, '1'); break;
	case KEYWORD:
		buf_add(b, value, strspn(value, "ABCDEFGHIJKLMNOPQRSTUVWXYZ"));
		break;
	case ACCOUNT: add_account(b, value); break;
	}
}

static bool
is_set(size_t option, const char *value)
{
	if (value == NULL)
		return false;
	if (options[option].format == FLAG)
		return strcmp(value, "1") == 0 || strcmp(value, "YES") == 0;
	return strcmp(value, options[option].unset) != 0;
}

static void
add_row(struct buf *b, const struct rows *row)
{
	for (size_t i = 0; i < MEM_COUNT(options); i++) {
		const char *value = rows_get(row, options[i].column);

		if (is_set(i, value))
			channel_setting_add(b, options[i].column, value);
	}
}

void
channel_options_read(struct buf *b, struct bin reply)
{
	struct rows rows;

	rows_init(&rows, reply);
	while (rows_next_result(&rows))
		while (rows_next(&rows))
			add_row(b, &rows);
}

void
channel_options_text(
    struct buf *b, const char *settings, const struct instance *in)
{
	struct arena a;

	arena_init(&a);
	for (size_t i = 0; i < MEM_COUNT(options); i++) {
		const char *value =
		    channel_setting(settings, options[i].column, &a);

		if (value == NULL)
			continue;
		buf_printf(b, ", %s%s%s = ",
		    options[i].prefixed ? sql_option_prefix(in) : "",
		    options[i].prefixed ? "_" : "", options[i].option);
		add_value(b, options[i].format, value);
		if (strcmp(options[i].option, "GTID_ONLY") == 0)
			buf_printf(
			    b, ", %s_AUTO_POSITION = 1", sql_option_prefix(in));
	}
	arena_fini(&a);
}
