#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# The leader reaches the other daemons, but no database server. It keeps its role while
# the primary runs, and passes it on when a failover is needed.
use strict;
use warnings;
use lib "$ENV{top_srcdir}/t/lib";
use Group;
use Net;
use Test::More;

my $missing = Daemon::missing() || Topology->missing('mariadb') || Net->missing;
plan skip_all => $missing if $missing;
Net->enter;

my $net = Net->new;
my $t = Topology->new('a > b[read_only=1] c[read_only=1]', flavour => 'mariadb', net => $net);
my $group = Group->over($t, 'a', net => $net);
my $leader = $group->leader;

sub promoted { return grep { !$t->sql($_, 'SELECT @@read_only') } qw(b c) }

$net->cut($leader->{name}, from => $_) for qw(a b c);
Topology::wait_for('a health check to time out', sub { $leader->log =~ /Health check failed: i\/o timeout/ }, 40);
unlike($leader->log, qr/Transferring leadership/, 'the leader stays while the primary runs');
is(scalar promoted(), 0, 'no replica is promoted');

$t->kill('a');
Topology::wait_for('a promotion', sub { scalar promoted() }, 40);
is(scalar promoted(), 1, 'one replica is promoted after the crash');
isnt($group->leader, $leader, 'by another node');
done_testing();
