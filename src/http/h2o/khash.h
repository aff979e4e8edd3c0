/* SPDX-License-Identifier: Apache-2.0 */
/*
 * h2o 2.2 installs http2_internal.h, but not the khash.h that it includes. This
 * stands in for it, with only what is needed to look up a stream in a table
 * that the library maintains.
 */
#ifndef ORC_HTTP_H2O_KHASH_H
#define ORC_HTTP_H2O_KHASH_H

#include <stdint.h>

struct h2oc_table {
	uint32_t buckets, live, used, capacity;
	uint32_t *unused; /* two bits per bucket; both are 0 in a live one */
	uint64_t *key;
	void **value;
};

/* table->buckets if the key is absent. A connection has few streams. */
static inline uint32_t
h2oc_table_find(const struct h2oc_table *table, uint64_t key)
{
	uint32_t i;

	for (i = 0; i < table->buckets; i++)
		if ((table->unused[i / 16] >> (i % 16 * 2) & 3) == 0 &&
		    table->key[i] == key)
			break;
	return i;
}

typedef uint32_t khiter_t;
#define KHASH_MAP_INIT_INT64(name, type)
#define khash_t(name) struct h2oc_table
#define kh_get(name, table, key) h2oc_table_find(table, key)
#define kh_end(table) ((table)->buckets)
#define kh_val(table, i) ((table)->value[i])

#endif
