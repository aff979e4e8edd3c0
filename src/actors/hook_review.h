/* SPDX-License-Identifier: Apache-2.0 */
/* Finds misspelled placeholders in the hooks of a configuration. */
#ifndef ORC_ACTORS_HOOK_REVIEW_H
#define ORC_ACTORS_HOOK_REVIEW_H

#include "config/conf.h"

/* Appends a line for each, as config_review() does for its findings. */
void hook_review(const struct config *c, struct buf *out);

#endif
