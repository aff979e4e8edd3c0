# SPDX-License-Identifier: Apache-2.0
# KV stores, over real sockets.
KV_TESTS = %D%/consul.t %D%/consul_real.t %D%/zookeeper.t
dist_check_SCRIPTS += $(KV_TESTS)
TESTS += $(KV_TESTS)
