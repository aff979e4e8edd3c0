#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# The leader dies while it holds servers for an operation that has not changed
# anything yet: nothing is to be undone, and the next leader has them at once.
use strict;
use warnings;
use lib ($ENV{top_srcdir} || '.') . '/t/lib';
use Group;
use POSIX ();
use Test::More;
use Time::HiRes qw(sleep time);

plan skip_all => Daemon::missing() if Daemon::missing();
plan skip_all => Topology->missing('mariadb') if Topology->missing('mariadb');

my $t = Topology->new('a > b[read_only=1] c[read_only=1]',
    flavour => 'mariadb');
my $g = Group->over($t, 'a');
my $move = join '/', '/api/relocate-replicas',
    map { $t->host($_), $t->port($_) } qw(a b);

sub holders {
	my ($d) = @_;
	my $list = $d->get('/api/maintenance');
	return ref $list eq 'ARRAY' ? scalar @$list : -1;
}

# It waits for c, which does not answer.
my $leader = $g->leader;
$t->freeze('c');
my $pid = fork // die "fork: $!\n";
if (!$pid) {
	$leader->get($move);
	POSIX::_exit(0);
}
Topology::wait_for('servers to be locked', sub { holders($leader) > 0 });
$leader->kill;
waitpid $pid, 0;
my $next = $g->leader;
my $begun = time;
my $free = eval { Topology::wait_for('no locks', sub {
	holders($next) == 0 }) };
ok($free, sprintf 'the locks of a dead leader end %.2f s after the next one '
    . 'leads', time - $begun);
$t->thaw('c');
Topology::wait_for('c to answer', sub {
	my ($status, $c) = $next->get('/api/discover/' . $t->host('c') . '/'
	    . $t->port('c'));
	return $status == 200;
});
is(scalar $next->get($move)->{Code}, 'OK', 'and the operation can be done');
done_testing;
