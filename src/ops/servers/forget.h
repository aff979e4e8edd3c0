/* SPDX-License-Identifier: Apache-2.0 */
/* The operation "forget". It is refused only if it would lose transactions. */
#ifndef ORC_OPS_FORGET_H
#define ORC_OPS_FORGET_H

#include "ops/framework/view.h"

/* Forgets the server "key", and answers with the name that was asked for. */
void forget_server(struct op_call *c, struct key asked, struct key key);

#endif
