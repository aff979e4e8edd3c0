/* SPDX-License-Identifier: Apache-2.0 */
/* Classifies a client's statement by the text that the process list shows. */
#ifndef ORC_PLAN_EXEC_STATEMENT_KIND_H
#define ORC_PLAN_EXEC_STATEMENT_KIND_H

enum statement_kind {
	STATEMENT_READ,
	STATEMENT_WRITE,   /* anything that may delay read_only */
	STATEMENT_UNKNOWN, /* the text ends before the main keyword */
};

/* The text may be truncated: SHOW PROCESSLIST shows 100 characters. */
enum statement_kind statement_kind_of(const char *text);

#endif
