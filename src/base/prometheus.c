/* SPDX-License-Identifier: Apache-2.0 */
/* The Prometheus text format; see prometheus.h. */
#include "config.h"

#include "base/prometheus.h"

#include <inttypes.h>
#include <string.h>

#include "base/json.h"

#define PREFIX "orchestrator_"

static const int64_t bound_ms[HISTOGRAM_BUCKETS] = { 1, 5, 25, 100, 250, 500,
	1000, 2500, 5000, 10000, 30000, 60000, 300000, 1800000 };

void
histogram_add(struct histogram *h, dur_t value)
{
	size_t i = 0;

	while (i < HISTOGRAM_BUCKETS && value.us > bound_ms[i] * 1000)
		i++;
	if (i < HISTOGRAM_BUCKETS)
		h->bucket[i]++;
	h->count++;
	h->sum.us += value.us > 0 ? value.us : 0;
}

static void
begin_family(
    struct prom *p, const char *name, const char *type, const char *help)
{
	p->family = name;
	buf_printf(p->out, "# HELP " PREFIX "%s %s\n# TYPE " PREFIX "%s %s\n",
	    name, help, name, type);
}

void
prom_gauge(struct prom *p, const char *name, const char *help)
{
	begin_family(p, name, "gauge", help);
}

void
prom_counter(struct prom *p, const char *name, const char *help)
{
	begin_family(p, name, "counter", help);
}

void
prom_histogram(struct prom *p, const char *name, const char *help)
{
	begin_family(p, name, "histogram", help);
}

/* Prometheus rejects a whole scrape that is not valid UTF-8. */
static void
add_escaped(struct buf *b, const char *text)
{
	const unsigned char *at = (const void *)text, *end = at + strlen(text);

	while (at < end) {
		size_t n = *at < 0x80 ? 1 : utf8_len(at, (size_t)(end - at));

		if (*at == '\n')
			buf_str(b, "\\n");
		else if (*at == '"' || *at == '\\')
			buf_printf(b, "\\%c", *at);
		else if (n == 0)
			buf_printf(b, "\\\\x%02x", *at);
		else
			buf_add(b, at, n);
		at += n > 0 ? n : 1;
	}
}

static void
begin_label(struct prom *p, const char *name)
{
	buf_chr(&p->labels, p->labels.len > 0 ? ',' : '{');
	buf_str(&p->labels, name);
	buf_str(&p->labels, "=\"");
}

void
prom_label(struct prom *p, const char *name, const char *value)
{
	begin_label(p, name);
	add_escaped(&p->labels, value);
	buf_chr(&p->labels, '"');
}

void
prom_label_number(struct prom *p, const char *name, uint64_t value)
{
	begin_label(p, name);
	buf_printf(&p->labels, "%" PRIu64 "\"", value);
}

static void
begin_sample(struct prom *p, const char *suffix)
{
	buf_str(p->out, PREFIX);
	buf_str(p->out, p->family);
	buf_str(p->out, suffix);
	buf_str(p->out, buf_text(&p->labels));
	buf_str(p->out, p->labels.len > 0 ? "} " : " ");
}

void
prom_value(struct prom *p, uint64_t value)
{
	begin_sample(p, "");
	buf_printf(p->out, "%" PRIu64 "\n", value);
	buf_reset(&p->labels);
}

void
prom_seconds(struct prom *p, dur_t value)
{
	begin_sample(p, "");
	buf_printf(p->out, "%.3f\n", (double)value.us / 1e6);
	buf_reset(&p->labels);
}

static void
add_bucket(struct prom *p, const char *bound, uint64_t count)
{
	buf_printf(p->out, PREFIX "%s_bucket%s%cle=\"%s\"} %" PRIu64 "\n",
	    p->family, buf_text(&p->labels), p->labels.len > 0 ? ',' : '{',
	    bound, count);
}

void
prom_buckets(struct prom *p, const struct histogram *h)
{
	struct buf bound = { 0 };
	uint64_t total = 0;

	for (size_t i = 0; i < HISTOGRAM_BUCKETS; i++) {
		total += h->bucket[i];
		buf_reset(&bound);
		buf_printf(&bound, "%g", (double)bound_ms[i] / 1000);
		add_bucket(p, buf_text(&bound), total);
	}
	buf_fini(&bound);
	add_bucket(p, "+Inf", h->count);
	begin_sample(p, "_sum");
	buf_printf(p->out, "%.6f\n", (double)h->sum.us / 1e6);
	begin_sample(p, "_count");
	buf_printf(p->out, "%" PRIu64 "\n", h->count);
	buf_reset(&p->labels);
}

void
prom_fini(struct prom *p)
{
	buf_fini(&p->labels);
}
