#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# real_outcomes.t [PART/PARTS]: the scenarios of outcomes.t that the model cannot show,
# on real servers.
exec "${top_srcdir:?}/t/explore/outcomes.t" real '^real only' "$@"
