/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Filling the placeholders of a command, which is shell code.
 *
 * The text is read as a shell would, as far as quotes, substitutions, comments
 * and here-documents go, to know how a value must be written where it stands.
 * Whatever is misread can spoil the text, yet not make a value code: an odd one
 * is only ever put there as a reference to a variable, which a shell does not
 * parse.
 */
#include "config.h"

#include <string.h>

#include "recovery/hook_impl.h"

enum {
	DEPTH_MAX = 64,
	HERE_MAX = 8,
	WORD_MAX = 256,
	PLAIN_MAX = 4096, /* longer values go by their variables */
};

/* Replaces a quoted delimiter; see unquote_here(). */
#define NEW_DELIMITER "ORC=END"

enum place {
	CODE,	  /* commands: the text itself, $(...), (...) */
	CASE,	  /* commands in case ... esac, where ")" ends a pattern */
	TICKS,	  /* commands in `...` */
	DOUBLE,	  /* "..." */
	SINGLE,	  /* '...' */
	ANSI,	  /* $'...' */
	PARAMETER, /* ${...}: as what is around it */
	ARITHMETIC, /* $((...)) and ((...)) */
	GROUP,	  /* (...) within that */
	HERE,	  /* the lines of <<WORD */
	HERE_RAW, /* of <<'WORD' */
	HERE_UNQUOTED, /* of <<'WORD', rewritten so that variables are expanded */
};

struct here {
	char word[WORD_MAX];
	bool raw, tabs;
	size_t at, len; /* of the delimiter in the output, with its quotes */
};

struct scan {
	const char *text, *p;
	struct buf *out;
	const struct hook_values *v;
	uint8_t at[DEPTH_MAX];
	size_t depth; /* of the innermost */
	struct here here[HERE_MAX]; /* begin at the end of this line */
	size_t heres, here_next;
	struct here now; /* whose lines these are */
};

/* ---- where ---- */

static enum place
innermost(const struct scan *s)
{
	return (enum place)s->at[s->depth];
}

/* What ${...} stands in decides for it. */
static enum place
place_of(const struct scan *s)
{
	size_t i = s->depth;

	while (i > 0 && s->at[i] == PARAMETER)
		i--;
	return (enum place)s->at[i];
}

static bool
is_within(const struct scan *s, enum place place)
{
	return memchr(s->at, (int)place, s->depth + 1) != NULL;
}

static void
enter(struct scan *s, enum place place)
{
	if (s->depth + 1 < DEPTH_MAX)
		s->at[++s->depth] = (uint8_t)place;
}

static void
leave(struct scan *s)
{
	if (s->depth > 0)
		s->depth--;
}

static void
copy(struct scan *s, size_t n)
{
	n = strnlen(s->p, n);
	buf_add(s->out, s->p, n);
	s->p += n;
}

static bool
sees(const struct scan *s, const char *what)
{
	return strncmp(s->p, what, strlen(what)) == 0;
}

/* ---- values ---- */

/* Its number, or HOOK_VALUES; *len: of the whole placeholder. */
static unsigned
placeholder(const char *p, size_t *len)
{
	size_t n;

	if (*p != '{')
		return HOOK_VALUES;
	n = strcspn(p + 1, "} \t\n");
	*len = n + 2;
	if (n == 0 || p[n + 1] != '}')
		return HOOK_VALUES;
	for (unsigned i = 0; i < HOOK_VALUES; i++) {
		const struct hook_name *h = &hook_names[i];

		if ((strlen(h->name) == n && memcmp(h->name, p + 1, n) == 0) ||
		    (strlen(h->old_name) == n &&
			memcmp(h->old_name, p + 1, n) == 0))
			return i;
	}
	return HOOK_VALUES;
}

static bool
has_value(const struct scan *s, const char *p)
{
	size_t len;
	unsigned i = placeholder(p, &len);

	return i < HOOK_VALUES && s->v->at[i] != NULL;
}

/* No shell sees anything but letters in it, wherever it stands. */
static bool
is_plain(const char *value)
{
	size_t n = strspn(value, "abcdefghijklmnopqrstuvwxyz"
	    "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._:/,-@%+");

	return value[n] == '\0' && n <= PLAIN_MAX;
}

