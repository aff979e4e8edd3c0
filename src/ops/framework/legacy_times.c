/* SPDX-License-Identifier: Apache-2.0 */
/* MySQLTimestampFormat: times as orchestrator 3 shows them with MySQL. */
#include "config.h"

#include <string.h>

#include "base/mem.h"
#include "ops/framework/view.h"

/* The fields that orchestrator 3 copied from its backend as text. */
static const char *const fields[] = { "AcknowledgedAt", "AuditAt",
	"AuditTimestamp", "BeginTimestamp", "DowntimeEndTimestamp",
	"FirstSeenActive", "LastBlockedTimestamp", "LastSeenActive",
	"LastSeenTimestamp", "LastSuggestedString", "PromotionRuleExpiry",
	"RecoveryEndTimestamp", "RecoveryStartTimestamp", "StartActivePeriod" };

#define VALUE ":\"YYYY-MM-DDTHH:MM:SSZ\""
enum { T_AT = 12, Z_AT = 21 };

/* Whether the text before "end" is one of the fields, in quotes. */
static bool
ends_with_field(const char *start, const char *end)
{
	for (size_t i = 0; i < MEM_COUNT(fields); i++) {
		size_t len = strlen(fields[i]);

		if ((size_t)(end - start) >= len + 2 && end[-1] == '"' &&
		    *(end - len - 2) == '"' &&
		    memcmp(end - len - 1, fields[i], len) == 0)
			return true;
	}
	return false;
}

/* A quote inside a JSON string is escaped, so users' text never matches. */
void
legacy_times(struct buf *json)
{
	size_t out = 0;

	for (size_t at = 0; at < json->len;) {
		char *p = json->data + at;

		if (*p != ':' || json->len - at < strlen(VALUE) ||
		    p[1] != '"' || p[T_AT] != 'T' || p[Z_AT] != 'Z' ||
		    !ends_with_field(json->data, json->data + out)) {
			json->data[out++] = json->data[at++];
			continue;
		}
		p[T_AT] = ' ';
		memmove(json->data + out, p, Z_AT);
		out += Z_AT;
		at += Z_AT + 1;
	}
	if (out < json->len)
		json->data[json->len = out] = '\0';
}
