/* SPDX-License-Identifier: Apache-2.0 */
/* The authority table, for every combination of its facts. */
#include "config.h"

#include "authority/table.h"
#include "tap.h"

enum { ROWS = 15, COMBINATIONS = 6 * 6 * 4 * 5 * 4 * 4 * 4 };

static unsigned
take_value(unsigned *combination, unsigned values)
{
	unsigned value = 1u << (*combination % values);

	*combination /= values;
	return value;
}

int
main(void)
{
	unsigned used = 0, unsound = 0;

	for (unsigned i = 0; i < COMBINATIONS; i++) {
		struct authority_facts f;
		struct authority_row row;
		unsigned rest = i;

		f.primary = take_value(&rest, 6);
		f.data = take_value(&rest, 6);
		f.rival = take_value(&rest, 4);
		f.origin = take_value(&rest, 5);
		f.history = take_value(&rest, 4);
		f.replicas = take_value(&rest, 4);
		f.members = take_value(&rest, 4);
		row = authority_look_up(&f);
		used |= 1u << (row.number - 1);
		unsound += !authority_is_sound(&f, row.result);
	}
	ok(used == (1u << ROWS) - 1, "every row decides some combination");
	ok(unsound == 0, "every result keeps the invariants");
	return tap_done();
}
