#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# real_commands.t [NAME]: the scenarios of commands.t on real servers.
exec "${top_srcdir:?}/t/explore/commands.t" real "$@"
