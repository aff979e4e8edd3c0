/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Any text as the command of a hook. A value that contains shell syntax must
 * have no influence on the code that the shell parses.
 */
#include "config.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"
#include "fuzz/fuzz.h"
#include "recovery/hook.h"

enum { GROWTH_MAX = 8 };

/* Every placeholder has the same value; NULL: none has one. */
static char *
expand(const char *text, const char *value)
{
	struct hook_values values;
	struct buf out = { 0 };
	char *result;

	for (unsigned i = 0; i < HOOK_VALUES; i++)
		values.at[i] = value;
	hook_expand(&out, text, &values);
	assert(strlen(buf_text(&out)) == out.len);
	assert(out.len <= GROWTH_MAX * strlen(text));
	result = mem_strdup(buf_text(&out));
	buf_fini(&out);
	return result;
}

static void
assert_expands_to(const char *text, const char *value, const char *expected)
{
	char *result = expand(text, value);

	assert(strcmp(result, expected) == 0);
	mem_free(result);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	char *text = mem_strndup((const char *)data, n);
	char *code = expand(text, "a b");
	bool background;
	size_t length = hook_length(text, &background);

	assert_expands_to(text, NULL, text);
	assert_expands_to(text, "'\"`id`$(id);\nEOF\n\\", code);
	if (strchr(text, '{') == NULL)
		assert(strcmp(code, text) == 0);
	mem_free(expand(text, "db1"));
	mem_free(expand(text, ""));

	assert(length <= strlen(text));
	assert(text[length + strspn(text + length, "& \t\r\n")] == '\0');
	assert(background == (text[length] == '&'));
	mem_free(code);
	mem_free(text);
	return 0;
}
