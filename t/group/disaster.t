#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# Loss of the raft majority, backup and restore, a full disk and truncated files.
# The commands are read from the manual.
use strict;
use warnings;
use lib ($ENV{top_srcdir} || '.') . '/t/lib';
use Cwd qw(abs_path);
use Disk;
use Group;
use Test::More;

plan skip_all => Daemon::missing() if Daemon::missing();
my $no_mounts = Disk->missing;
Disk->enter if !$no_mounts;
my $src = abs_path($ENV{top_srcdir} || '.');
my $build = abs_path($ENV{top_builddir} || '.');
my $TAGS = '/api/tags/127.0.0.1/1';

# Runs the shell block below a heading of the manual, as an operator on that node.
sub manual {
	my ($d, $page, $heading) = @_;
	my ($script) = Topology::read_file("$src/doc/$page")
	    =~ /^## \Q$heading\E\n.*?```sh\n(.*?)```/ms or die "no $heading in $page\n";
	symlink 'config.json', $d->dir . '/orchestrator.conf.json';
	local $ENV{PATH} = "$build:$src/src/client:$ENV{PATH}";
	local $ENV{ORCHESTRATOR_API} = $d->url;
	return Topology::output('sh', '-c', qq(cd "\$0" && $script), $d->dir);
}

sub recover { my ($d) = @_; return manual($d, 'raft.md', 'Loss of the majority') }
sub backup { my ($d) = @_; return manual($d, 'backup.md', 'Taking a backup') }
sub restore { my ($d) = @_; return manual($d, 'backup.md', 'Restoring a backup') }

sub set_state {
	my ($d) = @_;
	$d->get($_) for '/api/tag/127.0.0.1/1/role/kept', '/api/disable-global-recoveries';
	return;
}

sub has_state {
	my ($d, $what) = @_;
	return is_deeply([ scalar $d->get($TAGS),
	    scalar($d->get('/api/check-global-recoveries'))->{Details} ],
	    [ ['role=kept'], 'disabled' ], $what);
}

sub group_with_state {
	my $g = Group->new(3);
	$g->whole(3);
	set_state($g->leader);
	$g->same or die "the nodes differ\n";
	return $g;
}

sub destroy {
	my ($g, @nodes) = @_;
	for my $d (@nodes) { $d->kill; $g->wipe($d) }
	return;
}

sub await_log {
	my ($d, $pattern) = @_;
	return Topology::wait_for("$pattern in the log", sub { $d->log =~ $pattern });
}

subtest 'two of three nodes are lost' => sub {
	my $g = group_with_state();
	my ($survivor, @lost) = $g->nodes;
	destroy($g, @lost);
	$_->start for @lost;
	ok(await_log($_, qr/raft-recover/), 'the log names the command') for $g->nodes;
	is($g->leads, undef, 'empty nodes do not take over');
	like(recover($survivor), qr/Stop the daemon first/, 'refused beside the daemon');
	$_->stop for $g->nodes;
	like(recover($lost[0]), qr/contains no raft log/, 'refused on an empty node');
	like(recover($survivor), qr/is now the only member/, 'accepted on the survivor');
	$survivor->start;
	await_log($survivor, qr/lacks a majority of the 3 nodes/);
	is($g->leads, undef, 'which does not act for three nodes');
	$_->start for @lost;
	$g->whole(3);
	ok($g->same, 'the other nodes join');
	has_state($_, 'and have the state') for @lost;
	is(($lost[0]->get('/api/tag/127.0.0.1/2/new/1'))[0], 200, 'writes work');
};

subtest 'the survivor acts alone' => sub {
	my $g = group_with_state();
	my ($survivor, @lost) = $g->nodes;
	destroy($g, @lost);
	$survivor->kill;
	recover($survivor);
	$survivor->configure(RaftNodes => []);
	$survivor->start;
	has_state($g->leader, 'with an empty RaftNodes');
};

subtest 'only a store survives' => sub {
	my $g = group_with_state();
	my ($survivor, @lost) = sort { $b->{raft} cmp $a->{raft} } $g->nodes;
	destroy($g, @lost);
	$survivor->stop;
	unlink glob "$survivor->{config}{RaftDataDir}/*";
	$_->start for @lost, $survivor;
	$g->whole(3);
	$g->same;
	has_state($_, 'its state is that of the new group') for $g->nodes;
};

subtest 'a node with state joins another group' => sub {
	my $g = Group->new(1, RaftSecret => 's');
	my $leader = $g->leader;
	my $d = $g->grow(RaftEnabled => JSON::PP::false);
	set_state($d);
	$d->stop;
	$d->configure(RaftEnabled => JSON::PP::true);
	$d->start;
	await_log($d, qr/has stored state, but the group was founded without/);
	has_state($d, 'it is not overwritten');
	$leader->get("/api/raft-add-peer/$d->{raft}");
	$g->whole(2);
	my ($saved) = $d->log =~ /previous state is saved in (\S+)/;
	is($leader->client('-c', 'restore', '-f', $saved), "Backup restored\n",
	    'after raft-add-peer its saved state can be restored');
	has_state($leader, 'in the group');
};

