/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What comes from servers must not become shell code: commands of all shapes,
 * with hostile values, are run by real shells, and must print the value.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "recovery/hook.h"
#include "tap.h"

extern char **environ;

/* A trap that goes off leaves a word in the output. */
static const char *const hostile[] = {
	"db1",
	"x; echo TRAP",
	"$(echo TRAP)",
	"`echo TRAP`",
	"it's \"here\"",
	"'; echo TRAP; '",
	"\"; echo TRAP; \"",
	"'\"; echo TRAP; \"'",
	"x\necho TRAP\n",
	"a  b   *",
	"\\",
	"${HOME}",
	"& echo TRAP",
	"#no\\n",
	"}; echo TRAP; {",
	")); echo TRAP",
	"EOF\necho TRAP",
	"EOF",
	"{successorHost}",
	"{failedHost}",
	"-n",
	"~",
};

/* "@" in what is wanted is the value. */
static const struct {
	const char *text, *want;
} shape[] = {
	{ "printf '<%s>' {failedHost}", "<@>" },
	{ "printf '<%s>' '{failedHost}'", "<@>" },
	{ "printf '<%s>' \"{failedHost}\"", "<@>" },
	{ "printf '<%s>' a{failedHost}b", "<a@b>" },
	{ "printf '<%s>' 'a {failedHost} b'", "<a @ b>" },
	{ "printf '<%s>' \"a '{failedHost}' b\"", "<a '@' b>" },
	{ "printf '<%s>' 'a \"{failedHost}\" b'", "<a \"@\" b>" },
	{ "printf '<%s>' \"$(printf '%s' '{failedHost}.')\"", "<@.>" },
	{ "printf '<%s>' \"$(printf '%s' \"{failedHost}.\")\"", "<@.>" },
	{ "printf '<%s>' \"$(printf '%s' {failedHost}.)\"", "<@.>" },
	{ "printf '<%s>' \"$(case x in y) ;; x) printf '%s' {failedHost}.;; esac)"
	  "{failedHost}\"", "<@.@>" },
	{ "printf '<%s>' \"$(echo case x){failedHost}\"", "<case x@>" },
	{ "printf '<%s>' \"`printf '%s' {failedHost}.`\"", "<@.>" },
	{ "x={failedHost}; printf '<%s>' \"$x\"", "<@>" },
	{ "printf '<%s>' \"${NONE:-{failedHost}}\"", "<@>" },
	{ "printf '<%s>' {failedHost} # don't {failedHost}\n"
	  "printf '<%s>' '{failedHost}'", "<@><@>" },
	{ "printf '<%s>' it\\'s '{failedHost}'", "<it's><@>" },
	{ "printf '<%s>' \"\\\"{failedHost}\\\"\"", "<\"@\">" },
	{ "printf '<%s>' \\{failedHost}", "<@>" },
	{ "printf '<%s>' \"\\{failedHost}\"", "<\\@>" },
	{ "printf '<%s>' \"${failedHost}\"", "<$@>" },
	{ "cat <<EOF\n<{failedHost}>\n\"$((1 + 1))\"\nEOF\n"
	  "printf '<%s>' '{failedHost}'", "<@>\n\"2\"\n<@>" },
	{ "cat <<-A; cat <<B\n\t<{failedHost}>\n\tA\n{failedHost}.\nB\n",
	  "<@>\n@.\n" },
	{ "cat <<'EOF'\n{failedHost}\n$HOME `id` \\$ \\\nEOF\nprintf .",
	  "@\n$HOME `id` \\$ \\\n." },
	{ "cat <<EOF\n{failedHost}\necho TRAP\nEOF", "@\necho TRAP\n" },
	{ "cat <<\"THE END\"\n<{failedHost}>\nTHE END\nprintf '<%s>' {failedHost}",
	  "<@>\n<@>" },
	{ "cat <<\\A; cat <<-'B'\n<{failedHost}>\nA\n\t{failedHost}$\n\tB\n",
	  "<@>\n@$\n" },
	{ "x=`cat <<'A'\n{failedHost} \\$a $b \\\\ \\`.\nA\n`; printf '<%s>' \"$x\"",
	  "<@ $a $b \\ `.>" },
	{ "x=$(cat <<'A'\n{failedHost} $b.\nA\n); printf '<%s>' \"$x\"",
	  "<@ $b.>" },
	{ ": ${NONE:-<<'A'}\nprintf '<%s>' {failedHost}", "<@>" },
	{ "printf '<%s>' $'\\{failedHost}'", "<\\@>" },
	{ "(printf '<%s>' {failedHost}) && { printf '<%s>' '{failedHost}'; }",
	  "<@><@>" },
	{ "if [ {failedHost} = \"{failedHost}\" ]; then printf yes; fi",
	  "yes" },
	{ "printf '<%s>' $'a\\'{failedHost}b'", "<a'@b>" },
	{ "printf '<%s>' \"{successorHost}\"", "<{successorHost}>" },
	{ "printf '<%s>' \"{countSlaves} {countReplicas} {nonsense}\"",
	  "<3 3 {nonsense}>" },
	{ "printf '<%s>' $(({countReplicas} + 1))", "<4>" },
};