/* A shell evaluates what it finds there, subscripts with commands, too. */
static bool
is_evaluated(const struct scan *s)
{
	enum place place = place_of(s);
	char before = s->p > s->text ? s->p[-1] : '\0';

	return place == ARITHMETIC || place == GROUP ||
	    (innermost(s) == PARAMETER && (before == '[' || before == ':'));
}

/* Such a value could end the here-document early. */
static bool
resembles_delimiter(const struct scan *s, const char *value)
{
	return value[0] != '\0' && strstr(s->now.word, value) != NULL;
}

static void
put_value(struct scan *s, unsigned i)
{
	const char *value = s->v->at[i], *name = hook_names[i].variable;

	if (is_evaluated(s)) {
		bool number = value[0] != '\0' &&
		    value[strspn(value, "0123456789")] == '\0';

		buf_str(s->out, number ? value : "0");
		return;
	}
	if (is_plain(value) && innermost(s) != HERE_UNQUOTED &&
	    !(is_within(s, HERE) && resembles_delimiter(s, value))) {
		buf_str(s->out, value);
		return;
	}
	switch (place_of(s)) {
	case DOUBLE:
	case HERE_RAW:
	case HERE_UNQUOTED:
	case HERE: buf_printf(s->out, "${%s}", name); break;
	case SINGLE: buf_printf(s->out, "'\"${%s}\"'", name); break;
	case ANSI: buf_printf(s->out, "'\"${%s}\"$'", name); break;
	default: buf_printf(s->out, "\"${%s}\"", name); break;
	}
}

/* true: there was one.  One without a value stays. */
static bool
take_placeholder(struct scan *s)
{
	size_t len;
	unsigned i = placeholder(s->p, &len);

	if (i == HOOK_VALUES)
		return false;
	if (s->v->at[i] == NULL) {
		copy(s, len);
		return true;
	}
	put_value(s, i);
	s->p += len;
	return true;
}

/* ---- here-documents ---- */

/* After "<<": reads the delimiter and removes its quotes, as a shell does. */
static void
read_here(struct scan *s)
{
	struct here h = { .tabs = *s->p == '-' };
	char quote = '\0';
	size_t n = 0;

	if (h.tabs)
		copy(s, 1);
	copy(s, strspn(s->p, " \t"));
	h.at = s->out->len;
	for (; *s->p != '\0' &&
	    (quote != '\0' || strchr(" \t\n;&|<>()", *s->p) == NULL); copy(s, 1)) {
		if (*s->p == quote) {
			quote = '\0';
			continue;
		}
		if (quote == '\0' && (*s->p == '\'' || *s->p == '"')) {
			quote = *s->p;
			h.raw = true;
			continue;
		}
		if (*s->p == '\\' && s->p[1] != '\0' && (quote == '\0' ||
		    (quote == '"' && strchr("\\\"$`", s->p[1]) != NULL))) {
			h.raw = true;
			copy(s, 1);
		}
		if (n + 1 < WORD_MAX)
			h.word[n++] = *s->p;
	}
	h.len = s->out->len - h.at;
	if (h.len > 0 && s->heres < HERE_MAX)
		s->here[s->heres++] = h;
}

/* Whether the line at p ends the here-document; *len excludes the line break. */
static bool
is_delimiter(const struct scan *s, const char *p, size_t *len)
{
	size_t tabs = s->now.tabs ? strspn(p, "\t") : 0;
	size_t n = strcspn(p + tabs, is_within(s, TICKS) ? "\n`" : "\n");

	*len = tabs + n;
	return n == strlen(s->now.word) && memcmp(p + tabs, s->now.word, n) == 0;
}

/* Whether the here-document that begins here has a value that is unsafe in it. */
static bool
needs_variables(const struct scan *s)
{
	size_t len;

	for (const char *p = s->p; *p != '\0'; p++) {
		unsigned i = placeholder(p, &len);
		const char *value = i < HOOK_VALUES ? s->v->at[i] : NULL;

		if (p[-1] == '\n' && is_delimiter(s, p, &len))
			return false;
		if (value != NULL &&
		    (!is_plain(value) || resembles_delimiter(s, value)))
			return true;
	}
	return false;
}

/*
 * A shell expands no variable after <<'WORD'. The delimiter in the output is
 * therefore replaced by one without quotes, and in_unquoted() escapes the lines.
 */
