/* SPDX-License-Identifier: Apache-2.0 */
/* See option_file.h, and "Using Option Files" in the MySQL manual. */
#include "config.h"

#include "config/option_file.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "config/build.h"

#define SPACE " \t\r\v\f"
#define NAME_CHARACTERS \
	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-."
#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define UNICODE_SPACE \
	"a no-break or other Unicode space; replace it with a space"

enum { FILES_MAX = 100 };

/* An open file. Included files are stacked on the file that names them. */
struct source {
	const char *path;
	char *rest; /* NULL: not opened yet */
	unsigned line;
	enum { NO_GROUP, CLIENT_GROUP, OTHER_GROUP } group;
};

struct reader {
	struct credentials *credentials;
	struct arena *arena;
	struct source stack[FILES_MAX];
	unsigned depth, files;
	struct err *err;
};

static char *
trim(char *text)
{
	size_t n;

	text += strspn(text, SPACE);
	n = strlen(text);
	while (n > 0 && strchr(SPACE, text[n - 1]) != NULL)
		text[--n] = '\0';
	return text;
}

/* A "#" outside quotes starts a comment. */
static void
cut_comment(char *p)
{
	char quote = '\0';
	bool escaped = false;

	for (; *p != '\0'; p++) {
		if (*p == '#' && quote == '\0') {
			*p = '\0';
			return;
		}
		if (*p == quote && !escaped)
			quote = '\0';
		else if (quote == '\0' && (*p == '\'' || *p == '"'))
			quote = *p;
		escaped = quote != '\0' && *p == '\\' && !escaped;
	}
}

/* Removes enclosing quotes, then replaces escape sequences, in place. */
static const char *
decode_value(char *value)
{
	static const char letters[] = "ntrbs\"'\\",
			  meanings[] = "\n\t\r\b \"'\\";
	size_t n = strlen(value);
	char *to;

	if (n >= 2 && (value[0] == '\'' || value[0] == '"') &&
	    value[n - 1] == value[0]) {
		value[n - 1] = '\0';
		value++;
	}
	to = value;
	for (const char *p = value; *p != '\0'; p++) {
		const char *letter =
		    *p == '\\' && p[1] != '\0' ? strchr(letters, p[1]) : NULL;

		if (letter == NULL) {
			*to++ = *p;
		} else {
			*to++ = meanings[letter - letters];
			p++;
		}
	}
	*to = '\0';
	return value;
}

/* Text that is copied from a web page may have spaces that MySQL keeps. */
static bool
has_unicode_space(const char *text)
{
	for (const unsigned char *p = (const unsigned char *)text; *p != '\0';
	     p++) {
		bool latin1 =
		    *p == 0xa0 && ((const char *)p == text || p[-1] < 0x80);
		/* U+2000 to U+200B, and the narrow no-break space */
		bool general = p[0] == 0xe2 && p[1] == 0x80 &&
			       ((p[2] >= 0x80 && p[2] <= 0x8b) || p[2] == 0xaf);

		if (latin1 || general ||
		    strncmp((const char *)p, "\xc2\xa0", 2) == 0 ||
		    strncmp((const char *)p, "\xe3\x80\x80", 3) == 0 ||
		    strncmp((const char *)p, BYTE_ORDER_MARK, 3) == 0)
			return true;
	}
	return false;
}

/*
 * Whether the first release read this text after "=" as another value. For it,
 * ";" began a comment, double quotes could be anywhere, and a backslash escaped
 * any character, but only within them.
 */
static bool
was_read_differently(const char *text, const char *value, struct arena *a)
{
	char *old = arena_strdup(a, text), *to = old, *end = old;
	bool quoted = false;

	for (const char *p = text + strspn(text, SPACE);
	     *p != '\0' && (quoted || (*p != '#' && *p != ';')); p++) {
		if (*p == '"') {
			quoted = !quoted;
		} else if (quoted && *p == '\\' && p[1] != '\0') {
			*to = *++p;
			if (*p == 'n' || *p == 't')
				*to = *p == 'n' ? '\n' : '\t';
			to++;
		} else {
			*to++ = *p;
		}
		if (quoted || strchr(SPACE, *p) == NULL)
			end = to;
	}
	*end = '\0';
	return !quoted &&
	       strcmp(old, value) != 0; /* it refused an open quote */
}

/* text: what follows "=", with the comment. The warning never quotes it. */
static const char *
value_warning(const struct reader *r, const char *name, const char *text,
    const char *value)
{
	const struct source *s = &r->stack[r->depth - 1];
	char first = text[strspn(text, SPACE)];
	/* Enclosing single quotes are too common for a warning. */
	bool enclosed = first == '\'' && value[0] != first;
	const char *why;

	if (has_unicode_space(value) && !enclosed &&
	    (first != '"' || value[0] == first))
		why =
		    "contains a no-break or other Unicode space, which is part of the value. "
		    "Remove it, or enclose the value in quotes";
	else if (!enclosed && was_read_differently(text, value, r->arena))
		why =
		    "is read as the mysql client reads it, but an earlier release treated "
		    "its semicolon, quotes or backslash differently. "
		    "Check the value, enclose it in double quotes, and write \\\\ and \\\" within them";
	else
		return NULL;
	return arena_printf(
	    r->arena, "%s: line %u: %s %s", s->path, s->line, name, why);
}

static void
read_tls_option(struct reader *r, const char *name, char *equals)
{
	if (equals != NULL && (strcasecmp(name, "ssl-ca") == 0 ||
				  strcasecmp(name, "ssl_ca") == 0))
		r->credentials->ssl_ca = decode_value(trim(equals + 1));
	else if (strncasecmp(name, "ssl", 3) == 0)
		r->credentials->other_tls_option = name;
}