static void
put_wanted(struct buf *b, const char *want, const char *value)
{
	for (; *want != '\0'; want++)
		if (*want == '@')
			buf_str(b, value);
		else
			buf_chr(b, *want);
}

/* What the shell prints, with the environment of a hook. */
static void
run(struct buf *out, const char *shell, const char *text,
    const struct hook_values *v)
{
	struct arena a;
	int fd[2];
	pid_t pid;
	char some[4096];
	ssize_t n;

	arena_init(&a);
	if (pipe(fd) != 0)
		abort();
	pid = fork();
	if (pid == 0) {
		const char *const argv[] = { shell, "-c", text, "hook", NULL };

		dup2(fd[1], 1);
		dup2(fd[1], 2);
		close(fd[0]);
		environ = (char **)(uintptr_t)hook_environment(v, environ, &a);
		execvp(shell, (char *const *)(uintptr_t)argv);
		_exit(127);
	}
	close(fd[1]);
	while ((n = read(fd[0], some, sizeof some)) > 0)
		buf_add(out, some, (size_t)n);
	close(fd[0]);
	waitpid(pid, NULL, 0);
	arena_fini(&a);
}

static void
test_shape(const char *shell, size_t i)
{
	struct buf text = { 0 }, got = { 0 }, want = { 0 };
	struct hook_values v = { { 0 } };
	size_t good = 0, n = sizeof hostile / sizeof hostile[0];

	v.at[HOOK_COUNT_REPLICAS] = "3";
	for (size_t k = 0; k < n; k++) {
		buf_reset(&text);
		buf_reset(&got);
		buf_reset(&want);
		v.at[HOOK_FAILED_HOST] = hostile[k];
		hook_expand(&text, shape[i].text, &v);
		run(&got, shell, buf_text(&text), &v);
		put_wanted(&want, shape[i].want, hostile[k]);
		if (strcmp(buf_text(&got), buf_text(&want)) == 0)
			good++;
		else
			diag("%s\nvalue: %s\nbecame: %s\ngot: %s",
			    shape[i].text, hostile[k], buf_text(&text),
			    buf_text(&got));
	}
	is_int((int64_t)good, (int64_t)n, "%s: shape %zu: %.*s",
	    shell, i, (int)strcspn(shape[i].text, "\n"), shape[i].text);
	buf_fini(&text);
	buf_fini(&got);
	buf_fini(&want);
}

static void
test_shells(void)
{
	static const char *const shell[] = { "bash", "dash" };

	for (size_t s = 0; s < 2; s++) {
		if (system(s == 0 ? "bash -c true" : "dash -c true") != 0) {
			skip(shell[s], "not installed");
			continue;
		}
		for (size_t i = 0; i < sizeof shape / sizeof shape[0]; i++)
			if (s == 0 || strstr(shape[i].text, "$'") == NULL)
				test_shape(shell[s], i);
	}
}

