/* SPDX-License-Identifier: Apache-2.0 */
/* The messages of webhooks with and without Summary, in virtual time. */
#include "config.h"

#include <assert.h>
#include <string.h>

#include "control/feature.h"
#include "status/condition_log.h"
#include "status/incident.h"
#include "status/notification.h"
#include "tap.h"

enum { CLUSTERS = 300 };

struct cluster {
	struct summary summary;
	struct condition_log conditions;
	struct incident_watch watch;
};

/* It keeps nothing but the cursor, as if every batch had a new leader. */
struct webhook {
	struct notification_case c;
	struct buf received; /* the kinds of the messages */
	struct buf texts;
	bool failing;
};

static struct control *state;
static wall_t now = { INT64_C(1800000000000000) };
static bool awaits_probes;		      /* the daemon has just started */
static struct cluster clusters[CLUSTERS + 1]; /* by id */
static struct webhook summarized = { .c = { .webhook = "summarized",
					 .least = SEVERITY_WARNING,
					 .summary = true } };
static struct webhook pager = { .c = { .webhook = "pager",
				    .least = SEVERITY_CRITICAL } };

#define CONDITION(what, severity)                                        \
	{                                                                \
		CONCERN_##what, SEVERITY_##severity, "a:3306", #what, 1, \
		    #what ". Fix", false                                 \
	}

static struct merged_condition down = CONDITION(PRIMARY_DOWN, CRITICAL),
			       former = CONDITION(FORMER, WARNING),
			       split_brain =
				   CONDITION(MULTIPLE_PRIMARIES, CRITICAL),
			       same_alias =
				   CONDITION(DUPLICATE_ALIAS, CRITICAL),
			       same_alias_notice =
				   CONDITION(DUPLICATE_ALIAS, NOTICE),
			       failed_hook = CONDITION(HOOK_FAILED, NOTICE);

static void
apply(struct buf *command)
{
	struct control *next;
	enum err_code code = control_apply(state,
	    (struct bin){ (uint8_t *)command->data, command->len }, &next, NULL,
	    NULL);

	assert(code == ERR_NONE);
	control_unref(state);
	state = next;
	buf_fini(command);
}

#define APPLY(name, ...)                                        \
	do {                                                    \
		struct buf b = { 0 };                           \
		command_pack(&b, name, .at = now, __VA_ARGS__); \
		apply(&b);                                      \
	} while (0)

static const struct summary *
summary_of(void *arg, uint64_t id)
{
	(void)arg;
	return record_by_id(state, id) != NULL ? &clusters[id].summary : NULL;
}

static bool
is_shop(void *arg, const char *name, const char *alias)
{
	(void)arg;
	(void)name;
	return strcmp(alias, "shop") == 0;
}

static void
deliver(struct webhook *w)
{
	struct notification_batch batch;
	struct buf rows = { 0 };

	if (w->failing)
		return;
	w->c.control = state;
	w->c.now = now;
	w->c.summary_of = summary_of;
	batch = notifications_select(&w->c);
	for (size_t i = 0; i < batch.messages; i++) {
		const struct notification *n = &batch.message[i];

		buf_printf(&w->received, "%s%s",
		    w->received.len > 0 ? ", " : "",
		    n->parts > 0 ? n->event.message
				 : event_kind_name(n->event.kind));
		buf_printf(&w->texts, "%s\n", n->event.message);
	}
	for (; notification_pack_changes(&batch, state, &rows);
	     buf_reset(&rows))
		APPLY(note_announcements,
		    .rows = { (uint8_t *)rows.data, rows.len });
	w->c.cursor = batch.cursor;
	buf_fini(&rows);
	notification_batch_fini(&batch);
}

