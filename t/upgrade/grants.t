#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# With only the grants of 4.4.0, the status names each missing one, and failover works.
use strict;
use warnings;
use lib ($ENV{top_srcdir} || q{.}) . '/t/lib';
use Jobs;
use List::Util qw(uniq);
use Recommended;
use Test::More;

my %NEW_GRANTS = (
	mysql => [ 'PERSIST_RO_VARIABLES_ADMIN ON *.*', 'SELECT ON mysql.global_grants', 'SELECT ON mysql.role_edges',
	    'SELECT (User, Super_priv) ON mysql.user',
	    'SELECT (User, Host, password_last_changed, password_lifetime) ON mysql.user' ],
	# These were optional.
	mariadb => [ 'SELECT ON mysql.global_priv', 'SELECT ON mysql.roles_mapping' ],
);

sub fails_over {
	my ($flavour) = @_;
	my $t = Topology->new('a > b c', flavour => $flavour, Recommended::options($flavour));
	my @grants = @{ $NEW_GRANTS{$flavour} };
	my @revoked = uniq(map {s/ [(].*[)]//r} @grants);    # a table's privilege includes those of its columns
	$t->sql('a', join ';', 'SET GLOBAL read_only = 0', map {"REVOKE $_ FROM $Topology::USER"} @revoked);
	$t->wait_applied(qw(a b c));
	my $j = Jobs->with_hooks($t);
	my $d = $j->{d} = Daemon->new(DiscoverySeeds => [ $t->addr('a') ], RecoverMasterClusterFilters => ['*'],
	    DurabilityPolicy => 'wait', RecoverNonWriteableMaster => \1);
	my $status;
	for my $grant (@grants) {
		my $is_named = sub { return index($status = $d->client('status', '--full'), "GRANT $grant") >= 0 };
		ok(eval { Topology::wait_for($grant, $is_named, 30) } || 0, "the status names $grant") or diag($status);
	}
	Topology::wait_for('the verdict yes', sub {
		return $d->client('status') =~ /durable yes.*ready to fail over yes/;
	});
	$t->freeze('a');
	return ok(Topology::wait_for('a failover', sub { grep { !$t->sql($_, 'SELECT @@read_only') } qw(b c) }),
	    'a primary that hangs is failed over');
}

for my $flavour (Topology::flavours_for('grants of 4.4.0')) {
	subtest $flavour => sub {
		my $absent = Daemon->missing || Topology->missing($flavour);
		plan skip_all => $absent if $absent;
		plan skip_all => 'MySQL 5.7 lacks these privileges' if Topology::is_mysql_57($flavour);
		fails_over($flavour);
	};
}
done_testing;
