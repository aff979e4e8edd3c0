# SPDX-License-Identifier: Apache-2.0
# Hosts with a real systemd; "contrib/run-tests systemd" runs these.
EXTRA_DIST += %D%/boot %D%/prepare %D%/first_cluster.t %D%/production.t %D%/upgrade.t \
	t/lib/Machines.pm t/lib/ProductionSite.pm
