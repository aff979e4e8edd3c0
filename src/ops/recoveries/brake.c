/* SPDX-License-Identifier: Apache-2.0 */
/* release-failover-brake; see recovery/brake.h. */
#include "config.h"

#include "recovery/brake.h"

#include "ops/framework/order.h"

static void
on_released(struct op_call *c, const struct msg *m)
{
	if (order_failed(c, m, NULL))
		return;
	act_send(op_ctx(c), op_app(c)->audit, audit_add,
	    .type = "release-failover-brake", .host = "", .cluster = "",
	    .message = "Failover brake released");
	json_str(reply_ok(c, "Failover brake released"), BRAKE_RELEASED);
	reply_end(c);
}

void
op_run_release_failover_brake(struct op_call *c)
{
	op_order(c, on_released, set_attribute, .host = BRAKE_HOST,
	    .name = BRAKE_NAME, .value = BRAKE_RELEASED);
}
