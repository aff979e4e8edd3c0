/* SPDX-License-Identifier: Apache-2.0 */
/* Translates the type notation of schemas.def into OpenAPI 3.0 schemas. */
#ifndef ORC_OPS_SCHEMA_H
#define ORC_OPS_SCHEMA_H

#include "base/arena.h"
#include "base/json.h"

struct op;

/* The query parameters of an operation that has a path, separated by spaces. */
const char *schema_query(const struct op *op);

void schema_json(struct json *w, const char *type, struct arena *a);
/* The members of components.schemas. */
void schema_components_json(struct json *w, struct arena *a);

#endif
