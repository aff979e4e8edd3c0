#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# sim.t [N]: the explorer in the simulator: seeds 1 to N or 300, or ORCHESTRATOR_EXPLORE_SIM_RUNS
# seeds from a random first seed.
set -- --from 1 --runs "${1:-300}"
[ -z "${ORCHESTRATOR_EXPLORE_SIM_RUNS-}" ] || set -- --runs "$ORCHESTRATOR_EXPLORE_SIM_RUNS" --jobs 2
exec "${top_srcdir:?}/t/explore/explore" --sim --reduce "$@"
