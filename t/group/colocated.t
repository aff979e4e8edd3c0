#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# Nodes and a proxy on the host of a database server: how they are located and named.
use strict;
use warnings;
use lib "$ENV{top_srcdir}/t/lib";
use Fleet;
use Group;
use Test::More;

plan skip_all => Daemon->missing if Daemon->missing;

my $fleet = Fleet->new(clusters => 1, size => 4, depth => 1, base => '127.0.0.1');
my $primary = $fleet->address(0) . q{:} . $fleet->port;
my $group = Group->new(2, DiscoverySeeds => [$primary], RecoverMasterClusterFilters => [q{*}]);
my ($leader) = $group->both;
Topology::wait_for('the cluster', sub { grep { @{ $_->{Members} } == 4 } @{ $leader->get('/api/cluster-states') } });

my $plan = sub { $leader->client('evacuate', @_, '--dry-run') };
$leader->client('tag', $fleet->address(1) . q{:} . $fleet->port, 'rack=1');
my $unchecked = qr/Not checked: whether these orchestrator nodes/;
ok(Topology::wait_for('the plan', sub { $plan->(qw(tag rack=1)) =~ $unchecked }), 'a tag does not locate a node');
my $by_host = $plan->(host => $fleet->address(1));
is($?, 0, 'the evacuation of a host has a plan');
unlike($by_host, $unchecked, 'a node on the host of another server is outside');

SKIP: {
	skip 'no IPv6', 1 if !-e '/proc/net/if_inet6';
	my $d = Daemon->new(DiscoverySeeds => [$primary]);
	$d->stop;
	$d->configure(ListenAddress => "[::ffff:127.0.0.1]:$d->{port}");
	$d->start;
	my $status = Topology::wait_for('the proxy', sub {
		$d->get('/api/check-writer/any/' . ($primary =~ tr{:}{/}r) . '?proxy=haproxy&frontend=6446');
		return (($d->get('/api/cluster-status'))[2] =~ /([^\s"]+:6446)/)[0];
	});
	is($status, '127.0.0.1:6446', 'an IPv4 proxy of a dual-stack listener has its plain address');
}
done_testing();
