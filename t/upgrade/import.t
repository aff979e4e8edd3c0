#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# Importing the SQLite file of orchestrator 3, alone and under raft.
use strict;
use warnings;
use lib ($ENV{top_srcdir} || q{.}) . '/t/lib';
use Daemon;
use Group;
use Legacy;
use Test::More;
use Time::HiRes qw(sleep);
use Topology;

my $absent = Daemon->missing
    || (Topology::find_program('sqlite3') ? undef : 'sqlite3 is not installed');
plan skip_all => $absent if $absent;

my $folder = Topology->folder;
my $count = 0;

sub old_file {
	my $file = $folder->dir . '/old' . ++$count . '.db';
	Legacy::create_file($file);
	return $file;
}

# What an operator does with orchestrator 3 after a rollback.
sub change_after_rollback {
	my ($file) = @_;
	return Legacy::sqlite($file, Legacy::failover(8, 1, 2, 30) . <<"SQL");
DELETE FROM database_instance_tags WHERE tag_name = 'rack';
UPDATE node_health SET last_seen_active = ${\ Legacy::at(-20)};
INSERT INTO audit VALUES (10, ${\ Legacy::at(-30)}, 'tag', '', 0, '', 'second');
SQL
}

sub recorded_primary {
	my ($daemon) = @_;
	return (scalar $daemon->get('/api/cluster-state/127.0.0.1:2'))->{Primary}{Port};
}

subtest 'switch, rollback and second switch' => sub {
	my $file = old_file();
	my $before = Topology::read_file($file);
	my $d = Daemon->new(SQLite3DataFile => $file);
	Legacy::check($d);
	like($d->log, qr/Imported the state of .* servers 3, tags 2, .* globally disabled/,
	    'a summary is logged');
	like($d->log, qr/Skipped a row of table database_instance_tags/, 'and an invalid row');
	is(recorded_primary($d), 1, 'the cluster record follows from the history');

	$d->get("/api/$_") for qw(untag/127.0.0.1/2/role tag/127.0.0.1/2/new/1
	    enable-global-recoveries);
	$d->stop;
	ok(Topology::read_file($file) eq $before, 'the old file is unchanged');
	$d->start;
	is(Legacy::tags($d), 'new=1 rack=7', 'a restart imports nothing again');
	is(Legacy::recovery_switch($d), 'enabled', 'nor the recovery switch');

	$d->stop;
	change_after_rollback($file);
	$d->start;
	is(Legacy::tags($d), 'new=1', 'the changes of both programs hold');
	is(Legacy::recovery_switch($d), 'disabled', 'recoveries were off in the one that ran last');
	is(recorded_primary($d), 2, 'its failover is in the cluster record');
	is_deeply([ grep {/^(?:old|second)$/} map { $_->{Message} }
		@{ scalar $d->get('/api/audit') } ],
	    [qw(second old)], 'each audit row is imported once');

	$d->stop;
	unlink $file or BAIL_OUT("$file: $!");
	$d->start;
	is(Legacy::tags($d), 'new=1', 'the old file may be removed afterwards');
};

subtest 'a manual alias that stayed on the failed primary' => sub {
	my $file = old_file();
	Legacy::sqlite($file, q{UPDATE cluster_alias_override SET cluster_name = '127.0.0.1:3';});
	my $d = Daemon->new(SQLite3DataFile => $file);
	is($d->get('/api/cluster-info/127.0.0.1:1')->{ClusterAlias}, 'shop',
	    'belongs to the promoted server');
	$d->stop;
	is(Legacy::sqlite("$file.v4", 'SELECT cluster FROM alias_override;'),
	    "127.0.0.1:1\n", 'and no longer to the former primary');
};

subtest 'an interrupted import continues' => sub {
	my $file = old_file();
	my $rows = 120_000;
	Legacy::sqlite($file, <<"SQL");
WITH RECURSIVE n(i) AS (SELECT 10 UNION ALL SELECT i + 1 FROM n WHERE i < $rows + 8)
INSERT INTO audit SELECT i, ${\ Legacy::at(-600)}, 'filler', '', 0, '', i FROM n;
SQL
	my $d = Daemon->new;
	$d->stop;
	$d->configure(SQLite3DataFile => $file);
	$d->{on_pid} = sub {
		my ($pid) = @_;
		sleep 0.001 until $d->log =~ /Imported the state/ || !$d->pid;
		kill 'KILL', $pid;
	};
	my $survived = eval { $d->start; 1 };
	ok(!$survived, 'the daemon was killed before it had started');
	$d->{on_pid} = sub { };
	$d->start;
	is(Legacy::tags($d), 'rack=7 role=backup', 'the state is there');
	$d->stop;
	is(Legacy::sqlite("$file.v4", q{SELECT count(*), count(DISTINCT message) FROM audit }
		. q{WHERE type IN ('filler', 'begin-downtime');}),
	    "$rows|$rows\n", 'and every audit row, once');
};

subtest 'orchestrator 3 is still running' => sub {
	my $file = old_file();
	my $d = Daemon->new;
	$d->stop;
	$d->configure(SQLite3DataFile => $file);
	my $beat = sub { Legacy::sqlite($file, 'UPDATE node_health SET last_seen_active = '
		. Legacy::at(0) . q{;}) };
	$beat->();
	$d->{on_pid} = sub { $beat->() while $d->pid && sleep 0.1 };
	my $started = eval { $d->start; 1 };
	ok(!$started, 'the daemon refuses to start');
	like($d->log, qr/orchestrator 3 is still running on orc1.* use -noop/, 'and says why');
	$d->{on_pid} = sub { $beat->() };
	$d->start('-noop');
	Legacy::check($d);
};

subtest 'raft' => sub {
	my $g = Group->new(3);
	$g->leader;
	$_->stop for $g->nodes;
	for my $node ($g->nodes) {
		$node->configure(SQLite3DataFile => old_file(),
		    RaftDataDir => $node->dir . '/switched');
	}
	$_->start for $g->nodes;
	Legacy::check($g->leader);
	$g->whole(3);
	$g->leader->get('/api/tag/127.0.0.1/2/new/1');

	$_->stop for $g->nodes;
	change_after_rollback($_->{config}{SQLite3DataFile}) for $g->nodes;
	$_->start for $g->nodes;
	for my $node ($g->nodes) {
		ok(Topology::wait_for('the second import',
			sub { Legacy::tags($node) eq 'new=1 role=backup' }),
		    'the second import reaches a node');
	}
	is(recorded_primary($g->leader), 2, 'with the failover of orchestrator 3');
};

done_testing;
