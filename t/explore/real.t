#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# The explorer on real servers: seeds 1 and 2 on MariaDB, or ORCHESTRATOR_EXPLORE_RUNS
# seeds from a random first seed, on all versions.
set -- --from 1 --runs 2 --setup flavor=mariadb
[ -z "${ORCHESTRATOR_EXPLORE_RUNS-}" ] || set -- --runs "$ORCHESTRATOR_EXPLORE_RUNS"
exec "${top_srcdir:?}/t/explore/explore" --jobs 2 "$@"
