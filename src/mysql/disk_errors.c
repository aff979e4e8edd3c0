/* SPDX-License-Identifier: Apache-2.0 */
/* See disk_errors.h. */
#include "config.h"

#include "mysql/disk_errors.h"

#include <stdlib.h>

enum {
	PERSIST_S = 5,
	GAP_S = 15, /* without an error, after which a series is over */
};

void
disk_errors_read(struct disk_errors *e, struct bin answer, mono_t now)
{
	int64_t at = 0, age = 0;
	struct rows r;

	rows_init(&r, answer);
	if (rows_next_result(&r) && rows_next(&r) && r.columns == 2 &&
	    r.value[0] != NULL && r.value[1] != NULL) {
		at = strtoll(r.value[0], NULL, 10);
		age = strtoll(r.value[1], NULL, 10);
	}
	if (at <= 0 || at > UINT32_MAX || age < 0 || age > GAP_S) {
		*e = (struct disk_errors){ 0 };
		return;
	}
	if (e->first_s == 0 || at < e->latest_s)
		e->first_s = at;
	e->latest_s = at;
	e->latest.us = now.us - DUR_S(age + 1).us;
}

bool
disk_errors_persist(const struct disk_errors *e)
{
	return e->latest_s - e->first_s >= PERSIST_S;
}

dur_t
disk_errors_since(const struct disk_errors *e, mono_t last_commit)
{
	dur_t span = DUR_S(e->latest_s - e->first_s);
	dur_t still = mono_sub(e->latest, last_commit);

	if (still.us < 0)
		return DUR_ZERO;
	return span.us < still.us ? span : still;
}
