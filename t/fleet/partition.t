#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# A partition takes the primary and a third of the replicas of each cluster. The
# reconnect check of a replica that is gone too must end when the recovery cancels
# it, and not when its probe times out, which here would take five minutes.
use strict;
use warnings;
use lib "$ENV{top_srcdir}/t/lib";
use Daemon;
use Fleet;
use Test::More;
use Time::HiRes qw(sleep);

my ($CLUSTERS, $SIZE) = (3, 10);
my $fleet = Fleet->new(clusters => $CLUSTERS, size => $SIZE, datacenters => 3, writes => 1);
my $d = Daemon->new(RecoverMasterClusterFilters => ['*'], MySQLDiscoveryReadTimeoutSeconds => 300,
    DiscoverySeeds => [ map { $fleet->address($_ * $SIZE) . q{:} . $fleet->port } 0 .. $CLUSTERS - 1 ]);

sub await {
	my ($what, $condition) = @_;
	return Topology::wait_for($what, sub { sleep 0.1; $condition->() }, 120);
}

await('all clusters to be recorded', sub {
	return $d->get('/api/discovery-progress')->{Reached} == $CLUSTERS * $SIZE
	    && @{ $d->get('/api/cluster-states') } == $CLUSTERS;
});
$fleet->send(qw(fault datacenter dc1 cut));
my $promoted = eval { await('all promotions', sub { $CLUSTERS == (() = $d->log =~ /Promoted \S+ to primary/g) }); 1 };
ok($promoted, 'each cluster fails over') or diag($d->log);
my $unlocked = eval { await('all locks to end', sub { !@{ $d->get('/api/maintenance') // [] } }); 1 };
ok($unlocked, 'and no reconnect check still holds the lock of its replica') or diag($d->log);
$d->kill;
done_testing();
