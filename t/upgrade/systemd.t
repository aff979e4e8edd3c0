#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# Upgrades from each earlier release under a real systemd, with the installed
# units and without SQLite3DataFile. systemd-nspawn boots a fresh Debian root in
# the network namespace of the test. It needs root and a Debian mirror.
use strict;
use warnings;
use lib ($ENV{top_srcdir} || q{.}) . '/t/lib';
use File::Basename qw(basename);
use Helper;
use Test::More;
use Upgrade qw(config fail_over feature_level is_fenced_after_restart servers
    wait_discovered wait_until);

plan skip_all => 'needs root, debootstrap and systemd-nspawn'
    if $> != 0 || grep { !Topology::find_program($_) } qw(debootstrap systemd-nspawn);
my %releases = map { $_ => Upgrade::use_release($_) } Upgrade::releases();

# The root is prepared here, because the namespace has no route to the mirror.
if (!@ARGV) {
	my $folder = do { local $ENV{TMPDIR} = '/var/tmp'; Topology->folder };
	prepare_root($folder->dir . '/root');
	exit(system($^X, $0, $folder->dir . '/root') == 0 ? 0 : 1);
}
Upgrade::enter();
my ($root) = @ARGV;
my $STATE = '/var/lib/orchestrator';
my $home = Topology->folder;
my $init;

# The suite is this machine's, so that the programs find their libraries.
sub prepare_root {
	my ($dir) = @_;
	my ($suite) = Topology::read_file('/etc/os-release') =~ /^VERSION_CODENAME=(\w+)/xms;
	Net::run(qw(debootstrap --variant=minbase), '--include=systemd,libnss-systemd',
	    $suite, $dir, $ENV{ORCHESTRATOR_TEST_MIRROR} // ());
	Net::run('mkdir', "$dir/releases");
	Net::run('cp', '-a', "$releases{$_}/root", "$dir/releases/$_") for keys %releases;
	Net::run('make', '-C', $ENV{top_builddir}, 'install', "DESTDIR=$dir/releases/new");
	Net::run('cp', "$ENV{top_srcdir}/contrib/packaging/package-setup", $dir);
	my $libraries = Net::run('ldd', Daemon::binary(), map {"$_/orchestrator"} values %releases);
	for my $library ($libraries =~ m{=>\s(/\S+)}gxms) {
		Net::run('cp', '-L', $library, "$dir/usr/local/lib/" . basename($library))
		    if !-e "$dir$library";
	}
	Net::run('ldconfig', '-r', $dir);
	return;
}

sub inside {
	my ($command) = @_;
	return Net::run('nsenter', '--all', "--target=$init", qw(env -i HOME=/root),
	    'PATH=/usr/local/bin:/usr/sbin:/usr/bin', 'sh', '-ec', $command);
}

sub boot {
	my $nspawn = Helper::start($home, 'nspawn', qw(systemd-nspawn --boot --keep-unit),
	    qw(--register=no --link-journal=no --console=pipe), "--directory=$root");
	Topology::wait_for('systemd to boot', sub {
		die Topology::tail($home->dir . '/nspawn.log', 40), "\n"
		    if waitpid $nspawn, POSIX::WNOHANG();
		($init) = grep { Topology::read_file("/proc/$_/comm") eq "systemd\n" }
		    split q{ }, Topology::read_file("/proc/$nspawn/task/$nspawn/children");
		return $init && scalar eval { inside('systemctl is-active multi-user.target') };
	}, 180);
	return $nspawn;
}

sub install {
	my ($release) = @_;
	return inside("cp -a --remove-destination /releases/$release/. /");
}

sub configure {
	my (%keys) = @_;
	return Topology::write_file("$root/etc/orchestrator.conf.json", JSON::PP::encode_json({
		config(), ListenAddress => '127.0.0.1:3000', InstancePollSeconds => 1,
		MySQLTopologyUser => $Topology::USER, MySQLTopologyPassword => $Topology::PASSWORD,
		HostnameResolveMethod => 'none', MySQLHostnameResolveMethod => 'none', %keys }));
}

# The steps of doc/upgrade.md after "make install".
sub switch_to {
	my ($release) = @_;
	inside('systemctl stop orchestrator || test $? = 5');
	install($release);
	return inside('systemd-sysusers; systemctl daemon-reload; systemctl start orchestrator');
}

sub uninstall {
	inside('systemctl stop orchestrator || test $? = 5');
	inside('! grep -q ^orchestrator: /etc/passwd || userdel orchestrator');
	return inside("rm -rf $STATE /var/lib/private/orchestrator /var/log/orchestrator "
		. '/usr/local/lib/sysusers.d');
}

sub journal { return inside('journalctl --sync; journalctl -u orchestrator -o cat') }

# The service, for the functions of Upgrade.pm.
my $service = bless { url => 'http://127.0.0.1:3000', dir => $home->dir,
	http => HTTP::Tiny->new(timeout => 60) }, 'Daemon';

# The last of these releases fails over from a to b.
sub after_failover {
	my (@releases) = @_;
	my $t = servers('a > b c d', qw(b c d));
	uninstall();
	configure();
	switch_to($_) for @releases;
	wait_discovered($t, [qw(a b c d)], $service);
	$service->get('/api/tag/127.0.0.1/3304/role/backup');
	fail_over($t, $service, 'a', 'b');
	return $t;
}

sub is_upgraded {
	my ($t) = @_;
	is(feature_level($service)->{Active}, $Upgrade::LEVEL, 'the new release runs');
	like(inside('grep ^orchestrator: /etc/passwd'), qr/\Q$STATE\E/xms, 'with a fixed user');
	is(scalar @{ $service->get('/api/audit-recovery') || [] }, 1, 'it has the history');
	is_fenced_after_restart($t, 'a') or diag(journal());
	for my $user (qw(root orchestrator)) {
		like(inside("runuser -u $user -- orchestrator -c tags -i 127.0.0.1:3304"),
		    qr/^role=backup$/xms, "a command of $user reads the same store");
	}
	return;
}

my $nspawn = boot();
note(inside('systemctl --version | head -n 1'));

for my $release (Upgrade::releases()) {
	subtest "from $release" => sub {
		my $t = after_failover($release);
		switch_to('new');
		is_upgraded($t);
	};
}

subtest 'from all releases in turn' => sub {
	my $t = after_failover(Upgrade::releases());
	switch_to('new');
	is_upgraded($t);
	like(journal(), qr{\Q$STATE/orchestrator.db is not read\E}xms,
	    'the log names the store of the first release');
};

subtest 'a package replaces the running unit with the dynamic user' => sub {
	my $t = after_failover('5657a06');
	install('new');
	inside('sh /package-setup install; systemctl daemon-reload; systemctl try-restart orchestrator');
	is_upgraded($t);
};

subtest 'the MySQL backend is down at startup' => sub {
	my $default_start_limit = 5;
	inside('systemctl stop orchestrator');
	configure(BackendDB => 'mysql', MySQLOrchestratorHost => '127.0.0.1',
	    MySQLOrchestratorPort => 3309, MySQLOrchestratorDatabase => 'orchestrator',
	    MySQLOrchestratorUser => 'orchestrator');
	inside('systemctl start --no-block orchestrator');
	wait_until('systemd keeps restarting the daemon', sub {
		return inside('systemctl show --value -p NRestarts orchestrator')
		    > $default_start_limit + 1;
	});
};

kill 'TERM', $nspawn;    # an orderly shutdown
waitpid $nspawn, 0;
done_testing;