/* Ordinary values stand in the text as they always did. */
static void
test_text(void)
{
	static const struct {
		const char *text, *want;
	} row[] = {
		{ "echo {failedHost}:{failedPort} >> /tmp/log",
		  "echo db-1.example.com:3306 >> /tmp/log" },
		{ "a '{lostSlaves}' {successorAlias} {successorHost}",
		  "a 'b:3306,c:3306'  {successorHost}" },
		{ "ssh x 'tell {failedHost}'", "ssh x 'tell db-1.example.com'" },
		{ "e {failureDescription}", "e \"${ORC_FAILURE_DESCRIPTION}\"" },
		{ "e '{failureDescription}'",
		  "e ''\"${ORC_FAILURE_DESCRIPTION}\"''" },
		{ "(( {failureCluster} + {failedPort} ))", "(( 0 + 3306 ))" },
		{ "e ${a[{failureCluster}]}", "e ${a[0]}" },
	};
	struct hook_values v = { { 0 } };
	struct buf b = { 0 };

	v.at[HOOK_FAILED_HOST] = "db-1.example.com";
	v.at[HOOK_FAILED_PORT] = "3306";
	v.at[HOOK_LOST_REPLICAS] = "b:3306,c:3306";
	v.at[HOOK_SUCCESSOR_ALIAS] = "";
	v.at[HOOK_FAILURE_DESCRIPTION] = "the primary is gone";
	v.at[HOOK_FAILURE_CLUSTER] = "a[$(id)]";
	for (size_t i = 0; i < sizeof row / sizeof row[0]; i++) {
		buf_reset(&b);
		hook_expand(&b, row[i].text, &v);
		is_str(buf_text(&b), row[i].want, "%s", row[i].text);
	}
	buf_fini(&b);
}

static void
test_background(void)
{
	static const struct {
		const char *text;
		size_t len;
		bool background;
	} row[] = {
		{ "a b", 3, false }, { "a b &", 4, true },
		{ "a b&& ", 3, true }, { "a && b", 6, false },
		{ "", 0, false }, { "&", 0, true },
	};
	bool background;

	for (size_t i = 0; i < sizeof row / sizeof row[0]; i++) {
		is_int((int64_t)hook_length(row[i].text, &background),
		    (int64_t)row[i].len, "\"%s\": its length", row[i].text);
		ok(background == row[i].background, "in the background or not");
	}
}

/* A variable of the daemon's own environment does not pass for one of ours. */
static void
test_environment(void)
{
	char path[] = "PATH=/bin", old[] = "ORC_SUCCESSOR_HOST=old";
	char mine[] = "ORC_MINE=1";
	char *const base[] = { path, old, mine, NULL };
	struct hook_values v = { { 0 } }, back;
	const char *const *env;
	struct buf b = { 0 };
	struct arena a;
	struct pcur c;

	arena_init(&a);
	v.at[HOOK_FAILED_HOST] = "x y";
	env = hook_environment(&v, base, &a);
	is_str(env[0], "PATH=/bin", "what was there stays");
	is_str(env[1], "ORC_MINE=1", "but for ours");
	is_str(env[2], "ORC_FAILED_HOST=x y", "which is what is told");
	ok(env[3] == NULL, "and no more");
	hook_values_pack(&b, &v);
	pcur_init(&c, b.data, b.len);
	ok(hook_values_unpack(&c, &back), "read back");
	is_str(back.at[HOOK_FAILED_HOST], "x y", "a value");
	ok(back.at[HOOK_SUCCESSOR_HOST] == NULL, "and none");
	buf_fini(&b);
	arena_fini(&a);
}

int
main(void)
{
	test_text();
	test_background();
	test_environment();
	test_shells();
	return tap_done();
}