static void
unquote_here(struct scan *s)
{
	size_t end = s->now.at + s->now.len;
	struct buf rest = { 0 };

	buf_add(&rest, s->out->data + end, s->out->len - end);
	s->out->len = s->now.at;
	buf_str(s->out, NEW_DELIMITER);
	buf_add(s->out, buf_text(&rest), rest.len);
	buf_fini(&rest);
	for (size_t i = s->here_next; i < s->heres; i++)
		s->here[i].at = s->here[i].at + strlen(NEW_DELIMITER) - s->now.len;
}

static void
next_here(struct scan *s)
{
	if (s->here_next == s->heres) {
		s->here_next = s->heres = 0;
		return;
	}
	s->now = s->here[s->here_next++];
	if (s->now.raw && needs_variables(s)) {
		unquote_here(s);
		enter(s, HERE_UNQUOTED);
	} else
		enter(s, s->now.raw ? HERE_RAW : HERE);
}

/* At the beginning of a line: is it the last one?  Then it is taken. */
static bool
end_here(struct scan *s)
{
	size_t len;

	if (s->p[-1] != '\n' || !is_delimiter(s, s->p, &len))
		return false;
	if (innermost(s) == HERE_UNQUOTED) {
		buf_str(s->out, NEW_DELIMITER);
		s->p += len;
	} else
		copy(s, len);
	leave(s);
	if (*s->p == '\n') {
		copy(s, 1);
		next_here(s);
	}
	return true;
}

/* Backquotes remove one more level of backslashes. */
static void
in_unquoted(struct scan *s)
{
	bool ticks = is_within(s, TICKS);

	if (ticks && *s->p == '\\' && s->p[1] != '\0' &&
	    strchr("\\$`", s->p[1]) != NULL)
		s->p++;
	if (strchr("\\$`", *s->p) != NULL)
		buf_str(s->out, ticks ? "\\\\\\" : "\\");
	copy(s, 1);
}

/* ---- reading ---- */

static bool
begins_word(const struct scan *s)
{
	return s->p == s->text || strchr(" \t\n;&|()`", s->p[-1]) != NULL;
}

/* Whether the reserved word is next, where a command can begin. */
static bool
sees_keyword(const struct scan *s, const char *word)
{
	static const char *const before[] = { "then", "else", "do", "in", "{" };
	const char *p = s->p;

	if (!begins_word(s) || !sees(s, word) ||
	    strchr(" \t\n;&|)`", s->p[strlen(word)]) == NULL)
		return false;
	while (p > s->text && (p[-1] == ' ' || p[-1] == '\t'))
		p--;
	for (size_t i = 0; i < sizeof before / sizeof *before; i++) {
		size_t n = strlen(before[i]);

		if ((size_t)(p - s->text) >= n && memcmp(p - n, before[i], n) == 0)
			return true;
	}
	return p == s->text || strchr("\n;&|()`", p[-1]) != NULL;
}

/* A backquote ends the innermost `...`, whatever is open in it. */
static void
take_tick(struct scan *s)
{
	size_t i = s->depth;

	while (i > 0 && s->at[i] != TICKS)
		i--;
	if (i > 0)
		s->depth = i - 1;
	else
		enter(s, TICKS);
	copy(s, 1);
}

/* What begins in commands, double quotes and here-documents alike. */
static bool
take_expansion(struct scan *s)
{
	if (*s->p == '`')
		take_tick(s);
	else if (*s->p != '$')
		return false;
	else if (has_value(s, s->p + 1)) {
		buf_str(s->out, "\\$");
		s->p++;
	} else if (sees(s, "$((")) {
		enter(s, ARITHMETIC);
		copy(s, 3);
	} else if (sees(s, "$(")) {
		enter(s, CODE);
		copy(s, 2);
	} else if (sees(s, "${")) {
		enter(s, PARAMETER);
		copy(s, 2);
	} else
		copy(s, sees(s, "$$") ? 2 : 1);
	return true;
}

static void
take_comment(struct scan *s)
{
	copy(s, strcspn(s->p, place_of(s) == TICKS ? "\n`" : "\n"));
}

