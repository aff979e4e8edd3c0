/* SPDX-License-Identifier: Apache-2.0 */
/* The command line of a drill. */
#include "config.h"

#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/text.h"
#include "cli/drill/drill.h"
#include "config/option_file.h"

enum {
	DEFAULT_PORT = 3306,
	RATE_MAX = 100000,
	CLIENTS_MAX = 1000,
	SECONDS_MAX = 3600
};

int
drill_help(void)
{
	/* clang-format off */
	return fputs(
"Usage: orchestrator drill ADDRESS... -user NAME -schema NAME [FLAGS]\n\n"
"Writes through the addresses (HOST[:PORT]) that applications use, and reports\n"
"pauses, errors, and lost or duplicated rows. It creates and drops one table.\n\n"
"  -user NAME           needs CREATE, DROP, INSERT and SELECT on the schema\n"
"  -defaults-file FILE  user, password and ssl-ca from [client]; otherwise\n"
"                       the password is $MYSQL_PWD, or is asked for\n"
"  -ssl-ca FILE         use TLS, and verify the server with this CA; without\n"
"                       it, TLS is used unverified, if the server offers it\n"
"  -schema NAME         an existing schema for the table\n"
"  -rate N              commits a second of all clients; default: 100\n"
"  -clients N           default: 4\n"
"  -duration TIME       such as 90s or 2h; default: 1m\n"
"  -new-connections     connect for each transaction, instead of once\n"
"  -timeout SECONDS     of a connection attempt or statement; default: 5\n"
"  -switchover CLUSTER  switch over and back with orchestrator-client\n"
"  -max-pause SECONDS   fail if writes pause for longer\n"
"  -json                print the report as JSON\n"
"  -yes                 do not ask\n\n"
"Exit status: 0 passed, 1 not verified, 2 wrong usage, 3 rows are lost or\n"
"duplicated, 4 a pause was too long, 5 the table could not be dropped.\n", stdout) < 0;
	/* clang-format on */
}

static enum err_code
read_count(unsigned *count, const char *text, unsigned most, struct err *err)
{
	char *end;
	unsigned long value = strtoul(text, &end, 10);

	if (*end != '\0' || value == 0 || value > most)
		return err_set(err, ERR_INVALID,
		    "\"%.40s\" is not a number from 1 to %u", text, most);
	*count = (unsigned)value;
	return ERR_NONE;
}

static enum err_code
read_seconds(dur_t *time, const char *text, struct err *err)
{
	char *end;
	double seconds = strtod(text, &end);

	if ((*end != '\0' && strcmp(end, "s") != 0) || !(seconds >= 0.001) ||
	    seconds > SECONDS_MAX)
		return err_set(err, ERR_INVALID,
		    "\"%.40s\" is not a number of seconds from 0.001 to %d",
		    text, SECONDS_MAX);
	*time = DUR_US(seconds * 1e6);
	return ERR_NONE;
}

static enum err_code
read_option_file(struct drill *d, const char *path, struct credentials *file,
    struct err *err)
{
	if (option_file_read(file, &d->arena, path, err) != ERR_NONE)
		return err->code;
	if (file->user == NULL && file->password == NULL &&
	    file->ssl_ca == NULL)
		fprintf(stderr,
		    "drill: warning: %s sets neither user nor password in the group [client]. "
		    "Check the group name, and that lines end with LF or CRLF\n",
		    path);
	return ERR_NONE;
}

static enum err_code
read_flag(struct drill *d, int flag, const char *value,
    struct credentials *file, struct err *err)
{
	struct drill_options *o = &d->options;

	switch (flag) {
	case 'u': o->user = value; break;
	case 'f': return read_option_file(d, value, file, err);
	case 'a': o->ca_file = value; break;
	case 's': o->schema = value; break;
	case 'r': return read_count(&o->rate, value, RATE_MAX, err);
	case 'c': return read_count(&o->clients, value, CLIENTS_MAX, err);
	case 'd': return dur_parse(&o->duration, value, err);
	case 'n': o->new_connections = true; break;
	case 't': return read_seconds(&o->timeout, value, err);
	case 'w': o->cluster = value; break;
	case 'm': return read_seconds(&o->max_pause, value, err);
	case 'j': o->json = true; break;
	case 'y': o->yes = true; break;
	default: abort();
	}
	if (value != NULL && (value[0] == '\0' || value[0] == '-'))
		return err_set(err, ERR_INVALID, "the value is missing");
	return ERR_NONE;
}

