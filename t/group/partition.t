#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# The network between the members of a group breaks: who is with the fewer leads
# nobody and changes nothing; afterwards there is one leader, and one state.
use strict;
use warnings;
use lib ($ENV{top_srcdir} || '.') . '/t/lib';
use Net;
use Group;
use Test::More;
use Time::HiRes qw(sleep time);

plan skip_all => Daemon::missing() if Daemon::missing();
plan skip_all => Net->missing if Net->missing;
Net->enter;

my $g = Group->new(3, net => Net->new, InstancePollSeconds => 60);
$g->leader;
$g->whole(3);
$g->leader->get('/api/tag/a/3306/before/1');

my $old = $g->leader;
my @rest = grep { $_ != $old } $g->nodes;
my $begun = time;
$g->cut($old, @rest);
my ($ended, $led);
while (time < $begun + $Topology::DEADLINE && !($ended && $led)) {
	my @other = grep { my ($s) = $_->get('/api/leader-check'); $s == 200 }
	    @rest;
	my ($mine) = $old->get('/api/leader-check');
	fail('two lead at a time') if $mine == 200 && @other;
	$ended ||= time - $begun if $mine != 200;
	$led ||= time - $begun if @other;
	sleep 0.005;
}
ok($ended && $led && $ended <= $led, sprintf 'the leader that is cut off '
    . 'ends after %.2f s, the next one leads after %.2f s', $ended || 99,
    $led || 99);
my ($status) = $old->get('/api/tag/a/3306/alone/1');
isnt($status, 200, 'nothing can be changed there');
is_deeply(scalar $old->get('/api/tags/a/3306'), ['before=1'],
    'what it knows can be read');
is(scalar $rest[0]->get('/api/tag/a/3306/among/2')->{Code}, 'OK',
    'the others go on');
($status) = $old->get('/api/raft-health');
is($status, 500, 'it says that it is not healthy');

$g->mend;
Topology::wait_for('it to be back', sub {
	my ($s) = $old->get('/api/raft-health');
	return $s == 200;
});
ok($g->same, 'healed, all have the same');
is_deeply([ sort @{ $old->get('/api/tags/a/3306') } ],
    [ 'among=2', 'before=1' ], 'and what was refused did not happen');

# One follower does not reach the leader, but the third node does.
my $leader = $g->leader;
my ($one) = grep { $_ != $leader } $g->nodes;
my $term = $leader->get('/api/raft-status')->{Term};
$g->cut($one, $leader);
ok(Topology::holds_for(3, sub { $g->leader == $leader }),
    'a follower that misses the leader alone does not disturb it');
is($leader->get('/api/raft-status')->{Term}, $term, 'nor raise the term');
$g->mend;
ok($g->same, 'healed again');
done_testing;
