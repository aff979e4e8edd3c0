/* SPDX-License-Identifier: Apache-2.0 */
/* A list of servers on the command line. */
#ifndef ORC_CLI_SERVER_LIST_H
#define ORC_CLI_SERVER_LIST_H

#include "topology/key.h"

#define SERVER_LIST_SEPARATORS " ,\t\r\n"

size_t server_list_count(const char *list);
/* Fails for the first invalid name, so that no list is executed in part. */
enum err_code
server_list_check(const char *list, unsigned default_port, struct err *err);

#endif