static void
observe(uint64_t id, struct merged_condition *c)
{
	struct cluster *cl = &clusters[id];
	struct summary *s = &cl->summary;
	struct event_batch batch = { 0 };

	*s = (struct summary){ .cluster = id,
		.alias = s->alias != NULL ? s->alias : "shop",
		.epoch = 1,
		.awaits_probes = awaits_probes,
		.condition = c,
		.conditions = c != NULL,
		.holds = { c != &down },
		.accepts_commits = c != &down,
		.outage = c == &down ? c : NULL,
		.wait_code = c == &down ? "confirmation" : "",
		.wait = "the failure is being confirmed",
		.primary = { "a:3306", c == &down, now, now } };
	condition_log_observe(&cl->conditions, s, now);
	incident_observe(&cl->watch, s, now);
	incident_write(&cl->watch, s, state, now, &batch);
	condition_log_write(
	    &cl->conditions, s, state, SEVERITY_NOTICE, now, &batch);
	if (batch.n > 0)
		APPLY(log_events,
		    .rows = { (uint8_t *)batch.rows.data, batch.rows.len });
	buf_fini(&batch.rows);
}

/* The first "count" clusters have this condition, or none, for so many seconds.
 */
static void
pass(int seconds, uint64_t count, struct merged_condition *c)
{
	for (int i = 0; i < seconds; i++) {
		for (uint64_t id = 1; id <= count; id++)
			observe(id, c);
		deliver(&summarized);
		deliver(&pager);
		now = wall_add(now, DUR_S(1));
	}
}

static void
expect(struct webhook *w, const char *want, const char *what)
{
	is_str(buf_text(&w->received), want, "%s", what);
	buf_reset(&summarized.received);
	buf_reset(&summarized.texts);
	buf_reset(&pager.received);
}

static void
test_incidents(void)
{
	pass(5, 1, NULL);
	pass(5, 1, &down);
	pass(200, 1, &former);
	pass(400, 1, NULL);
	expect(&summarized, "outage-began, outage-ended, redundant",
	    "an incident that heals has three messages");
	pass(100, 1, &down);
	expect(&summarized, "outage-began, outage-wait",
	    "a long wait is sent once");
	pass(10, 1, &split_brain);
	expect(&summarized, "condition-began, outage-ended, redundant",
	    "a risk to data is not held back");
	pass(400, 1, NULL);
	expect(&summarized, "condition-ended", "and ends");
	pass(5, 1, &down);
	pass(310, 1, &former);
	expect(&summarized, "outage-began, outage-ended, condition-began",
	    "a warning that outlasts the healing is sent");
	pass(400, 1, NULL);
	expect(&summarized, "condition-ended, redundant",
	    "and ends before the incident");
}

static void
test_restart(void)
{
	summarized.failing = true;
	pass(5, 1, &down);
	pass(400, 1, NULL);
	summarized.failing = false;
	awaits_probes = true;
	pass(5, 1, &split_brain);
	ok(strstr(buf_text(&summarized.texts), "Remaining") == NULL,
	    "a queued message has no condition that rests on stored probes");
	expect(&summarized, "outage-began, outage-ended, redundant",
	    "nor is that condition sent by itself");
	awaits_probes = false;
	pass(5, 1, &split_brain);
	pass(5, 1, NULL);
	expect(&summarized, "condition-began, condition-ended",
	    "it is sent once the probes have confirmed it");
}

#define FORMER "former-primary of a:3306"

static void
test_conditions(void)
{
	pass(5, 1, &failed_hook);
	pass(5, 1, NULL);
	expect(&summarized, "condition-began, condition-ended",
	    "a failed hook needs an operator, although it is a notice");
	pass(5, 1, &same_alias);
	pass(5, 1, &same_alias_notice);
	expect(&pager, "condition-began, condition-ended",
	    "a critical condition ends when it becomes a notice");
	pass(5, 1, NULL);
	expect(&summarized, "", "a notice is not sent");
	pass(5, 2, &former);
	pass(70, 2, NULL);
	expect(&summarized,
	    "2 conditions have begun: " FORMER ", " FORMER
	    ", 2 conditions have ended: " FORMER ", " FORMER,
	    "a combined message names the conditions and their servers");
}

