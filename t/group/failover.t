#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# A primary dies, and the daemon that replaces it dies as well, some time into
# that: the next leader ends it.  There is one primary then, and all follow it.
#
#	failover.t [--shared] [SECONDS ...]
#
# SECONDS: when the leader is killed; -: not at all; 0.5stop60: it is stopped, and
# goes on 60 s later (3 without a number).  --shared: not by raft; the daemons share
# a database.
use strict;
use warnings;
use lib ($ENV{top_srcdir} || '.') . '/t/lib';
use Getopt::Long qw(:config pass_through);
use Group;
use Test::More;
use Time::HiRes qw(sleep time);

plan skip_all => Daemon::missing() if Daemon::missing();
plan skip_all => Topology->missing('mariadb') if Topology->missing('mariadb');

my $shared;
GetOptions('shared' => \$shared) or exit 2;
my $db = $shared && Topology->new('s', flavour => 'mariadb');
my @when = @ARGV ? @ARGV : ('-', 0.5, '0.5stop');

sub one {
	my ($after) = @_;
	my $stop = $after =~ s/stop(\d*)$// && ($1 || 3);
	my $t = Topology->new('a > b[read_only=1] c[read_only=1] '
	    . 'd[read_only=1]', flavour => 'mariadb');
	$db->sql('s', 'DROP DATABASE IF EXISTS orchestrator') if $db;
	my $g = Group->over($t, 'a', on => $db);
	my $leader = $g->leader;
	my $begun = time;
	my $stopped;
	$t->kill('a');
	if ($after ne '-') {
		sleep $after;
		$stopped = time;
		$stop ? $leader->signal('STOP') : $leader->kill;
	}
	my %at;
	my $good = eval { Topology::wait_for('one primary', sub {
		my @writable = grep {
		    scalar $t->sql($_, 'SELECT @@read_only') eq '0' } qw(b c d);
		die "two primaries: @writable\n" if @writable > 1;
		return 0 if !@writable;
		$at{promoted} ||= time - $begun;
		my $port = $t->port($writable[0]);
		return 2 == grep { my %s = %{ $t->status($_) };
		    ($s{Master_Port} || 0) == $port
		    && $s{Slave_IO_Running} eq 'Yes'
		    && $s{Slave_SQL_Running} eq 'Yes' }
		    grep { $_ ne $writable[0] } qw(b c d);
	}, 60) };
	my $what = $after eq '-' ? 'the leader lives' :
	    "the leader is " . ($stop ? 'stopped' : 'killed') . " after $after s";
	ok($good, sprintf '%s: one primary after %.1f s, all follow it after '
	    . '%.1f s', $what, $at{promoted} || 0, time - $begun)
	    or diag($@, map { Topology::tail($_->dir . '/log', 25) }
		$g->nodes);
	if ($stop) {
		my @was = map { scalar $t->sql($_, 'SELECT @@read_only') }
		    qw(b c d);
		my $left = $stopped + $stop - time;
		sleep $left if $left > 0;
		$leader->signal('CONT');
		my $resumed = time;
		$leader->await_probes($t->addr('b'), 4);
		is_deeply([ map { scalar $t->sql($_, 'SELECT @@read_only') }
		    qw(b c d) ], \@was, sprintf '%s: going on after %.0f s, it '
		    . 'changes nothing', $what, $resumed - $stopped);
	} elsif ($after ne '-') {
		$leader->start;
	}
	my ($done, $list);
	eval { Topology::wait_for('its record to be closed', sub {
		$list = $g->leader->get('/api/audit-recovery');
		($done) = grep { $_->{IsSuccessful} } @{ $list || [] };
		return $done;
	}, 40) };
	ok($done, "$what: its record is closed") or diag(explain($list));
	ok($g->same, "$what: all nodes have that record");
	return if !$done || $shared; # nobody else was asked
	my $steps = $g->leader->get("/api/audit-recovery-steps/$done->{UID}");
	ok((grep { $_->{Message} =~ /confirmed by raft nodes: .*unreachable/ }
	    @{ $steps || [] }), "$what: with what the others saw")
	    or diag(explain($steps));
}

one($_) for @when;
done_testing;
