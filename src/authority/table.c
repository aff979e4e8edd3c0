/* SPDX-License-Identifier: Apache-2.0 */
/* See table.h. */
#include "config.h"

#include "authority/table.h"

#define NOT(values) (63 ^ (values))

static const struct {
	enum authority_result result;
	const char *evidence;
	struct authority_facts cells;
} rows[] = {
#define ROW(result, evidence, ...) \
	{ AUTHORITY_##result, evidence, { __VA_ARGS__ } },
#include "authority/table.def"
#undef ROW
};

static bool
fits(unsigned fact, unsigned cell)
{
	return cell == 0 || (fact & cell) != 0;
}

static bool
matches(const struct authority_facts *f, const struct authority_facts *row)
{
	return fits(f->primary, row->primary) && fits(f->data, row->data) &&
	       fits(f->rival, row->rival) && fits(f->origin, row->origin) &&
	       fits(f->history, row->history) &&
	       fits(f->replicas, row->replicas) &&
	       fits(f->members, row->members);
}

struct authority_row
authority_look_up(const struct authority_facts *f)
{
	unsigned i = 0;

	while (!matches(f, &rows[i].cells))
		i++;
	return (
	    struct authority_row){ i + 1, rows[i].result, rows[i].evidence };
}

static bool
is_sound_adoption(const struct authority_facts *f)
{
	if (f->history == HAS_LESS ||
	    fits(f->rival, RIVAL_NONE | RIVAL_UNCLEAR))
		return false;
	if (f->history == HAS_MOST && f->members == MEMBER_UNKNOWN)
		return false;
	return f->replicas == PRIMARY_FOLLOWS ||
	       (f->primary != PRIMARY_SERVING &&
		   (f->origin != WAS_COPY || f->replicas == REPLICAS_MOVED));
}

bool
authority_is_sound(
    const struct authority_facts *f, enum authority_result result)
{
	bool undisputed =
	    f->rival == RIVAL_NONE && f->members != MEMBER_UNKNOWN;
	bool plain = undisputed && f->data == DATA_INTACT;

	switch (result) {
	case AUTHORITY_ADOPT: return is_sound_adoption(f);
	case AUTHORITY_KEEP:
		return fits(f->primary, PRIMARY_WRITABLE) ||
		       (plain && f->members != MEMBER_AHEAD);
	case AUTHORITY_HOLD: return !plain || f->members != MEMBERS_KNOWN;
	default: return undisputed && !plain;
	}
}