subtest 'backup and restore' => sub {
	my $g = group_with_state();
	my ($follower) = grep { $_ != $g->leader } $g->nodes;
	is(backup($follower), '', 'a backup while the daemon runs');
	destroy($g, $g->nodes);
	$_->start for $g->nodes;
	$g->whole(3);
	$g->leader->get('/api/tag/127.0.0.1/1/later/1');
	Topology::wait_for('the upgrade', sub {
		scalar($follower->get('/api/health'))->{Details}{FeatureLevel}{Active} >= 4 });
	is(restore($follower), "Backup restored\n", 'is restored into a new group');
	$g->same;
	has_state($_, 'on every node') for $g->nodes;
	is(scalar(() = $follower->client('events') =~ /request \S*upload\S*/g), 1, 'an upload is one event');

	is($follower->get("/api/upload-backup/$_/0?data=12345")->{Code}, 'OK', "upload $_ begins") for qw(first second);
	like($follower->get("/api/$_")->{Message}, qr/upload was interrupted/, "refused: $_")
	    for qw(upload-backup/first/5?data=6 upload-backup/second/4?data=6 restore-upload/first/5 restore-upload/second/6);

	my $d = Daemon->new;
	my $text = Topology::read_file($follower->dir . '/backup.json');
	for ([ substr($text, 0, 100), 'truncated' ], [ '[]', 'not an orchestrator backup' ],
	    [ $text =~ s/("State": "....)./$1!/r, 'checksum does not match' ],
	    [ $text =~ s/Backup": \d+/Backup": 99/r, 'upgrade orchestrator' ]) {
		Topology::write_file($d->dir . '/backup.json', $_->[0]);
		like(restore($d), qr/$_->[1]/, "refused: $_->[1]");
	}
	Topology::write_file($d->dir . '/backup.json', $text);
	is(restore($d), "Backup restored\n", 'a standalone daemon restores it');
	$d->stop;
	$d->start;
	has_state($d, 'and keeps it');
};

sub restore_large {
	my ($g) = @_;
	my ($leader, $other) = $g->both;
	my $value = 'x' x 4000;
	$leader->get("/api/tag/127.0.0.1/1/t$_/$value") for 1 .. 30;
	backup($leader);
	is($other->client('restore', $leader->dir . '/backup.json', '-y'), "Backup restored\n",
	    'a backup above the limit of a request body is uploaded through a follower');
	$leader->get("/api/tag/127.0.0.1/1/t$_/$value") for 31 .. 950;
	backup($leader);
	$leader->get("/api/untag-all?tag=t1=$value");
	is($leader->client(qw(-c restore -f), $leader->dir . '/backup.json'), "Backup restored\n", 'a state of nearly 4 MB is restored');
	return ok(Topology::wait_for('all tags', sub { @{ scalar $other->get($TAGS) // [] } == 950 }),
	    'on the other node too');
}

subtest 'a large backup in a raft group' => sub { restore_large(Group->new(2)) };

subtest 'a large backup on a shared backend' => sub {
	plan skip_all => Topology->missing('mariadb') if Topology->missing('mariadb');
	my $backend = Topology->new('s', flavour => 'mariadb');
	restore_large(Group->sharing(2, $backend->host('s'), $backend->port('s')));
};

subtest 'truncated files' => sub {
	my $g = group_with_state();
	my ($d) = grep { $_ != $g->leader } $g->nodes;
	$d->stop;
	truncate $_, 0 for $d->{config}{SQLite3DataFile}, "$d->{config}{RaftDataDir}/raft.db";
	ok(!eval { $d->start; 1 }, 'the daemon does not start with an emptied store');
	like($d->log, qr/store\.sqlite3: the file was in use, but has been truncated/, 'and says why');
	unlink $d->{config}{SQLite3DataFile};
	$d->start;
	ok(await_log($d, qr/raft\.db: the file was truncated to 0 bytes/), 'an emptied raft log is reported');
	$g->same;
	has_state($d, 'the node gets the state from the group');
};

subtest 'a full disk' => sub {
	plan skip_all => $no_mounts if $no_mounts;
	my $home = Topology->folder;
	my $disk = $home->dir . '/disk';
	mkdir $disk or die "$disk: $!\n";
	system(qw(mount -t tmpfs -o size=20m tmpfs), $disk) == 0 or die "cannot mount\n";
	my $g = Group->new(1, RaftDataDir => $disk);
	my $d = $g->leader;
	Topology::output('dd', 'if=/dev/zero', "of=$disk/filler", 'bs=64k');
	my ($written, $value) = (0, 'x' x 4000);
	$written++ while $written < 5000
	    && ($d->get("/api/tag/127.0.0.1/1/t$written/$value"))[0] == 200;
	cmp_ok($written, '>', 100, 'writes continue from the reserve');
	is(scalar $d->get('/api/raft-state'), 'Shutdown', 'until that is used up');
	like(scalar($d->get('/api/health'))->{Message}, qr/unhealthy.*Free some disk space/,
	    'which the health check reports');
	unlink "$disk/filler";
	is(($g->leader->get('/api/tag/127.0.0.1/2/after/1'))[0], 200, 'the node resumes by itself');
	cmp_ok(scalar @{ scalar $d->get($TAGS) }, '>=', $written, 'with every acknowledged write');
	$d->stop;
	system 'umount', $disk;
};

done_testing;
