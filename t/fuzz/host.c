/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Any text as a host name, an address and a list of hosts: what is accepted has
 * no meaning to the client library, a shell or a terminal, and survives being
 * written and read again.
 */
#include "config.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "fuzz/fuzz.h"
#include "topology/host.h"
#include "topology/key.h"

static void
assert_harmless(const char *text)
{
	assert(strpbrk(text, "=;{}'\"`\\/$&|<>()*?!#~@+") == NULL);
	for (const char *p = text; *p != '\0'; p++)
		assert((unsigned char)*p > ' ' && (unsigned char)*p < 0x7f);
}

static void
check_host(const char *host, struct arena *a)
{
	char bare[HOST_MAX + 1], text[KEY_TEXT_MAX];
	struct err err = ERR_INIT;
	struct key key = { host, 3307 }, again;

	assert(host_valid(host) == (host_check(host, &err) == ERR_NONE));
	if (!host_valid(host)) {
		assert(err.text[0] != '\0' && strchr(err.text, '\n') == NULL);
		assert(key_check(key, NULL) == ERR_INVALID);
		return;
	}
	assert_harmless(host);
	assert(host[0] != '-' && strchr(host, ',') == NULL);
	key.host = host_without_brackets(host, bare);
	assert(host_valid(key.host) && strpbrk(key.host, "[]") == NULL);
	assert(key_eq(key_of_text(key_text(key, text), a), key));
	snprintf(text, sizeof text,
	    strchr(key.host, ':') != NULL ? "[%s]:3307" : "%s:3307", key.host);
	assert(key_parse(&again, text, 1, a, NULL) == ERR_NONE);
	assert(key_eq(again, key));
}

static void
check_address(const char *text, struct arena *a)
{
	struct key key;

	if (key_parse(&key, text, 3306, a, NULL) != ERR_NONE)
		return;
	assert(strlen(key.host) <= KEY_HOST_MAX);
	if (key_is_detached(key)) {
		assert(key_check(key, NULL) == ERR_INVALID);
		key.host += 2;
	}
	assert(key_check(key, NULL) == ERR_NONE);
	assert_harmless(key.host);
}

/* A rejected name is printed, so it must not be able to control a terminal. */
static void
check_display(const char *text, struct arena *a)
{
	char *once = arena_strdup(a, text), *twice;

	text_sanitize(once, "");
	assert(strlen(once) == strlen(text));
	for (const char *p = once; *p != '\0'; p++)
		assert((unsigned char)*p >= ' ' && *p != 0x7f);
	assert(strstr(once, "\xc2\x9b") == NULL);
	twice = arena_strdup(a, once);
	text_sanitize(twice, "");
	assert(strcmp(once, twice) == 0);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	char *text = mem_strndup((const char *)data, n);
	struct arena a;

	arena_init(&a);
	check_host(text, &a);
	check_address(text, &a);
	check_display(text, &a);
	if (key_check_host_list(text, NULL) == ERR_NONE)
		assert_harmless(text);
	arena_fini(&a);
	mem_free(text);
	return 0;
}