static enum err_code
read_option(struct reader *r, char *line)
{
	const char *whole = arena_strdup(r->arena, line);
	const char **field = NULL, **warning = NULL;
	char *equals, *name;

	cut_comment(line);
	equals = strchr(line, '=');
	if (equals != NULL)
		*equals = '\0';
	name = trim(line);
	if (has_unicode_space(name))
		return err_set(r->err, ERR_MALFORMED, UNICODE_SPACE);
	if (name[0] == '\0' || name[strspn(name, NAME_CHARACTERS)] != '\0')
		return err_set(r->err, ERR_MALFORMED, "expected NAME=VALUE");
	if (strncasecmp(name, "loose-", 6) == 0 ||
	    strncasecmp(name, "loose_", 6) == 0)
		name += 6;
	if (strcasecmp(name, "user") == 0) {
		field = &r->credentials->user;
		warning = &r->credentials->user_warning;
	} else if (strcasecmp(name, "password") == 0) {
		field = &r->credentials->password;
		warning = &r->credentials->password_warning;
	} else {
		read_tls_option(r, name, equals);
		return ERR_NONE;
	}
	if (equals == NULL)
		return err_set(
		    r->err, ERR_MALFORMED, "%s without a value", name);
	*field = decode_value(trim(equals + 1));
	*warning = value_warning(r, name, whole + (equals - line) + 1, *field);
	return ERR_NONE;
}

static enum err_code
read_group(struct reader *r, struct source *s, char *line)
{
	char *end = strchr(line, ']');

	if (end == NULL)
		return err_set(
		    r->err, ERR_MALFORMED, "a group name must end with ]");
	*end = '\0';
	s->group = strcasecmp(trim(line + 1), "client") == 0 ? CLIENT_GROUP
							     : OTHER_GROUP;
	return ERR_NONE;
}

static enum err_code
include(struct reader *r, const char *path)
{
	if (r->files++ == FILES_MAX)
		return err_set(r->err, ERR_INVALID,
		    "more than %d option files; check for an !include loop",
		    FILES_MAX);
	r->stack[r->depth++] = (struct source){ .path = path };
	return ERR_NONE;
}

static int
is_option_file(const struct dirent *entry)
{
	const char *dot = strrchr(entry->d_name, '.');

	return dot != NULL && strcmp(dot, ".cnf") == 0;
}

static enum err_code
include_directory(struct reader *r, const char *path)
{
	struct dirent **entries = NULL;
	int n = scandir(path, &entries, is_option_file, alphasort);
	enum err_code code = ERR_NONE;

	if (n < 0)
		return err_set(r->err, ERR_IO, "%.200s: %m", path);
	/* The first name is stacked last, so that it is read first. */
	while (n-- > 0) {
		if (code == ERR_NONE)
			code = include(r, arena_printf(r->arena, "%s/%s", path,
					      entries[n]->d_name));
		free(entries[n]);
	}
	free((void *)entries);
	return code;
}

static enum err_code
read_directive(struct reader *r, char *line)
{
	char *word = trim(line + 1);
	size_t n = strcspn(word, SPACE);
	char *path = trim(word + n);

	if (*path != '\0' && n == 7 && strncmp(word, "include", n) == 0)
		return include(r, path);
	if (*path != '\0' && n == 10 && strncmp(word, "includedir", n) == 0)
		return include_directory(r, path);
	return err_set(r->err, ERR_MALFORMED,
	    "expected !include FILE or !includedir DIRECTORY");
}

static enum err_code
read_line(struct reader *r, struct source *s)
{
	char *line = s->rest, *end = line + strcspn(line, "\n");

	s->rest = *end == '\0' ? end : end + 1;
	*end = '\0';
	s->line++;
	line = trim(line);
	if (*line == '\0' || *line == '#' || *line == ';')
		return ERR_NONE;
	if (*line == '!')
		return read_directive(r, line);
	if (*line == '[')
		return read_group(r, s, line);
	if (s->group == NO_GROUP && has_unicode_space(line))
		return err_set(r->err, ERR_MALFORMED, UNICODE_SPACE);
	if (s->group == NO_GROUP)
		return err_set(r->err, ERR_MALFORMED,
		    "option without a preceding group such as [client]");
	return s->group == CLIENT_GROUP ? read_option(r, line) : ERR_NONE;
}

static enum err_code
open_source(struct reader *r, struct source *s)
{
	size_t len = 0, mark = strlen(BYTE_ORDER_MARK);
	char *text = config_slurp(s->path, &len, r->err);
	bool binary;

	if (text == NULL)
		return r->err->code;
	binary = strlen(text) != len;
	s->rest = arena_strdup(r->arena,
	    strncmp(text, BYTE_ORDER_MARK, mark) == 0 ? text + mark : text);
	mem_free(text);
	if (binary)
		return err_set(r->err, ERR_MALFORMED,
		    "%.200s: contains NUL bytes; save it as UTF-8 text",
		    s->path);
	return ERR_NONE;
}

enum err_code
option_file_read(
    struct credentials *cr, struct arena *a, const char *path, struct err *err)
{
	struct reader r = { .credentials = cr, .arena = a, .err = err };

	*cr = (struct credentials){ 0 };
	include(&r, path);
	while (r.depth > 0) {
		struct source *s = &r.stack[r.depth - 1];

		if (s->rest == NULL) {
			if (open_source(&r, s) != ERR_NONE)
				return err->code;
		} else if (*s->rest == '\0') {
			r.depth--;
		} else if (read_line(&r, s) != ERR_NONE) {
			return err_wrap(
			    err, "%.200s: line %u", s->path, s->line);
		}
	}
	return ERR_NONE;
}
