/* SPDX-License-Identifier: Apache-2.0 */
/* Misspelled placeholders of hooks; see hook_review.h. */
#include "config.h"

#include "actors/hook_review.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"

#define WORD_CHARACTERS \
	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_- "

enum { WORD_MAX = 64 };

static const char *const placeholders[] = {
#define VALUE(symbol, name, old_name, variable, text) name, old_name,
#include "recovery/hook.def"
#undef VALUE
};

/* NULL if more than a quarter of the letters differ from every placeholder. */
static const char *
most_similar(const char *word)
{
	unsigned best = ((unsigned)strlen(word) / 4) + 1;
	const char *found = NULL;

	for (size_t i = 0; i < MEM_COUNT(placeholders); i++) {
		unsigned distance = config_distance(word, placeholders[i]);

		if (distance < best) {
			best = distance;
			found = placeholders[i];
		}
	}
	return found;
}

static bool
is_camel_case(const char *word)
{
	size_t n = strspn(word, "abcdefghijklmnopqrstuvwxyz");

	return n > 0 && isupper((unsigned char)word[n]) &&
	       strchr(word, ' ') == NULL;
}

/*
 * Braces also belong to the shell, awk and jq, so a word in braces is reported
 * only if it looks like a placeholder.
 */
static void
review_command(const char *key, const char *command, struct buf *out)
{
	for (const char *p = command; (p = strchr(p, '{')) != NULL; p++) {
		size_t n = strspn(p + 1, WORD_CHARACTERS);
		char word[WORD_MAX];
		const char *similar;

		if (n == 0 || n >= sizeof word || p[n + 1] != '}' ||
		    (p > command && p[-1] == '$'))
			continue;
		snprintf(word, sizeof word, "%.*s", (int)n, p + 1);
		similar = most_similar(word);
		if (similar != NULL && strcmp(similar, word) != 0)
			text_line(out,
			    "%s: unknown placeholder {%s} is not replaced (did you mean {%s}?)",
			    key, word, similar);
		else if (similar == NULL && is_camel_case(word))
			text_line(out,
			    "%s: unknown placeholder {%s} is not replaced. "
			    "\"orchestrator -x hooks\" lists the placeholders",
			    key, word);
	}
}

void
hook_review(const struct config *c, struct buf *out)
{
	for (unsigned k = 0; k < CONFIG_KEYS; k++) {
		const struct config_info *info = config_info(k);
		const struct str_list *hooks =
		    (const void *)((const char *)c + info->offset);

		if (info->type != CONFIG_LIST ||
		    strcmp(info->group, "HOOKS") != 0)
			continue;
		for (size_t i = 0; i < hooks->count; i++)
			review_command(info->name, hooks->item[i], out);
	}
}
