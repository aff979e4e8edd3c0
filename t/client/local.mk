# SPDX-License-Identifier: Apache-2.0
CLIENT_TESTS = %D%/arguments.t %D%/client.t %D%/short.t %D%/daemon.t %D%/settings.t
dist_check_SCRIPTS += $(CLIENT_TESTS)
TESTS += $(CLIENT_TESTS)
