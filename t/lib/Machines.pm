# SPDX-License-Identifier: Apache-2.0
#
# Machines: Hosts that are Debian containers with a real systemd, MariaDB, HAProxy and sshd.
# They boot from ORCHESTRATOR_TEST_MACHINES, a directory that t/systemd/prepare has filled.
#
#	my $m = Machines->new(qw(db1 db2 db3));
#	$m->install('new', 'db1');	# or 'old'
#	$m->follow('production.md');
#
# Without hosts named orcN, the nodes share the hosts of the servers: orcN stands for dbN.
package Machines;

use strict;
use warnings;
use parent 'Hosts';

use File::Path qw(make_path);
use Helper;
use List::Util qw(first);
use Net;
use Test::More;
use Topology;

our $TEST_ADDRESS = '10.77.0.1';    # the hosts know it as "alerts"
my $PREPARED = $ENV{ORCHESTRATOR_TEST_MACHINES};
my $BOOT_SECONDS = 180;

sub missing {
	return 'run "contrib/run-tests systemd" as root' if $> != 0 || !$PREPARED;
	return Net->missing;
}

sub new {
	my ($class, @names) = @_;
	my $net = Net->new;
	my $self = bless { net => $net, dir => $net->{home}->dir, flavour => 'mariadb', owner => $$ }, $class;
	($self->{address}{$_}, undef, $self->{pid}{$_}) = $net->place($_) for @names;
	Net::run(qw(ssh-keygen -q -t ed25519 -N), q{}, '-f', "$self->{dir}/$_-key") for 'root', @names;
	for my $name (@names) {
		$self->make_files($name, @names);
		$self->power_on($name);
	}
	$self->await_boot($_) for @names;
	return $self;
}

sub DESTROY {
	my ($self) = @_;
	return if $$ != $self->{owner};
	local ($?, $@) = (0, q{});
	kill 'KILL', map { $self->init($_) // () } keys %{ $self->{boot} };
	waitpid $_, 0 for values %{ $self->{boot} };
	return;
}

sub make_files {
	my ($self, $name, @names) = @_;
	my ($dir, $root) = ($self->{dir}, "$self->{dir}/$name/changes");
	make_path("$root/etc/ssh", "$root/root/.ssh");
	Topology::write_file("$root/etc/hostname", "$name\n");
	Topology::write_file("$root/etc/hosts", join q{}, "127.0.0.1 localhost\n127.0.1.1 $name\n$TEST_ADDRESS alerts\n",
	    map { "$self->{address}{$_} $_\n" } @names);
	Topology::write_file("$root/root/.ssh/known_hosts", join q{}, map { "$_ " . Topology::read_file("$dir/$_-key.pub") } @names);
	Net::run('cp', "$dir/$name-key$_", "$root/etc/ssh/ssh_host_ed25519_key$_") for q{}, '.pub';
	Net::run('cp', "$dir/root-key", "$root/root/.ssh/id_ed25519");
	Net::run('cp', "$dir/root-key.pub", "$root/root/.ssh/authorized_keys");
	return;
}

# ---- power ----

sub power_on {
	my ($self, $name) = @_;
	$self->{boot}{$name} = Helper::start($self->{net}{home}, "$name-console", $self->within($name),
	    qw(unshare --mount), "$ENV{top_srcdir}/t/systemd/boot", $PREPARED, "$self->{dir}/$name");
	return;
}

sub power_off {
	my ($self, $name) = @_;
	$self->run($name, "systemctl poweroff\n");
	return waitpid delete $self->{boot}{$name}, 0;
}

sub reboot {
	my ($self, $name) = @_;
	my $before = $self->init($name);
	$self->run($name, "systemctl reboot\n");
	return $self->await_boot($name, $before);
}

# The process id of its systemd, which changes with each boot.
sub init {
	my ($self, $name) = @_;
	my ($nspawn) = Topology::read_file("$self->{dir}/$name/nspawn") =~ /(\d+)/ or return;
	return first { Topology::read_file("/proc/$_/comm") eq "systemd\n" }
	    split q{ }, Topology::read_file("/proc/$nspawn/task/$nspawn/children");
}

sub await_boot {
	my ($self, $name, $earlier_init) = @_;
	return Topology::wait_for("$name to boot", sub {
		my $init = $self->init($name);
		return $init && $init != ($earlier_init // 0)
		    && ($self->run($name, "systemctl is-system-running --wait\n"))[1] =~ /^(?:running|degraded)$/;
	}, $BOOT_SECONDS);
}

# ---- commands ----

sub run {
	my ($self, $name, $commands) = @_;
	my $shell = $name =~ /^orc/ ? Hosts::answering_yes('bash -ec "$COMMANDS"') : 'bash -ec "$COMMANDS"';
	s/\borc(\d)\b/db$1/g for $self->{address}{orc1} ? () : ($name, $commands);
	my $init = $self->init($name) or return (0, "$name is down\n");
	my $output = Topology::output(qw(nsenter --all --root --wd), "--target=$init", qw(env -i HOME=/root NO_COLOR=1),
	    'PATH=/usr/sbin:/usr/bin', "COMMANDS=cd; $commands", 'sh', '-c', $shell);
	return ($? == 0, $output =~ tr/\r//dr);
}

sub install {
	my ($self, $packages, @names) = @_;
	return !grep { !$self->check($_, "dpkg -i /srv/packages/$packages/*.deb\n") } @names;
}

sub recent_logs {
	my ($self) = @_;
	return map { ($self->run($_, "journalctl -q -u orchestrator -n 40\n"))[1] } sort keys %{ $self->{boot} };
}

1;
