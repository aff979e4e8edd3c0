#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# overload.t [SERVERS [SECONDS]]: first the simulated servers, then the daemon, get
# too little CPU time. Recoveries are enabled, and none may start.
use strict;
use warnings;
use lib "$ENV{top_srcdir}/t/lib";
use Daemon;
use Fleet;
use Test::More;
use Time::HiRes qw(time sleep);

my $SIZE = 10;
my ($servers, $seconds) = ($ARGV[0] // 500, $ARGV[1] // 8);
my $clusters = $servers / $SIZE;
my $fleet = Fleet->new(clusters => $clusters, size => $SIZE, writes => 1);

# Lets a process run for only a part of each period.
sub starve {
	my ($pid, $stopped, $running) = @_;
	for (my $end = time + $seconds; time < $end;) {
		kill 'STOP', $pid;
		sleep $stopped;
		kill 'CONT', $pid;
		sleep $running;
	}
	return;
}

my $d = Daemon->new(RecoverMasterClusterFilters => ['*'], RecoverIntermediateMasterClusterFilters => ['*'],
    DiscoverySeeds => [ map { $fleet->address($_ * $SIZE) . ':' . $fleet->port } 0 .. $clusters - 1 ]);

sub is_overloaded { return $d->get('/api/health')->{Details}{Overloaded} }

sub is_normal {
	my $progress = $d->get('/api/discovery-progress');
	return $progress->{Reached} == $servers && !$progress->{Failing} && !is_overloaded();
}

sub await_normal { return Topology::wait_for('normal polling', sub { sleep 0.1; is_normal() }, 120) }

sub survives {
	my ($what, @starvation) = @_;
	my $logged = length $d->log;
	$fleet->send('reset');
	starve(@starvation);
	my $ended = time;
	my $stats = $fleet->stats;
	ok(is_overloaded(), "$what: health reports the overload");
	is(join(q{}, ($d->get('/metrics'))[2] =~ /^orchestrator_overloaded (.*)/m), 1, "$what: and so does a metric");
	await_normal();
	diag(sprintf '%s: %d probes/s, %d servers not probed, longest interval %.1f s; normal after %.1f s',
	    $what, @{$stats}{qw(probes_per_s unprobed)}, $stats->{gap_ms}{max} / 1000, time - $ended);
	is_deeply([ grep { defined } (substr($d->log, $logged) =~ /(.*(?:Unreachable|Dead|failed:).*)/g)[ 0 .. 4 ] ],
	    [], "$what: no server is suspected") or diag(substr $d->log, -2000);
	is_deeply(scalar $d->get('/api/audit-recovery'), [], "$what: no recovery");
	return is(scalar(grep { $_->{MasterKey}{Port} && !($_->{Slave_IO_Running} && $_->{Slave_SQL_Running}) }
	    @{ $d->get('/api/all-instances') }), 0, "$what: no replica is stopped");
}

await_normal();
# Every connection has then had its first scheduled poll.
$d->await_probes($fleet->address($servers - 1) . ':' . $fleet->port, 4);
survives('slow fleet', $fleet->pid, 0.9, $servers / 200_000);
survives('starved daemon', $d->pid, 2.5, 0.02);

$fleet->send('fault', 'primary', 0, 'hang');
ok(eval { Topology::wait_for('the failover', sub { $d->log =~ /Successfully recovered/ }) } // 0,
    'a primary that hangs afterwards is failed over');
done_testing();
