/* SPDX-License-Identifier: Apache-2.0 */
/* See server_list.h. */
#include "config.h"

#include "cli/server_list.h"

#include <string.h>

size_t
server_list_count(const char *list)
{
	size_t n = 0;

	for (; *(list += strspn(list, SERVER_LIST_SEPARATORS)) != '\0'; n++)
		list += strcspn(list, SERVER_LIST_SEPARATORS);
	return n;
}

enum err_code
server_list_check(const char *list, unsigned default_port, struct err *err)
{
	enum err_code code = ERR_NONE;
	struct arena a;
	struct key key;

	arena_init(&a);
	list += strspn(list, SERVER_LIST_SEPARATORS);
	while (code == ERR_NONE && *list != '\0') {
		size_t n = strcspn(list, SERVER_LIST_SEPARATORS);

		if (strspn(list, "0123456789") == n)
			code = err_set(err, ERR_INVALID,
			    "\"%.*s\" is a number, not a server. Use HOST:PORT",
			    (int)n, list);
		else
			code = key_parse(&key, arena_strndup(&a, list, n),
			    default_port, &a, err);
		list += n;
		list += strspn(list, SERVER_LIST_SEPARATORS);
	}
	arena_fini(&a);
	return code;
}
