#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# State that the previous release wrote opens whole, and its former primary stays
# fenced, both before and after the feature level is raised.
use strict;
use warnings;
use lib ($ENV{top_srcdir} || q{.}) . '/t/lib';
use Release qw(reaches_level);
use Test::More;
use Upgrade qw(add_raft_node config fail_over feature_level fixture
    is_fenced_after_restart raft_group servers shared_group
    wait_discovered wait_until known_fields);

Upgrade::enter();

# The unpacked fixture, and the servers as it left them, except that a is down.
sub set_up {
	my ($name) = @_;
	my $t = servers('b > c d', qw(c d));
	$t->kill('a');
	Net::run('tar', '--no-same-owner', '-xzf', fixture("5657a06/$name.tar.gz"),
	    '-C', $t->dir);
	return ($t, $t->dir);
}

sub is_whole {
	my ($d, $dir) = @_;
	my $old = JSON::PP::decode_json(Topology::read_file("$dir/responses.json"));
	for my $path (sort keys %{$old}) {
		is_deeply(known_fields(scalar $d->get("/api/$path"), $old->{$path}),
		    $old->{$path}, "$path is unchanged");
	}
	is(scalar @{ $d->get('/api/all-instances') }, 4, 'all servers are known');
	is($d->get('/api/master/shop')->{Key}{Port}, 3302, 'the alias leads to b');
	is($d->get('/api/instance/127.0.0.1/3301')->{DowntimeReason},
	    'lost-in-recovery', 'a has its downtime');
	return;
}

sub is_blocked_by {
	my ($d, $reason) = @_;
	wait_until('health names the node that blocks the upgrade',
	    sub { return index(feature_level($d)->{BlockedBy}, $reason) == 0 });
	is(feature_level($d)->{Active}, 1, 'the feature level is still 1');
	like($d->get('/api/pause-cluster/shop/ann/test')->{Message},
	    qr/\Quntil the upgrade is complete: $reason\E/xms,
	    'pause-cluster is refused');
	return;
}

# Only the record says that a is a former primary once its downtime is replaced.
sub is_fenced_by_record {
	my ($t, $d) = @_;
	is($d->get('/api/begin-downtime/127.0.0.1/3301/ann/repair/1h')->{Code},
	    'OK', 'an operator replaces the downtime of a');
	$d->stop;
	$d->start;
	is_fenced_after_restart($t, 'a');
	return;
}

subtest 'SQLite' => sub {
	my ($t, $dir) = set_up('sqlite');
	my $d = Daemon->new(config(), SQLite3DataFile => "$dir/store.sqlite3",
	    flags => ['-noop']);
	is(feature_level($d)->{Active}, 1, '-noop does not raise the level');
	$d->stop;
	like($d->command(qw(-c clusters)), qr/:3302/xms, 'a command reads the store');
	$d->start;
	is(feature_level($d)->{Active}, 1, 'a command does not raise the level');
	$d->stop;
	$d->{flags} = [];
	$d->start;
	is(feature_level($d)->{Active}, 3, 'a daemon raises the level at startup');
	is_whole($d, $dir);
	is_fenced_after_restart($t, 'a');
	is_fenced_by_record($t, $d);
	is(scalar $t->sql('b', 'SELECT @@read_only'), 0, 'b is still writable');
};

subtest 'shared MySQL backend' => sub {
	my ($t, $dir) = set_up('mysql');
	my $db = Topology->new('s', flavour => 'mariadb');
	my $schema = 'SELECT MAX(version) FROM orchestrator.schema_version';
	$db->client_output('s', "source $dir/dump.sql");

	# The daemon that wrote the fixture appears to be running.
	$db->sql('s', 'UPDATE orchestrator.lease_node SET uri = "", '
		. 'seen_us = (UNIX_TIMESTAMP() + 3600) * 1000000');
	my $g = shared_group(2, $db);
	is_whole($g->leader, $dir);
	is_fenced_after_restart($t, 'a');
	is_blocked_by($g->leader, 'orc runs the previous release');
	is(scalar $db->sql('s', $schema), 8, 'the schema version is unchanged');
	is(scalar $db->sql('s', 'SELECT COUNT(*) FROM orchestrator.cluster_record'),
	    0, 'provisional records are not stored');

	$db->sql('s', 'DELETE FROM orchestrator.lease_node WHERE feature_level = 0');
	reaches_level(3, $g->nodes);
	wait_until('the schema version is raised',
	    sub { return scalar $db->sql('s', $schema) == 10 });
	is_fenced_by_record($t, $g->leader);
};

subtest 'raft group with one node down' => sub {
	my ($t, $dir) = set_up('raft');
	my $g = raft_group();
	add_raft_node($g, $_, $dir) for 1, 2;
	is_whole($g->leader(60), $dir);
	is_fenced_after_restart($t, 'a');
	wait_discovered($t, [qw(b c d)], $g->nodes);
	fail_over($t, $g->leader, 'b', 'c');
	is_fenced_after_restart($t, 'b');
	is_blocked_by($g->leader, '127.0.0.1:10003 is not connected');
	ok($g->same, 'both nodes have the same state');

	add_raft_node($g, 3, $dir);
	reaches_level(3, $g->nodes);
	ok($g->same, 'all nodes have the same state');
	is_fenced_by_record($t, $g->leader);
	is_fenced_after_restart($t, 'b');
	is(scalar $t->sql('c', 'SELECT @@read_only'), 0, 'c is still writable');
};

subtest 'new raft group' => sub {
	my $g = Group->new(3);
	$g->whole(3);
	is(feature_level($g->leader)->{Active}, 3, 'the group starts at level 3');
};

done_testing;
