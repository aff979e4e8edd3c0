/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The public header of h2o, and the few names that differ between its
 * last release (2.2.5, which is libh2o-evloop 0.13) and its master branch.
 *
 * configure tests for each of them (m4/h2o.m4).
 */
#ifndef ORC_HTTP_H2O_COMPAT_H
#define ORC_HTTP_H2O_COMPAT_H

/* pkg-config does not say it; wrong means wrong structure layouts. */
#ifndef H2O_USE_LIBUV
#define H2O_USE_LIBUV 0
#endif

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
#pragma GCC diagnostic ignored "-Wstrict-prototypes"
#include <h2o.h>
#pragma GCC diagnostic pop

/* http2.c depends on the internals of the release. */
#define H2OC_VERSION_2_2 (!H2O_HAS_TIMER)

/*
 * Timers.  A clock is one duration; the release keeps a list per duration, so
 * clocks live as long as the loop does.
 */
#if H2O_HAS_TIMER
typedef h2o_timer_t h2oc_timer;
typedef struct {
	h2o_loop_t *loop;
	uint64_t ms;
} h2oc_clock;
#else
typedef h2o_timeout_entry_t h2oc_timer;
typedef struct {
	h2o_loop_t *loop;
	h2o_timeout_t list;
} h2oc_clock;
#endif

static inline void
h2oc_clock_init(h2oc_clock *clock, h2o_loop_t *loop, uint64_t ms)
{
	clock->loop = loop;
#if H2O_HAS_TIMER
	clock->ms = ms;
#else
	h2o_timeout_init(loop, &clock->list, ms);
#endif
}

static inline void
h2oc_clock_fini(h2oc_clock *clock)
{
#if H2O_HAS_TIMER
	(void)clock;
#else
	h2o_timeout_dispose(clock->loop, &clock->list);
#endif
}

/* The timer is zeroed memory before its first use. */
static inline void
h2oc_timer_link(h2oc_clock *clock, h2oc_timer *timer, void (*cb)(h2oc_timer *))
{
	timer->cb = cb;
#if H2O_HAS_TIMER
	h2o_timer_link(clock->loop, clock->ms, timer);
#else
	h2o_timeout_link(clock->loop, &clock->list, timer);
#endif
}

static inline void
h2oc_timer_unlink(h2oc_timer *timer)
{
#if H2O_HAS_TIMER
	h2o_timer_unlink(timer);
#else
	h2o_timeout_unlink(timer);
#endif
}

static inline int
h2oc_timer_is_linked(h2oc_timer *timer)
{
	return h2o_linklist_is_linked(&timer->_link);
}

/* The allocated bytes; an empty buffer is a shared prototype. */
static inline size_t
h2oc_buffer_size(const h2o_buffer_t *buffer)
{
	return buffer != NULL && buffer->bytes != NULL ? buffer->capacity : 0;
}

/* Memory that lives as long as the request. */
static inline void *
h2oc_pool_alloc(h2o_mem_pool_t *pool, size_t n)
{
#if H2O_HAS_TYPED_POOL
	return h2o_mem_alloc_pool(pool, char, n);
#else
	return h2o_mem_alloc_pool(pool, n);
#endif
}

static inline int
h2oc_url_parse(h2o_req_t *req, const char *text, size_t len, h2o_url_t *url)
{
#if H2O_HAS_URL_POOL
	return h2o_url_parse(&req->pool, text, len, url);
#else
	(void)req;
	return h2o_url_parse(text, len, url);
#endif
}

/* The default would close an event stream between two keepalive events. */
static inline void
h2oc_set_io_timeout(h2o_globalconf_t *conf, uint64_t timeout_ms)
{
#if H2O_HAS_IO_TIMEOUT
	conf->http1.req_io_timeout = timeout_ms;
#else
	(void)conf;
	(void)timeout_ms;
#endif
}

/* Sets up the connections that forward requests. The caller keeps tls. */
static inline void
h2oc_proxy_configure(h2o_globalconf_t *conf, uint64_t timeout_ms, SSL_CTX *tls)
{
	conf->proxy.io_timeout = timeout_ms;
#if H2O_HAS_SOCKET_POOL
	conf->proxy.first_byte_timeout = timeout_ms;
	conf->proxy.keepalive_timeout = 0; /* a retry could repeat a change */
	h2o_socketpool_set_timeout(&conf->proxy.global_socketpool, 0);
	h2o_socketpool_set_ssl_ctx(&conf->proxy.global_socketpool, tls);
#else
	conf->proxy.ssl_ctx = tls;
#endif
}

#endif
