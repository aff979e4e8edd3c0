/* SPDX-License-Identifier: Apache-2.0 */
/* See ip.h. */
#include "config.h"

#include "base/ip.h"

#include <arpa/inet.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

enum { V4_OFFSET = 12, ALL_BITS = IP_BYTES * CHAR_BIT, PREFIX_DIGITS_MAX = 3 };

static const struct ip v4_mapped = { { [10] = 0xff, [11] = 0xff } };

static bool
is_v4(struct ip ip)
{
	return memcmp(ip.byte, v4_mapped.byte, V4_OFFSET) == 0;
}

static bool
parse_bare(struct ip *ip, const char *text)
{
	*ip = v4_mapped;
	return inet_pton(AF_INET, text, ip->byte + V4_OFFSET) == 1 ||
	       inet_pton(AF_INET6, text, ip->byte) == 1;
}

struct ip
ip_parse(const char *text, size_t len)
{
	char copy[2 * IP_TEXT_MAX], *bare = copy, *colon;
	struct ip ip;

	if (len >= sizeof copy)
		return (struct ip){ 0 };
	snprintf(copy, sizeof copy, "%.*s", (int)len, text);
	bare += copy[0] == '[';
	bare[strcspn(bare, "]%")] = '\0';
	colon = strchr(bare, ':');
	if (colon != NULL && colon == strrchr(bare, ':'))
		*colon = '\0';
	return parse_bare(&ip, bare) ? ip : (struct ip){ 0 };
}

struct ip
ip_of_text(const char *text)
{
	return text != NULL ? ip_parse(text, strlen(text)) : (struct ip){ 0 };
}

struct ip
ip_of_sockaddr(const struct sockaddr_storage *address)
{
	struct ip ip = v4_mapped;

	if (address->ss_family == AF_INET)
		memcpy(ip.byte + V4_OFFSET,
		    &((const struct sockaddr_in *)address)->sin_addr,
		    IP_BYTES - V4_OFFSET);
	else if (address->ss_family == AF_INET6)
		memcpy(ip.byte,
		    &((const struct sockaddr_in6 *)address)->sin6_addr,
		    IP_BYTES);
	else
		ip = (struct ip){ 0 };
	return ip;
}

const char *
ip_text(struct ip ip, char out[IP_TEXT_MAX])
{
	out[0] = '\0';
	if (is_v4(ip))
		inet_ntop(AF_INET, ip.byte + V4_OFFSET, out, IP_TEXT_MAX);
	else if (ip_is_known(ip))
		inet_ntop(AF_INET6, ip.byte, out, IP_TEXT_MAX);
	return out;
}

bool
ip_is_known(struct ip ip)
{
	return memcmp(ip.byte, &in6addr_any, IP_BYTES) != 0;
}

bool
ip_matches(struct ip a, struct ip b)
{
	return ip_is_known(a) && memcmp(a.byte, b.byte, IP_BYTES) == 0;
}

bool
ip_is_loopback(struct ip ip)
{
	return is_v4(ip) ? ip.byte[V4_OFFSET] == IN_LOOPBACKNET
			 : memcmp(ip.byte, &in6addr_loopback, IP_BYTES) == 0;
}

bool
ip_network_parse(struct ip_network *network, const char *text)
{
	size_t len = strcspn(text, "/"), digits;
	char bare[IP_TEXT_MAX];

	snprintf(bare, sizeof bare, "%.*s", (int)len, text);
	if (len >= sizeof bare || !parse_bare(&network->base, bare))
		return false;
	network->bits = ALL_BITS;
	if (text[len] == '\0')
		return true;
	text += len + 1;
	digits = strspn(text, "0123456789");
	if (digits == 0 || digits > PREFIX_DIGITS_MAX || text[digits] != '\0')
		return false;
	network->bits = (unsigned)strtoul(text, NULL, 10);
	if (strchr(bare, ':') == NULL)
		network->bits += V4_OFFSET * CHAR_BIT;
	return network->bits <= ALL_BITS;
}

bool
ip_network_contains(const struct ip_network *network, struct ip ip)
{
	size_t whole = network->bits / CHAR_BIT;
	unsigned rest = network->bits % CHAR_BIT;

	if (!ip_is_known(ip) || is_v4(ip) != is_v4(network->base) ||
	    memcmp(ip.byte, network->base.byte, whole) != 0)
		return false;
	return rest == 0 || ip.byte[whole] >> (CHAR_BIT - rest) ==
				network->base.byte[whole] >> (CHAR_BIT - rest);
}
