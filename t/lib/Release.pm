# SPDX-License-Identifier: Apache-2.0
#
# Release: the earlier releases, and their feature levels.
package Release;

use strict;
use warnings;

use Exporter qw(import);
use Upgrade qw(feature_level wait_until);

our @EXPORT_OK = qw(reaches_level schema_of_level supported_level);

# The highest feature level of a running daemon's binary.
sub supported_level {
	my ($d) = @_;
	return (feature_level($d) || {})->{Supported} || 1;
}

sub schema_of_level {
	my ($level) = @_;
	return $level + 7;
}

sub reaches_level {
	my ($level, @daemons) = @_;
	return wait_until("feature level $level is active", sub {
		return !grep { feature_level($_)->{Active} != $level } @daemons;
	});
}

1;
