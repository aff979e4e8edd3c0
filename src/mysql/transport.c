/* SPDX-License-Identifier: Apache-2.0 */
/* Direct access to a connection of the client library; see transport.h. */
#include "config.h"

#include "mysql/transport.h"

#include <assert.h>
#include <errno.h>
#include <mysql.h>
#include <openssl/ssl.h>
#include <string.h>
#include <sys/socket.h>

/* It needs mysql.h. */
#include <ma_pvio.h>

#include "base/mem.h"

enum { HEADER_BYTES = 4 };
/* The library enlarges its packet buffer by itself if a packet needs that. */
enum { PACKET_BYTES_IDLE = 64, PACKET_BYTES_BUSY = 4096 };

/* The first members of MARIADB_TLS; ma_tls.h needs headers of the library. */
struct library_tls {
	void *data;
	MARIADB_PVIO *pvio;
	SSL *ssl;
};

/* Some releases report the version of the server that they belong to. */
static bool
matches_headers(void)
{
	enum { PATCH_LEVELS = 100 };
	unsigned long series = mysql_get_client_version() / PATCH_LEVELS;

	return series == MARIADB_PACKAGE_VERSION_ID / PATCH_LEVELS ||
	       series == MARIADB_VERSION_ID / PATCH_LEVELS;
}

/* NULL unless the session belongs to the OpenSSL of this program. */
static SSL *
session_of(MYSQL *m)
{
	const struct library_tls *tls = m->net.pvio->ctls;
	const char *ours = OpenSSL_version(OPENSSL_VERSION), *theirs = NULL;

	if (mariadb_get_infov(m, MARIADB_TLS_LIBRARY, &theirs) != 0 ||
	    theirs == NULL || strcmp(theirs, ours) != 0)
		return NULL;
	return tls->pvio == m->net.pvio ? tls->ssl : NULL;
}

bool
transport_open(struct transport *t, struct st_mysql *m)
{
	const MARIADB_PVIO *pvio = m->net.pvio;

	*t = (struct transport){ .fd = (int)mysql_get_socket(m) };
	if (!matches_headers() || pvio == NULL || pvio->mysql != m ||
	    m->net.compress)
		return false;
	if (pvio->ctls == NULL)
		return true;
	t->tls = session_of(m);
	if (t->tls == NULL || SSL_get_fd(t->tls) != t->fd)
		return false;
	/* One system call for a record, and no buffers while idle. */
	SSL_set_read_ahead(t->tls, 1);
	SSL_set_mode(t->tls, SSL_MODE_RELEASE_BUFFERS);
	return true;
}

enum transport_result
transport_send(const struct transport *t, struct bin text)
{
	uint8_t packet[HEADER_BYTES + 1 + TRANSPORT_TEXT_MAX];
	size_t payload = 1 + text.len, n = HEADER_BYTES + payload;
	ssize_t sent;

	assert(text.len <= TRANSPORT_TEXT_MAX);
	packet[0] = (uint8_t)payload;
	packet[1] = (uint8_t)(payload >> 8);
	packet[2] = packet[3] = 0;
	packet[HEADER_BYTES] = COM_QUERY;
	memcpy(packet + HEADER_BYTES + 1, text.data, text.len);
	if (t->tls != NULL) {
		if (SSL_write(t->tls, packet, (int)n) == (int)n)
			return TRANSPORT_DONE;
		return TRANSPORT_BROKEN;
	}
	sent = send(t->fd, packet, n, MSG_DONTWAIT | MSG_NOSIGNAL);
	if (sent < 0)
		return TRANSPORT_FAILED;
	return (size_t)sent == n ? TRANSPORT_DONE : TRANSPORT_BROKEN;
}

enum transport_result
transport_receive(const struct transport *t, void *buffer, size_t *n)
{
	ssize_t got;
	bool waits;

	if (t->tls != NULL) {
		if (SSL_read_ex(t->tls, buffer, *n, n) == 1)
			return TRANSPORT_DONE;
		waits = SSL_get_error(t->tls, 0) == SSL_ERROR_WANT_READ;
	} else {
		got = recv(t->fd, buffer, *n, MSG_DONTWAIT);
		if (got > 0) {
			*n = (size_t)got;
			return TRANSPORT_DONE;
		}
		waits = got < 0 && errno == EAGAIN;
	}
	return waits ? TRANSPORT_WAIT : TRANSPORT_FAILED;
}

/* The library allocates some bytes more than it records as the size. */
static void
set_packet_buffer(NET *net, size_t size)
{
	if (net->buff == NULL || net->max_packet == size)
		return;
	mem_free(net->buff);
	net->buff = mem_alloc(size + NET_HEADER_SIZE + COMP_HEADER_SIZE);
	net->read_pos = net->write_pos = net->buff;
	net->buff_end = net->buff + size;
	net->max_packet = size;
}

void
transport_prepare_send(struct st_mysql *m)
{
	set_packet_buffer(&m->net, PACKET_BYTES_BUSY);
}

/* The library frees its buffer with free(), and refills it at its full size. */
static void
set_buffer(MARIADB_PVIO *pvio, struct bin content)
{
	assert(pvio->cache == NULL);
	pvio->cache = mem_alloc(PVIO_READ_AHEAD_CACHE_SIZE + content.len);
	pvio->cache_pos = pvio->cache;
	pvio->cache_size = content.len;
	if (content.len > 0)
		memcpy(pvio->cache, content.data, content.len);
}

void
transport_hand_over(struct st_mysql *m, struct bin received)
{
	set_buffer(m->net.pvio, received);
	m->net.pkt_nr = m->net.compress_pkt_nr = 1;
}

void
transport_acquire_buffer(struct st_mysql *m)
{
	if (m->net.pvio != NULL && m->net.pvio->cache == NULL)
		set_buffer(m->net.pvio, (struct bin){ NULL, 0 });
}

bool
transport_release_buffer(struct st_mysql *m)
{
	MARIADB_PVIO *pvio = m->net.pvio;

	if (pvio == NULL ||
	    (pvio->cache != NULL &&
		pvio->cache_pos < pvio->cache + pvio->cache_size))
		return false;
	mem_free(pvio->cache);
	pvio->cache = pvio->cache_pos = NULL;
	pvio->cache_size = 0;
	set_packet_buffer(&m->net, PACKET_BYTES_IDLE);
	m->info = NULL; /* it may point into the packet buffer */
	return true;
}
