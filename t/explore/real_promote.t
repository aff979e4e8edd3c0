#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# real_promote.t [NAME]: the scenarios of promote.t on real servers.
exec "${top_srcdir:?}/t/explore/promote.t" real "$@"
