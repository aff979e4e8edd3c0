#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# Real daemons form one raft group, report rejected nodes and foreign groups, and
# accept any name of a member. "formation.t ROUNDS SEED" changes the random part.
use strict;
use warnings;
use lib ($ENV{top_srcdir} || '.') . '/t/lib';
use Group;
use Test::More;
use Time::HiRes qw(sleep);

plan skip_all => Daemon::missing() if Daemon::missing();
my ($rounds, $seed) = ($ARGV[0] // 30, $ARGV[1] // 1);

sub status { my ($d) = @_; return scalar $d->get('/api/raft-status') }

sub logs {
	my ($d, $pattern, $what) = @_;
	return ok(eval { Topology::wait_for($what, sub { $d->log =~ $pattern }, 20) },
	    $what) || diag($d->log);
}

# Writes a tag through every node that calls itself the leader.
sub write_tags {
	my ($g, $acknowledged) = @_;
	for my $d (grep { status($_)->{State} eq 'Leader' } $g->alive) {
		my $name = 't' . ++$g->{tags};
		my ($code) = $d->get("/api/tag/127.0.0.1/1/$name/1");
		push @$acknowledged, "$name=1" if $code == 200;
	}
	return;
}

sub is_one_group {
	my ($g, $acknowledged, $what) = @_;
	my $same = eval { $g->whole(3); $g->same };
	my %groups = map { status($_)->{Group} => 1 } $g->nodes;
	my %has = map { $_ => 1 } @{ scalar $g->leader->get('/api/tags/127.0.0.1/1') // [] };
	return ok($same && keys %groups == 1 && !grep({ !$has{$_} } @$acknowledged), $what)
	    || diag(map { $_->log } $g->nodes);
}

subtest 'the first leader is killed at once' => sub {
	my $g = Group->new(3);
	my $first = Topology::wait_for('a leader', sub {
		(grep { status($_)->{State} eq 'Leader' } $g->nodes)[0] });
	my @acknowledged;
	$first->kill;
	$g->leader(40);
	write_tags($g, \@acknowledged);
	$first->start;
	is(scalar @acknowledged, 1, 'the other nodes accept a write');
	is_one_group($g, \@acknowledged, 'the first leader returns to their group');
};

subtest 'a kill at a random moment' => sub {
	srand $seed;
	my @plan = map { [ rand 0.8, int rand 3, rand 0.5 ] } 1 .. $rounds;
	srand;
	for my $round (1 .. $rounds) {
		my ($before, $victim, $down) = @{ $plan[ $round - 1 ] };
		my $g = Group->new(3);
		my $d = (sort { $a->{raft} cmp $b->{raft} } $g->nodes)[$victim];
		my @acknowledged;
		sleep $before;
		write_tags($g, \@acknowledged);
		$d->kill;
		sleep $down;
		$d->start;
		is_one_group($g, \@acknowledged, "formation $round ends in one group");
	}
};

subtest 'two groups that list each other' => sub {
	my ($small, $large) = (Group->new(1), Group->new(2));
	my ($lone, $leader) = ($small->leader, $large->leader);
	my @all = map { $_->{raft} } $lone, $large->nodes;
	for my $d ($lone, $large->nodes) {
		$d->stop;
		$d->configure(RaftNodes => \@all);
		$d->start;
	}
	$leader = $large->leader;
	logs($_, qr/belongs to another raft group/, 'the other group is logged')
	    for $lone, $leader;
	my ($code, $health) = $leader->get('/api/health');
	is($code, 200, 'the majority is healthy');
	like($health->{Details}{RaftProblem}, qr/^\Q$lone->{raft}\E belongs/,
	    'and names the other node');
	is(($lone->get("/api/$_"))[0], 500, "$_ fails on the minority")
	    for qw(health raft-health);
	is(($lone->get('/api/leader-check'))[0], 404, 'which does not lead');
	is(($lone->get('/api/disable-global-recoveries'))[0], 503, 'or accept a write');
	$lone->stop;
	unlink glob "$lone->{config}{RaftDataDir}/*";
	$lone->start;
	$large->whole(3);
	is(status($lone)->{Group}, status($leader)->{Group}, 'the logged remedy joins it');
};

subtest 'rejected nodes' => sub {
	my $g = Group->new(1);
	my $leader = $g->leader;
	my $secret = $g->grow(RaftSecret => 'other');
	my $unlisted = $g->grow;
	logs($leader, qr/Rejected raft connection from 127\.0\.0\.1: RaftSecret does not match/,
	    'a wrong secret is logged with the address');
	logs($secret, qr/to \Q$leader->{raft}\E was rejected: RaftSecret does not match/,
	    'and by the rejected node');
	logs($leader, qr/Rejected raft node \Q$unlisted->{raft}\E: .*not in RaftNodes/,
	    'an unlisted node is logged');
	logs($unlisted, qr/leader has rejected this node.*raft-add-peer/, 'on both sides');
	is(scalar(() = $leader->log =~ /does not match/g), 1, 'retries are not logged');
};

subtest 'other names of a member' => sub {
	my $g = Group->new(3);
	$g->whole(3);
	my $leader = $g->leader;
	my ($gone) = grep { $_ != $leader } $g->nodes;
	my $place = $g->place;
	my ($old, $new) = map { s/127\.0\.0\.1/localhost/r } $gone->{raft}, $place->{raft};
	is($leader->client('-c', 'raft-add-peer', '-H', $old), "$old\n", 'adding a member again');
	is(scalar @{ status($leader)->{Peers} }, 3, 'changes nothing');
	$gone->stop;
	is($leader->client('-c', 'raft-remove-peer', '-H', $old), "$old\n", 'remove by name');
	is(scalar @{ status($leader)->{Peers} }, 2, 'leaves two members');
	is($leader->client('-c', 'raft-add-peer', '-H', $new), "$new\n",
	    'a node that is not running is admitted');
	$g->add($place);
	$g->whole(3);
	ok((grep { $_ eq $place->{raft} } @{ status($leader)->{Peers} }), 'and joins later');
};

done_testing;
