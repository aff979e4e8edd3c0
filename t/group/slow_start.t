#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# A node that is elected before it has loaded the stored servers still polls them,
# and keeps their last known state.
use strict;
use warnings;
use lib ($ENV{top_srcdir} || '.') . '/t/lib';
use Group;
use Test::More;

my $missing = Daemon::missing() || Topology->missing('mariadb');
plan skip_all => $missing if $missing;

my $t = Topology->new('a > b c; backend', flavour => 'mariadb');
my $d = Group->sharing(1, $t->host('backend'), $t->port('backend'),
    DiscoverySeeds => [ $t->addr('a') ])->leader;

sub instance {
	my ($name) = @_;
	return scalar $d->get('/api/instance/' . $t->addr($name) =~ tr{:}{/}r);
}

Topology::wait_for('the servers to be stored', sub {
	$t->sql('backend', 'SELECT COUNT(*) FROM orchestrator.server') == 3
	    && instance('c')->{IsLastCheckValid};
});
$d->stop;
$t->kill('c');

# The lock delays the load of the inventory, but not the election.
my $lock = $t->session('backend', 'LOCK TABLES orchestrator.instance WRITE');
syswrite $lock, "DO SLEEP(4); UNLOCK TABLES;\n";
$d->start;

is(instance('c')->{MasterKey}{Port}, $t->port('a'), 'an unreachable replica keeps its source');
$t->sql('b', 'SET GLOBAL read_only = 1');
ok(eval { Topology::wait_for('a poll', sub { instance('b')->{ReadOnly} }, 20) } || 0,
    'a running replica is polled') or diag($d->log);

# Another node, or a clock that was set back, leaves health that is newer than the start.
# Its analysis requests probes of servers that have not been polled yet.
$d->stop;
$t->sql('backend', q{UPDATE orchestrator.instance SET last_checked = INSERT(last_checked, 1, 4, '2099'), }
    . 'last_seen = INSERT(last_seen, 1, 4, IF(port = ' . $t->port('a') . q{, '2098', '2099'))});
$t->sql('b', 'SET GLOBAL read_only = 0');
$d->start;
ok(eval { Topology::wait_for('a poll', sub { !instance('b')->{ReadOnly} }) } || 0,
    'the daemon survives the analysis of stored health') or diag($d->log);

done_testing;
