/* SPDX-License-Identifier: Apache-2.0 */
/* Counters that any thread may increase, for /debug/metrics. */
#ifndef ORC_BASE_EVENTS_H
#define ORC_BASE_EVENTS_H

#include <stdint.h>

enum counted_event {
	EVENT_AUDIT_WRITE,
	EVENT_ACCESS_DENIED,
	EVENT_NAME_WRITE,
	EVENT_NAMES_LOAD,
	COUNTED_EVENTS,
};

void event_count(enum counted_event event);
uint64_t event_total(enum counted_event event);

#endif
