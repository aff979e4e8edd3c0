#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# RaftFenceWhenAlone: a primary and one daemon are cut off from everybody else.
# The others replace the primary; the daemon that is with it makes it read-only.
# One that is cut off from the daemons alone leaves it as it is.
#
#	alone.t [--off]		without the setting: for how long two are writable
use strict;
use warnings;
use lib ($ENV{top_srcdir} || '.') . '/t/lib';
use Net;
use Group;
use Test::More;
use Time::HiRes qw(sleep time);

plan skip_all => Daemon::missing() if Daemon::missing();
plan skip_all => Topology->missing('mariadb') if Topology->missing('mariadb');
plan skip_all => Net->missing if Net->missing;
Net->enter(@ARGV);

my $off = @ARGV && $ARGV[0] eq '--off';
my $FENCE_SECONDS = 4;    # within which a node without a quorum would fence
my $net = Net->new;
my $t = Topology->new('a > b[read_only=1] c[read_only=1]',
    flavour => 'mariadb', net => $net);
my $g = Group->over($t, 'a', net => $net,
    RaftFenceWhenAlone => $off ? JSON::PP::false : JSON::PP::true);

sub writable {
	return grep { scalar $t->sql($_, 'SELECT @@read_only') eq '0' } @_;
}

sub await_alone {
	my ($d) = @_;
	return Topology::wait_for('the loss of the quorum', sub { ($d->get('/api/raft-health'))[0] == 500 });
}

# The daemons lose each other; the servers are there for all.
my ($one, @rest) = $g->nodes;
$g->cut($one, @rest);
ok(await_alone($one), 'a daemon that lost the others');
ok(Topology::holds_for($FENCE_SECONDS, sub { writable('a') }),
    'leaves a primary alone whose replicas it reaches');
$g->mend;
$g->whole(3);

# A paused cluster is not fenced, although this daemon has lost its replicas.
my $cluster = $t->addr('a');
my ($status) = $g->leader->get("/api/pause-cluster/$cluster/ann/test/1h");
ok($status == 200 && $g->same, 'the cluster is paused');
$net->cut($one->{name}, from => $_) for 'b', 'c', map { $_->{name} } @rest;
await_alone($one);
ok(Topology::holds_for($FENCE_SECONDS, sub { writable('a') }), 'a paused primary stays writable');
$net->mend($one->{name});
$g->whole(3);
($status) = $g->leader->get("/api/resume-cluster/$cluster");
ok($status == 200 && $g->same, 'the cluster is resumed');

# One daemon and the primary on this side, all others on that side.
my @there = ('b', 'c', map { $_->{name} } @rest);
my $begun = time;
for my $here ('a', $one->{name}) {
	$net->cut($here, from => $_) for @there;
}
my (%at, $both);
while (time < $begun + ($off ? 20 : $Topology::DEADLINE) && !($at{fenced} && $at{promoted})) {
	my $old = writable('a');
	my @new = writable('b', 'c');
	$at{fenced} ||= time - $begun if !$old;
	$at{promoted} ||= time - $begun if @new;
	$both = time - $begun if $old && @new;
	sleep 0.02;
}
note(sprintf 'read-only after %.1f s, another one is writable after %.1f s',
    $at{fenced} || 99, $at{promoted} || 99);
note(sprintf 'both were for %.1f s', $both ? $both - $at{promoted} : 0);
if ($off) {
	ok(!$at{fenced}, 'it stays writable');
	done_testing;
	exit;
}
ok($at{fenced}, 'the primary on this side is made read-only');
ok($at{promoted}, 'another one takes its place');
like(Topology::read_file($one->dir . '/log'),
    qr/other nodes may promote\. Setting the primary \S+ read-only/,
    'it says so, and why');
$net->mend($_) for 'a', $one->{name};
ok($g->same, 'together again, all have the same');
is_deeply([ writable('a') ], [], 'and it stays read-only');
done_testing;
