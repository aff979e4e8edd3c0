# SPDX-License-Identifier: Apache-2.0
#
# Routes: the rows of src/ops/ops.def, for tests that call every route.
package Routes;

use strict;
use warnings;

use Topology;

# One {name, flags, group, path} for each path. Parameters have the form ":name".
sub all {
	my $table = Topology::read_file(($ENV{top_srcdir} || q{.}) . '/src/ops/ops.def');
	my @rows = $table =~ /^OP\((.*?")\)$/msg;
	die "ops.def: not all rows were read\n" if @rows != (() = $table =~ /^OP\(/mg);
	my @routes;
	for my $row (@rows) {
		my ($name, $flags, $group, $paths) = $row =~ /^\w+,\s*"([^"]+)",\s*([^,]+),\s*"([^"]+)",((?:\s*"[^"]*")+),/
		    or die "cannot parse $row\n";
		$flags =~ s/OP_RECOVERS/OP_WRITE | OP_PROXIED | OP_PLAN/;
		push @routes, map { { name => $name, flags => $flags, group => $group, path => $_ } }
		    split q{ }, $paths =~ s/"\s*"|"//gr;
	}
	return @routes;
}

# The paths of the routes that are selected by a function of their row. They name a server on
# a loopback port where nothing listens.
sub paths {
	my ($closed, $is_selected) = @_;
	my $value_for = sub {
		my ($name) = @_;
		return $name =~ /port$/i ? $closed : $name =~ /host|^key$/i ? '127.0.0.1'
		    : $name =~ /^(?:addr|node|cluster\w+)$/ ? "127.0.0.1:$closed" : 1;
	};
	return map { $_->{path} =~ s/:(\w+)/$value_for->($1)/ger } grep { $is_selected->($_) } all();
}

1;