static void
test_changed_code(void)
{
	struct merged_condition unreachable = CONDITION(UNREACHABLE, WARNING),
				lost = CONDITION(LOST, WARNING),
				no_commits = CONDITION(NO_COMMITS, WARNING);

	pass(5, 1, &unreachable);
	pass(10, 1, &lost);
	expect(&summarized, "condition-began, condition-began",
	    "an unreachable replica that becomes a lost one is not resolved");
	pass(5, 1, NULL);
	ok(strstr(buf_text(&summarized.texts), "unreachable") != NULL,
	    "until it is back");
	buf_reset(&summarized.received);
	pass(5, 1, &no_commits);
	pass(10, 1, &down);
	expect(&summarized, "condition-began, outage-began",
	    "a prediction is not resolved by the outage that it predicted");
	pass(400, 1, NULL);
	expect(&summarized, "condition-ended, outage-ended, redundant",
	    "but by the end of that outage");
}

static void
test_planned_work(void)
{
	struct merged_condition work = CONDITION(PLANNED_WORK, NOTICE),
				effect = CONDITION(NO_COMMITS, WARNING);

	pass(5, 1, &work);
	pass(5, 1, NULL);
	expect(&summarized, "condition-began, condition-ended",
	    "planned work is sent, although it is a notice");
	effect.planned = true;
	pass(10, 1, &effect);
	expect(&summarized, "", "its effects are not");
	effect.planned = false;
	pass(5, 1, &effect);
	pass(70, 1, NULL);
	expect(&summarized, "condition-began, condition-ended",
	    "unless they outlast it");
}

#define SHOPS "shop, shop, shop and 297 more"

static void
test_wave(void)
{
	pass(1, CLUSTERS, NULL);
	pass(5, CLUSTERS, &down);
	pass(5, CLUSTERS, &former);
	pass(6, CLUSTERS, NULL);
	expect(&summarized,
	    "300 clusters have lost their writable primary: " SHOPS
	    ", 300 outages have ended: " SHOPS
	    ", 300 clusters are fully redundant again: " SHOPS,
	    "a wave has three messages");
	now = wall_add(now, DUR_S(7200));
	pass(5, 1, NULL);
	buf_reset(&pager.received);
}

static void
test_renamed_cluster(void)
{
	summarized.c.selects = pager.c.selects = is_shop;
	pass(5, 1, &split_brain);
	clusters[1].summary.alias = "store";
	pass(5, 1, NULL);
	pass(5, 1, &same_alias);
	pass(5, 1, NULL);
	is_str(buf_text(&pager.received), "condition-began, condition-ended",
	    "a renamed cluster sends its ends, and nothing new");
	expect(&summarized, "condition-began, condition-ended",
	    "also in a summary");
	clusters[1].summary.alias = "shop";
	pass(5, 1, &split_brain);
	APPLY(leave_cluster, .key = { "a", 1 });
	pass(5, 0, NULL);
	is_str(buf_text(&pager.received), "condition-began, condition-ended",
	    "so does a removed cluster");
	expect(&summarized, "condition-began, condition-ended",
	    "also in a summary");
	ok(control_count(state, CONTROL_announcement) == 0,
	    "no announcement is left");
}

int
main(void)
{
	state = control_new();
	APPLY(import_records, .provisional = false);
	APPLY(raise_level, .level = FEATURE_4_3);
	for (uint32_t port = 1; port <= CLUSTERS; port++) {
		char name[KEY_TEXT_MAX];
		const struct key primary = { "a", port };

		APPLY(create_cluster, .primary = primary,
		    .name = key_text(primary, name));
	}
	test_incidents();
	test_restart();
	test_conditions();
	test_changed_code();
	test_planned_work();
	test_wave();
	test_renamed_cluster();
	for (size_t id = 1; id <= CLUSTERS; id++) {
		condition_log_fini(&clusters[id].conditions);
		incident_watch_fini(&clusters[id].watch);
	}
	buf_fini(&summarized.received);
	buf_fini(&pager.received);
	buf_fini(&summarized.texts);
	buf_fini(&pager.texts);
	control_unref(state);
	return tap_done();
}