static void
take_quote(struct scan *s)
{
	bool ansi = *s->p == '\'' && s->p > s->text && s->p[-1] == '$';

	enter(s, *s->p == '"' ? DOUBLE : ansi ? ANSI : SINGLE);
	copy(s, 1);
}

static void
take_parenthesis(struct scan *s)
{
	if (*s->p == ')') {
		if (innermost(s) == CODE)
			leave(s);
		copy(s, 1);
	} else if (sees(s, "((") && begins_word(s)) {
		enter(s, ARITHMETIC);
		copy(s, 2);
	} else {
		enter(s, CODE);
		copy(s, 1);
	}
}

static void
in_code(struct scan *s)
{
	if (*s->p == '\\') {
		/* Before a value it has nothing to escape. */
		if (has_value(s, s->p + 1))
			s->p++;
		else
			copy(s, 2);
	} else if (*s->p == '\'' || *s->p == '"')
		take_quote(s);
	else if (*s->p == '#' && innermost(s) != PARAMETER && begins_word(s))
		take_comment(s);
	else if (innermost(s) != PARAMETER && sees_keyword(s, "case")) {
		enter(s, CASE);
		copy(s, strlen("case"));
	} else if (innermost(s) == CASE && sees_keyword(s, "esac")) {
		leave(s);
		copy(s, strlen("esac"));
	} else if (sees(s, "<<<"))
		copy(s, 3);
	else if (sees(s, "<<") && innermost(s) != PARAMETER) {
		copy(s, 2);
		read_here(s);
	} else if (*s->p == '(' || *s->p == ')')
		take_parenthesis(s);
	else if (*s->p == '\n') {
		copy(s, 1);
		next_here(s);
	} else
		copy(s, 1);
}

/* Double quotes and here-documents. */
static void
in_text(struct scan *s)
{
	if (*s->p == '\\') {
		if (has_value(s, s->p + 1)) {
			buf_str(s->out, "\\\\");
			s->p++;
		} else
			copy(s, 2);
	} else if (*s->p == '"' && innermost(s) == DOUBLE) {
		leave(s);
		copy(s, 1);
	} else if (*s->p == '"' && innermost(s) == PARAMETER)
		take_quote(s);
	else
		copy(s, 1);
}

static void
in_quotes(struct scan *s)
{
	if (*s->p == '\\' && innermost(s) == ANSI) {
		if (has_value(s, s->p + 1)) {
			buf_str(s->out, "\\\\");
			s->p++;
		} else
			copy(s, 2);
		return;
	}
	if (*s->p == '\'')
		leave(s);
	copy(s, 1);
}

static void
in_arithmetic(struct scan *s)
{
	if (*s->p == '(')
		enter(s, GROUP);
	else if (*s->p == ')') {
		if (innermost(s) == ARITHMETIC && sees(s, "))"))
			copy(s, 1);
		leave(s);
	}
	copy(s, 1);
}

static void
step(struct scan *s)
{
	enum place place = place_of(s);

	if ((innermost(s) == HERE || innermost(s) == HERE_RAW ||
		innermost(s) == HERE_UNQUOTED) && end_here(s))
		return;
	if (take_placeholder(s))
		return;
	if (*s->p == '}' && innermost(s) == PARAMETER) {
		leave(s);
		copy(s, 1);
		return;
	}
	if (place == SINGLE || place == ANSI)
		in_quotes(s);
	else if (place == HERE_RAW)
		copy(s, 1);
	else if (place == HERE_UNQUOTED)
		in_unquoted(s);
	else if (take_expansion(s))
		return;
	else if (place == ARITHMETIC || place == GROUP)
		in_arithmetic(s);
	else if (place == DOUBLE || place == HERE)
		in_text(s);
	else
		in_code(s);
}

void
hook_expand(struct buf *out, const char *text, const struct hook_values *v)
{
	struct scan s = { .text = text, .p = text, .out = out, .v = v };

	while (*s.p != '\0')
		step(&s);
}

size_t
hook_length(const char *text, bool *background)
{
	size_t n = strlen(text);

	while (n > 0 && strchr(" \t\r\n", text[n - 1]) != NULL)
		n--;
	*background = n > 0 && text[n - 1] == '&';
	while (*background && n > 0 && text[n - 1] == '&')
		n--;
	return n;
}
