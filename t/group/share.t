#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# RaftProbesPerServer: each server is probed by one node of three, and all of them
# know everything, at any time; a node that dies leaves its share to the others.
#
#	share.t [SERVERS [SECONDS]]	for figures, and to check the age of probes
use strict;
use warnings;
use lib ($ENV{top_srcdir} || '.') . '/t/lib';
use Fleet;
use Group;
use Test::More;
use Time::HiRes qw(sleep time);

plan skip_all => Daemon::missing() if Daemon::missing();
plan skip_all => 'no fleet' if !-x Fleet::binary();

my ($servers, $seconds) = ($ARGV[0] || 40, $ARGV[1] || 5);
my $size = 10;
my $fleet = Fleet->new(clusters => $servers / $size, size => $size,
    writes => 1, uuids => 30, lag => 2);

sub cpu {
	my ($d) = @_;
	my @field = split ' ', Topology::read_file('/proc/' . $d->pid . '/stat')
	    =~ s/^.*\)//r;
	return ($field[11] + $field[12]) / 100;
}

# Seconds since the oldest good probe of any server, as a node knows.
sub oldest {
	my ($d) = @_;
	my $all = $d->get('/api/all-instances');
	my @age = sort { $b <=> $a } map { $_->{SecondsSinceLastSeen}{Int64} }
	    @$all;
	return @$all == $servers ? $age[0] : 999;
}

sub all_fresh {
	my ($g, $limit) = @_;
	return eval { Topology::wait_for('all nodes to see all servers', sub {
		return !grep { oldest($_) > 2 } $g->alive;
	}, $limit); 1 };
}

# Probes per server and second, and CPU per node, of a while.
sub measure {
	my ($each) = @_;
	my $g = Group->new(3, InstancePollSeconds => 1,
	    RaftProbesPerServer => $each, DiscoverySeeds => [ map {
		$fleet->address($_ * $size) . ':' . $fleet->port }
		0 .. $servers / $size - 1 ]);
	$g->leader;
	$g->whole(3);
	ok(all_fresh($g, 60), "$each: all three know all servers")
	    or diag(map { oldest($_) . "\n" } $g->nodes);
	$_->await_probes($fleet->address(0) . ':' . $fleet->port, 2) for $g->nodes;
	my %cpu = map { $_->{name} => cpu($_) } $g->nodes;
	my ($begun, $was) = (time, $fleet->stats->{probes});
	my $worst = 0;
	while (time < $begun + $seconds) {
		sleep 1;
		for ($servers <= 100 ? $g->nodes : ()) {
			my $age = oldest($_);
			$worst = $age if $worst < $age;
		}
	}
	my $took = time - $begun;
	my $rate = ($fleet->stats->{probes} - $was) / $took / $servers;
	my @cpu = map { sprintf '%.1f', 100 * (cpu($_) - $cpu{ $_->{name} })
	    / $took } $g->nodes;
	note(sprintf '%d of 3 nodes probe: %.2f probes per server and second, '
	    . 'CPU %s %%, oldest answer %d s', $each || 3, $rate, "@cpu",
	    $worst);
	return ($g, $rate, $worst);
}

my ($all, $three, $worst) = measure(0);
undef $all;
my ($g, $one);
($g, $one, $worst) = measure(1);
ok($one < 0.5 * $three, sprintf 'a server is asked less: %.2f instead of %.2f '
    . 'times a second', $one, $three);
ok($worst <= 3, 'what each node knows is as fresh') if @ARGV;

sub gtid_sets {
	return { map { $_->{Key}{Hostname} => $_->{ExecutedGtidSet} }
	    @{ $_[0]->get('/api/all-instances') } };
}

for my $d ($g->nodes) {
	my $before = gtid_sets($d);
	ok(eval { Topology::wait_for('all GTID sets to advance', sub {
		my $now = gtid_sets($d);
		return !grep { $now->{$_} eq $before->{$_} || $now->{$_} =~ tr/,// != 29 }
		    keys %$now;
	}); 1 }, "$d->{name} follows the whole GTID set of each server");
}

my ($gone) = grep { $_ != $g->leader } $g->nodes;
$gone->kill;
my $begun = time;
$g->leader->await_probes($fleet->address(0) . ':' . $fleet->port, 4);
ok(all_fresh($g), sprintf 'a node died: the others have all servers after '
    . '%.1f s', time - $begun);

# Whoever probes it, everybody sees for himself that it is gone.
my $dead = $fleet->address(3);
$fleet->send('fault', $dead, 'refuse');
my $seen = eval { Topology::wait_for('all nodes to miss a server', sub {
	return !grep { my $i = $_->get("/api/instance/$dead/" . $fleet->port);
	    $i->{IsLastCheckValid} } $g->alive;
}); 1 };
ok($seen, 'a server that fails is missed by all nodes');
done_testing;
