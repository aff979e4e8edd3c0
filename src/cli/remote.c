/* SPDX-License-Identifier: Apache-2.0 */
/* Asking the daemon that serves the same store; see remote.h. */
#include "config.h"

#include "cli/remote.h"

#include <curl/curl.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "actors/kv/fetch.h"
#include "base/mem.h"

enum { CONNECT_MS = 5000, ANSWER_MAX = 256 << 20 };

char *
remote_lock_file(const struct config *c)
{
	if (c->rules.on_server || strcmp(c->sqlite3_data_file, ":memory:") == 0)
		return NULL;
	return mem_printf("%s-daemon", c->sqlite3_data_file);
}

static bool
is_locked(const char *file)
{
	int fd = open(file, O_RDWR | O_CLOEXEC);
	bool locked;

	if (fd < 0)
		return false;
	locked = flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
	close(fd); /* and with it the lock, if we had it for a moment */
	return locked;
}

bool
remote_runs(const struct config *c)
{
	char *file = remote_lock_file(c);
	bool runs = file != NULL && is_locked(file);

	mem_free(file);
	return runs;
}

bool
remote_listens(const struct config *c)
{
	return !c->use_ssl && !c->read_only &&
	    c->rules.auth != AUTH_PROXY && c->rules.auth != AUTH_TOKEN;
}

/* Was it certainly not done? */
static bool
was_not_sent(CURLcode code)
{
	return code == CURLE_COULDNT_CONNECT ||
	    code == CURLE_COULDNT_RESOLVE_HOST || code == CURLE_URL_MALFORMAT;
}

/*
 * Without a login, the daemon trusts loopback, but not its own ListenAddress.
 * A source of the wrong address family fails before anything is sent.
 */
static CURLcode
perform_from_loopback(CURL *curl)
{
	static const char *const sources[] = { "host!127.0.0.1", "host!::1",
		NULL };
	CURLcode code = CURLE_COULDNT_CONNECT;

	for (size_t i = 0; i < MEM_COUNT(sources) &&
	    (code == CURLE_COULDNT_CONNECT || code == CURLE_INTERFACE_FAILED); i++) {
		curl_easy_setopt(curl, CURLOPT_INTERFACE, sources[i]);
		code = curl_easy_perform(curl);
	}
	return code;
}

static CURLcode
perform(CURL *curl, const struct config *c, bool here, const char *url,
    struct buf *out)
{
	curl_easy_setopt(curl, CURLOPT_URL, url);
	fetch_into(curl, &(struct fetched){ out, ANSWER_MAX }, CONNECT_MS);
	if (here && *c->listen_socket != '\0')
		curl_easy_setopt(curl, CURLOPT_UNIX_SOCKET_PATH,
		    c->listen_socket);
	if (c->rules.auth != AUTH_NONE) {
		curl_easy_setopt(curl, CURLOPT_HTTPAUTH, CURLAUTH_BASIC);
		curl_easy_setopt(curl, CURLOPT_USERNAME, c->http_auth_user);
		curl_easy_setopt(curl, CURLOPT_PASSWORD,
		    c->http_auth_password);
	}
	return here && *c->listen_socket == '\0' ? perform_from_loopback(curl) :
	    curl_easy_perform(curl);
}

enum err_code
remote_get(const struct config *c, const char *node, const char *path,
    struct buf *out, struct err *err)
{
	CURL *curl = curl_easy_init();
	struct buf url = { 0 };
	CURLcode code;

	if (curl == NULL)
		return err_set(err, ERR_UNREACHABLE, "cannot initialize libcurl");
	if (node != NULL)
		buf_printf(&url, "%s%s/api/%s", node, c->url_prefix, path);
	else
		fetch_own_url(&url, c, path);
	code = perform(curl, c, node == NULL, buf_text(&url), out);
	if (code != CURLE_OK)
		err_set(err, was_not_sent(code) ? ERR_UNREACHABLE : ERR_IO,
		    "cannot connect to the daemon at %s: %s", node != NULL ? node :
		    *c->listen_socket != '\0' ? c->listen_socket :
		    c->listen_address,
		    curl_easy_strerror(code));
	curl_easy_cleanup(curl);
	buf_fini(&url);
	return code == CURLE_OK ? ERR_NONE : err->code;
}