static enum err_code
read_addresses(struct drill *d, char **word, size_t words, struct err *err)
{
	struct key *address =
	    arena_alloc(&d->arena, (words + 1) * sizeof *address);

	for (size_t i = 0; i < words; i++)
		if (key_parse(&address[i], word[i], DEFAULT_PORT, &d->arena,
			err) != ERR_NONE ||
		    key_check(address[i], err) != ERR_NONE)
			return err->code;
	d->options.addresses = (struct keys){ address, words };
	if (words == 0)
		return err_set(
		    err, ERR_INVALID, "name the address that applications use");
	return ERR_NONE;
}

/* Before getopt_long_only() or key_parse() can print it in an error. */
static enum err_code
refuse_password(int argc, char **argv, struct err *err)
{
	for (int i = 1; i < argc; i++) {
		const char *colon = strchr(argv[i], ':');

		if ((argv[i][0] == '-' &&
			argv[i][strspn(argv[i], "-")] == 'p') ||
		    (colon != NULL && strchr(colon, '@') != NULL))
			return err_set(err, ERR_INVALID,
			    "a password is not taken from the command line");
	}
	return ERR_NONE;
}

/* NOLINTBEGIN(concurrency-mt-unsafe): no other thread exists yet. */

static enum err_code
complete(struct drill *d, const struct credentials *file, struct err *err)
{
	struct drill_options *o = &d->options;

	if (o->user == NULL && file->user_warning != NULL)
		fprintf(stderr, "drill: warning: %s\n", file->user_warning);
	if (file->password_warning != NULL)
		fprintf(stderr, "drill: warning: %s\n", file->password_warning);
	if (o->user == NULL)
		o->user = file->user;
	if (o->user == NULL || o->schema == NULL)
		return err_set(
		    err, ERR_INVALID, "-user and -schema are required");
	if (o->duration.us <= 0)
		return err_set(
		    err, ERR_INVALID, "-duration must be at least 1s");
	if (o->ca_file[0] == '\0' && file->ssl_ca != NULL)
		o->ca_file = file->ssl_ca;
	if (file->other_tls_option != NULL)
		fprintf(stderr,
		    "drill: warning: %s in the option file is ignored. Of the TLS options, only ssl-ca is used\n",
		    file->other_tls_option);
	o->password =
	    file->password != NULL ? file->password : getenv("MYSQL_PWD");
	if (o->password == NULL && isatty(STDIN_FILENO))
		o->password = getpass("Password: ");
	if (o->password == NULL)
		o->password = "";
	return ERR_NONE;
}

bool
drill_read_options(struct drill *d, int argc, char **argv, int *status)
{
	static const struct option flags[] = {
		{ "user", required_argument, NULL, 'u' },
		{ "defaults-file", required_argument, NULL, 'f' },
		{ "ssl-ca", required_argument, NULL, 'a' },
		{ "schema", required_argument, NULL, 's' },
		{ "rate", required_argument, NULL, 'r' },
		{ "clients", required_argument, NULL, 'c' },
		{ "duration", required_argument, NULL, 'd' },
		{ "new-connections", no_argument, NULL, 'n' },
		{ "timeout", required_argument, NULL, 't' },
		{ "switchover", required_argument, NULL, 'w' },
		{ "max-pause", required_argument, NULL, 'm' },
		{ "json", no_argument, NULL, 'j' },
		{ "yes", no_argument, NULL, 'y' },
		{ "help", no_argument, NULL, 'h' },
		{ 0 },
	};
	struct credentials file = { 0 };
	struct err err = ERR_INIT;
	int flag, index = 0;

	d->options = (struct drill_options){ .ca_file = "",
		.cluster = "",
		.rate = 100,
		.clients = 4,
		.duration = DUR_S(60),
		.timeout = DUR_S(5) };
	*status = DRILL_USAGE;
	refuse_password(argc, argv, &err);
	while (err.code == ERR_NONE &&
	       (flag = getopt_long_only(argc, argv, "", flags, &index)) != -1) {
		if (flag == 'h')
			*status = drill_help();
		if (flag == 'h' || flag == '?')
			return false;
		if (read_flag(d, flag, optarg, &file, &err) != ERR_NONE)
			err_wrap(&err, "-%s", flags[index].name);
	}
	if (err.code == ERR_NONE &&
	    read_addresses(d, argv + optind, (size_t)(argc - optind), &err) ==
		ERR_NONE &&
	    complete(d, &file, &err) == ERR_NONE)
		return true;
	text_sanitize(err.text, "");
	fprintf(stderr,
	    "drill: %s. Run \"orchestrator help drill\" for usage\n", err.text);
	return false;
}

/* NOLINTEND(concurrency-mt-unsafe) */
