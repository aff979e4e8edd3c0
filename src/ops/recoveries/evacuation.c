/* SPDX-License-Identifier: Apache-2.0 */
/* The operations of an evacuation; see doc/evacuation.md. */
#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "actors/job/evacuator.h"
#include "control/feature.h"
#include "ops/framework/order.h"

enum { CONCURRENCY_DEFAULT = 8, CONCURRENCY_MAX = 64 };

/* false: the error was answered. */
static bool
is_available(struct op_call *c)
{
	bool changes = op_makes_changes(c->op);

	if (addr_is_none(op_app(c)->evacuator))
		reply_error(
		    c, "%s needs a daemon that polls servers", c->op->name);
	else if (changes && op_app(c)->noop && !op_dry_run(c))
		reply_error(c, "%s", op_noop_refusal(c));
	else
		return !changes || order_has_level(c, FEATURE_4_3);
	return false;
}

static void
on_told(struct op_call *c, const struct msg *m)
{
	const char *json = as_evacuation_told(m)->json;

	if (json[0] == '\0') {
		reply_error(c,
		    "Too many requests await the state of the evacuation. Try again");
		return;
	}
	json_raw(reply_raw(c), json, strlen(json));
	reply_sent(c, 200);
}

void
op_run_evacuation(struct op_call *c)
{
	if (is_available(c))
		op_ask(c, op_app(c)->evacuator, evacuation_ask, OP_PROBE_LIMIT,
		    on_told, );
}

static void
on_ordered(struct op_call *c, const struct msg *m)
{
	const char *result = "has begun";
	const struct control_evacuation *e;
	const char *message;

	if (order_failed(c, m, NULL))
		return;
	view_drop(c); /* the row is newer than what was looked at */
	e = evacuation_latest(view_control(c));
	if (c->op->run == op_run_end_evacuation)
		result = "is ending";
	else if (c->op->run == op_run_cancel_evacuation)
		result =
		    "is canceled, and starts no new work. "
		    "Run end-evacuation to put its servers back in service";
	message = arena_printf(&c->arena, "The evacuation of %s %s %s",
	    evacuation_scope_name(e->scope), e->name, result);
	act_send(op_ctx(c), op_app(c)->audit, audit_add, .type = c->op->name,
	    .host = "", .cluster = "",
	    .message = arena_printf(&c->arena, "%s (requested by %s)", message,
		c->user[0] != '\0' ? c->user : "anonymous"));
	json_str(reply_ok(c, "%s", message), e->name);
	reply_end(c);
}

/* Takes the command over. A dry run applies it to a copy of the control state.
 */
static void
order_or_preview(struct op_call *c, struct buf *command)
{
	struct evacuation_report plan;
	struct control *copy = NULL;
	struct err err = ERR_INIT;

	if (!op_dry_run(c)) {
		order_send(c, command, on_ordered);
		return;
	}
	control_apply(view_control(c),
	    (struct bin){ (const uint8_t *)command->data, command->len }, &copy,
	    NULL, &err);
	buf_fini(command);
	if (err.code != ERR_NONE) {
		reply_error(c, "%s", err.text);
		return;
	}
	plan = evacuation_preview(op_ctx(c), copy, &c->arena);
	if (op_dry_run_words(c))
		evacuation_words(&plan, reply_ok(c, "Plan: %s", c->op->name));
	else
		evacuation_json(&plan, reply_ok(c, "Plan: %s", c->op->name));
	control_unref(copy);
	reply_end(c);
}

/* A repeated request keeps its limit. 0: the argument is invalid. */
static uint64_t
concurrency_arg(struct op_call *c)
{
	const struct control_evacuation *e = evacuation_latest(view_control(c));
	const char *text = op_arg(c, "concurrency");
	uint64_t n;

	if (text == NULL)
		return e != NULL && e->phase != EVACUATION_ENDED
			   ? e->concurrency
			   : CONCURRENCY_DEFAULT;
	n = strtoull(text, NULL, 10);
	return text[strspn(text, "0123456789")] == '\0' && n <= CONCURRENCY_MAX
		   ? n
		   : 0;
}

void
op_run_evacuate(struct op_call *c)
{
	const char *kind = op_arg(c, "scope"), *name = op_arg(c, "name");
	struct evacuation_selection found;
	struct buf command = { 0 };
	uint64_t scope = 0;

	if (!is_available(c))
		return;
	while (kind != NULL && scope < EVACUATION_SCOPES &&
	       strcmp(kind, evacuation_scope_name(scope)) != 0)
		scope++;
	if (kind == NULL || name == NULL || scope == EVACUATION_SCOPES) {
		reply_error(c,
		    "Invalid selector. Use data-center NAME, host NAME or tag NAME[=VALUE]");
		return;
	}
	found = evacuation_select(
	    op_ctx(c), view_control(c), scope, name, &c->arena);
	if (op_arg_is_true(c, "force")) {
		reply_error(c, "evacuate takes no force");
	} else if (concurrency_arg(c) == 0) {
		reply_error(c, "Invalid concurrency. Use a number from 1 to %d",
		    CONCURRENCY_MAX);
	} else if (found.servers.n == 0) {
		reply_error(c,
		    "No known server matches %s %.255s. Check the name%s", kind,
		    name,
		    found.unlocated > 0
			? ", and DataCenterPattern or DetectDataCenterQuery"
			: "");
	} else if (found.others == 0) {
		reply_error(c,
		    "Every known server matches %s %.255s, so none could take over. Select fewer servers",
		    kind, name);
	} else {
		command_pack(&command, begin_evacuation, .at = view_now(c),
		    .scope = scope, .name = name,
		    .concurrency = concurrency_arg(c), .servers = found.servers,
		    .user = c->user);
		order_or_preview(c, &command);
	}
}

void
op_run_end_evacuation(struct op_call *c)
{
	struct buf command = { 0 };

	if (!is_available(c))
		return;
	command_pack(&command, end_evacuation, .at = view_now(c),
	    .return_primaries = op_arg_is_true(c, "return-primaries"),
	    .force = op_arg_is_true(c, "force"), .user = c->user);
	order_or_preview(c, &command);
}

void
op_run_cancel_evacuation(struct op_call *c)
{
	if (is_available(c))
		op_order(c, on_ordered, stop_evacuation, .owner = "",
		    .why = arena_printf(&c->arena, "canceled by %.255s",
			c->user[0] != '\0' ? c->user : "anonymous"));
}
