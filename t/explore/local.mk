# SPDX-License-Identifier: Apache-2.0
EXTRA_DIST += %D%/Explore/Actions.pm %D%/Explore/Clients.pm \
	%D%/Explore/Cluster.pm %D%/Explore/Connection.pm %D%/Explore/Real.pm
EXTRA_DIST += %D%/history.t
