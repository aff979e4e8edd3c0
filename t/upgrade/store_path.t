#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# Without SQLite3DataFile, the daemon and commands find the store of every earlier
# release. The test has its own /var/lib and /etc/passwd in a mount namespace.
use strict;
use warnings;
use lib ($ENV{top_srcdir} || q{.}) . '/t/lib';
use Daemon;
use File::Basename qw(dirname);
use File::Path qw(make_path remove_tree);
use Net;
use Test::More;
use Topology;
use Upgrade qw(fixture);

plan skip_all => 'needs root' if $> != 0;
exec qw(unshare --mount), $^X, $0, 'inside' if !@ARGV;

my $STATE = '/var/lib/orchestrator';
my $FIRST = "$STATE/orchestrator.db";
my $SECOND = "$STATE/.local/state/orchestrator/orchestrator.db";
my $PERSONAL = '/var/lib/ann/.local/state/orchestrator/orchestrator.db';
my ($SERVICE, $ANN) = (4001, 4002);

my $folder = Topology->folder;
my $dir = $folder->dir;
Net::run('tar', '--no-same-owner', '-xzf', fixture('5657a06/sqlite.tar.gz'), '-C', $dir);
# Other users may be unable to read the build directory, which may be in /var/lib.
Net::run('cp', Daemon::binary(), $dir);
Net::run(qw(mount -t tmpfs tmpfs /var/lib));
Net::run('mv', "$dir/orchestrator", '/var/lib/orchestrator-binary');
Topology::write_file("$dir/passwd",
    "root:x:0:0::/root:/bin/sh\norchestrator:x:$SERVICE:${SERVICE}::$STATE:/bin/false\n");
Net::run(qw(mount --bind), "$dir/passwd", '/etc/passwd');
my $port = Topology::free_port('127.0.0.1', {});
my $CONFIG = '/var/lib/orchestrator.json';
Topology::write_file($CONFIG, qq({"ListenAddress": "127.0.0.1:$port"}));
chmod oct 644, $CONFIG;

my %AS = (
	unit => [ $SERVICE, "HOME=$STATE", "STATE_DIRECTORY=$STATE" ],
	'service user' => [ $SERVICE, "HOME=$STATE" ],
	root => [ 0, 'HOME=/root' ],
	ann => [ $ANN, 'HOME=/var/lib/ann' ],
);

sub command_as {
	my ($who, @arguments) = @_;
	my ($uid, @variables) = @{ $AS{$who} };
	return ('setpriv', "--reuid=$uid", "--regid=$uid", '--clear-groups', 'env', '-i',
	    @variables, '/var/lib/orchestrator-binary', '-config', $CONFIG, @arguments);
}

sub run_as { my (@arguments) = @_; return Topology::output(command_as(@arguments)) }

sub file_of {
	my ($who) = @_;
	return (run_as($who, qw(-c dump-config)) =~ /"SQLite3DataFile":\s*"([^"]*)"/xms)[0];
}

# Each store is [path, hours since it was written, hours since its first daemon].
sub stores {
	my (@stores) = @_;
	remove_tree($STATE, '/var/lib/ann');
	make_path($STATE, '/var/lib/ann', { chmod => oct 750 });
	for my $store (@stores) {
		my ($path, $written, $daemon) = @{$store};
		make_path(dirname($path));
		Net::run('cp', "$dir/store.sqlite3", $path);
		Net::run('touch', '-d', "$written hours ago", $path);
		Net::run('touch', '-d', "$daemon hours ago", "$path-daemon") if $daemon;
	}
	Net::run('chown', '-R', "$SERVICE:$SERVICE", $STATE);
	Net::run('chown', '-R', "$ANN:$ANN", '/var/lib/ann');
	return;
}

sub all_use {
	my ($path) = @_;
	is(file_of($_), $path, "$_ uses it") for 'unit', 'service user', 'root';
	return;
}

for my $path ($FIRST, $SECOND) {
	subtest "only $path exists" => sub {
		stores([ $path, 1, 9 ]);
		all_use($path);
		is(run_as($_, qw(-c tags -i 127.0.0.1:3304)), "role=backup\n", "$_ reads it")
		    for qw(root unit);
		like(run_as(qw(ann -c clusters)), qr/cannot\ read\ \Q$STATE\E/xms,
		    'another user is warned');
	};
}

subtest 'a new installation' => sub {
	stores();
	all_use($FIRST);
	run_as(qw(root -c disable-global-recoveries));
	like(run_as(qw(unit -c check-global-recoveries)), qr/disabled/xms,
	    'the service can open a store that root created');
};

subtest 'both releases have run' => sub {
	stores([ $FIRST, 5, 9 ], [ $SECOND, 1, 4 ]);
	all_use($SECOND);
	like(run_as(qw(unit -c check-config)), qr/^Warning:.*\Q$FIRST is not read\E/xms,
	    'a warning names the other file');
};

subtest 'a command of root created a second file' => sub {
	stores([ $FIRST, 1, 0 ], [ $SECOND, 2, 4 ]);
	all_use($SECOND);
};

subtest 'the older file was written last' => sub {
	stores([ $FIRST, 1, 9 ], [ $SECOND, 2, 4 ]);
	like(Topology::output(qw(timeout 20), command_as(qw(unit http))),
	    qr/\Qcannot tell whether $FIRST or $SECOND\E/xms, 'the daemon does not start');
	isnt($?, 0, 'and fails');
};

subtest 'a user with access to the store of the service' => sub {
	stores([ $FIRST, 2, 9 ], [ $PERSONAL, 1, 0 ]);
	Net::run(qw(chmod -R a+rwX), $STATE);
	is(file_of('ann'), $FIRST, 'uses it');
	Net::run('touch', '-d', '8 hours ago', $PERSONAL, "$PERSONAL-daemon");
	is(file_of('ann'), $PERSONAL, 'unless that user runs a daemon too');
};

done_testing;
