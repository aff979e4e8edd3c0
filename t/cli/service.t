#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# The daemon as a service, without a running systemd: its lines for the journal, and
# the scripts of the package.
use strict;
use warnings;
use lib "$ENV{top_srcdir}/t/lib";
use Daemon;
use File::Path qw(make_path);
use File::Temp qw(tempdir);
use Test::More;

plan skip_all => Daemon->missing if Daemon->missing;

my $packaging = "$ENV{top_srcdir}/contrib/packaging";
my $dir = tempdir(CLEANUP => 1);

# The log of a daemon that cannot start. JOURNAL_STREAM identifies the given file.
sub log_with_journal {
	my ($journal) = @_;
	Topology::write_file("$dir/$_", q{}) for 'log', $journal;
	local $ENV{JOURNAL_STREAM} = join q{:}, (stat "$dir/$journal")[ 0, 1 ];
	system 'sh', '-c', '"$0" --config "$1/absent.json" http 2>> "$1/log"', Daemon::binary(), $dir;
	return Topology::read_file("$dir/log");
}

like(log_with_journal('log'), qr/^<3>ERROR .*absent/m, 'the journal gets a priority, and no timestamp');
like(log_with_journal('other'), qr/^\d{4}-\S+ \S+ ERROR .*absent/m, 'another stderr gets the timestamp');

subtest 'an upgrade while the daemon waits for a hook' => sub {
	make_path("$dir/bin");
	for my $program (qw(systemctl deb-systemd-invoke)) {
		Topology::write_file("$dir/bin/$program", qq{#!/bin/sh\necho "\$*"\n[ "\$1" = daemon-reload ] || exec sleep 3600\n});
		chmod 0700, "$dir/bin/$program";
	}
	local $ENV{PATH} = "$dir/bin:$ENV{PATH}";
	like(Topology::output('sh', "$packaging/package-setup", 'restart'), qr/try-restart orchestrator.*not restarted yet/s,
	    'the package requests the restart');
	is($?, 0, 'and completes without it');
};

subtest 'a purge' => sub {
	local $ENV{DPKG_ROOT} = $dir;
	my $config = "$dir/etc/orchestrator.conf.json";
	my $purge = sub {
		my ($contents) = @_;
		Topology::write_file("$dir/var/lib/misc/orchestrator-created-config", "{}\n");
		Topology::write_file($config, $contents);
		return Topology::output('sh', "$packaging/debian/orchestrator.postrm", 'purge');
	};
	make_path("$dir/var/lib/misc", "$dir/etc/orchestrator");
	$purge->("{}\n");
	ok(!-e $config, 'the unchanged configuration of the package is removed');
	Topology::write_file("$config.old2", "{}\n");
	my $output = $purge->(qq({"MySQLTopologyPassword": "secret"}\n));
	ok(-e $config, 'a changed one stays');
	like($output, qr/^Keeping \Q$_\E,/m, 'a file with secrets is named') for $config, "$config.old2", "$dir/etc/orchestrator";
};
done_testing();
