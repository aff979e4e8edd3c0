#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Discovers the hosts on standard input, one per line. Percona's operator runs this in a
# sidecar for resources before version 1.2.0. A failure would end that sidecar.
set -u

# The daemon starts at the same time, and its raft group may have no leader yet.
curl --fail --silent --output /dev/null --retry 60 --retry-delay 1 --retry-all-errors \
    http://127.0.0.1:3000/api/routed-leader-check
while read -r host || [ -n "$host" ]; do
	[ -z "$host" ] || orchestrator-client -c discover -i "$host:3306" < /dev/null
done
exit 0
