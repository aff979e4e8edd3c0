#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# The action lists in t/explore/lists, in the simulator, with every property.
exec "${top_srcdir:?}/t/explore/explore" --sim --strict "$top_srcdir"/t/explore/lists/*.actions
