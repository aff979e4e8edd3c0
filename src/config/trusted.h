/* SPDX-License-Identifier: Apache-2.0 */
/*
 * TrustedAddresses. An entry is an IP address, a network, or "http://NAME" for
 * a host name under which browsers reach this node.
 */
#ifndef ORC_CONFIG_TRUSTED_H
#define ORC_CONFIG_TRUSTED_H

#include "base/ip.h"
#include "config/conf.h"

/* Part of config_check(). INVALID names the entry that has another form. */
enum err_code config_check_trusted(struct config *c, struct err *err);

/* Whether an entry contains the address. Loopback is not implied. */
bool config_trusts_address(const struct config *c, struct ip ip);

/* Whether an entry, or a key with an address of this node, has that host. */
bool config_names_host(const struct config *c, const char *host);

#endif
