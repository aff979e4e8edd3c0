# SPDX-License-Identifier: Apache-2.0
# The test driver, and its own tests.
EXTRA_DIST += %D%/supervise
dist_check_SCRIPTS += t/supervise.t
TESTS += t/supervise.t
