# SPDX-License-Identifier: Apache-2.0
#
# BusyCluster: the cluster of Jobs.pm with traits (Traits.pm) and writing clients.
#
#	my $c = BusyCluster->new('mysql', 'sysbench', 'TLS');
#	$c->start_clients; ...; $c->stop_clients;
#	$c->lost_rows; $c->has_equal_tables;
package BusyCluster;

use strict;
use warnings;
use parent 'Jobs';

use Explore::Connection;
use List::Util qw(max uniq);
use POSIX ();
use Time::HiRes qw(sleep time);
use Traits;
use Trial;

my $WRITER_PAUSE_US = 25_000;
my ($APPLICATION_PAUSE, $THROTTLE_PAUSE, $LAG_MAX) = (0.2, 0.5, 1);    # seconds

sub missing {
	my ($class, $flavour) = @_;
	my ($absent) = grep { !Topology::find_program($_) } qw(sysbench pt-heartbeat);
	return Trial->missing($flavour) || $absent && "no $absent";
}

# MySQL 5.7 has no CLONE, and users write their own hook.
sub dump_hook {
	my ($self) = @_;
	my $dir = $self->topology->dir;
	my $bin = Topology::root('mysql', '5.7') . '/bin';
	Topology::write_file("$dir/dump-hook", <<"END");
set -eo pipefail
login="--no-defaults --user=root --socket=$dir"
{
	echo 'SET GLOBAL super_read_only = 0; RESET MASTER;'
	$bin/mysqldump \$login/\$ORC_DONOR_HOST:\$ORC_DONOR_PORT --master-data=2 --set-gtid-purged=ON \\
	    --routines --events --add-drop-database --databases trial
} > $dir/dump.sql
$bin/mysql \$login/\$ORC_SERVER_HOST:\$ORC_SERVER_PORT < $dir/dump.sql
END
	return "bash $dir/dump-hook";
}

sub new {
	my ($class, $flavour, @traits) = @_;
	my %option = map { $_ => { map { %{$_} } Traits::values_of($flavour, $_, @traits) } } qw(servers config);
	$option{servers}{log_bin_trust_function_creators} = 1;
	my @absent = Traits::values_of($flavour, 'absent', @traits);
	my $self = $class->SUPER::new($flavour, %option, drawing => "a > b c @absent");
	my $t = $self->topology;
	$self->{traits} = \@traits;
	$self->daemon->configure(RestartProcesses => [ $self->restart_hook ],
	    Topology::is_mysql_57($flavour) ? (RebuildProcesses => [ $self->dump_hook ]) : ());
	$self->api('reload-configuration');
	$t->sql('a', 'CREATE USER batch@localhost; GRANT ALL ON trial.* TO app, batch@localhost;'
	    . 'GRANT PROCESS, REPLICATION CLIENT ON *.* TO app');
	$t->sql('a', "USE trial; $_") for $self->trait_values('sql');
	for my $prepare ($self->trait_values('prepare')) {
		$self->has_equal_tables or die "the replicas do not catch up\n";
		$prepare->($t);
	}
	for my $name (@absent) {
		$self->api("begin-downtime/{$name}/ann/repair/1d");
		$option{config}{DurabilityPolicy} ? $self->stop_without_semi_sync($name) : $t->stop($name);
	}
	return $self;
}

# All test servers have one address, so the login of a removed replica cannot be blocked.
# If it could acknowledge again, a primary that hangs would not be failed over.
sub stop_without_semi_sync {
	my ($self, $name) = @_;
	$self->await_evidence;
	$self->api('pause-cluster/<a>/ann/repair');
	$self->api("disable-semi-sync-replica/{$name}");
	$self->daemon->settle;
	$self->topology->stop($name);
	$self->daemon->settle;
	return $self->api('resume-cluster/<a>');
}

sub replicas {
	my ($self) = @_;
	my ($t, $primary) = ($self->topology, $self->primary);
	return grep { $_ ne $primary && $t->pid($_) } $t->names;
}

sub trait_values {
	my ($self, $key) = @_;
	return Traits::values_of($self->{flavour}, $key, @{ $self->{traits} });
}

sub status { my ($self) = @_; return $self->api('cluster-status/<a>') }

# ---- clients ----

sub start_client {
	my ($self, $code) = @_;
	my $dir = $self->topology->dir;
	my $pid = fork // die "fork: $!\n";
	return push @{ $self->{clients} }, $pid if $pid;
	Topology::detach_stdio("$dir/clients.log");
	Topology::record_pid("$dir/client-$$.pid", $$);
	eval { $code->(); 1 } or print {*STDERR} $@;
	return POSIX::_exit(1);
}

sub repeat_statements {
	my ($socket, $sql) = @_;
	my $connection = Explore::Connection->new($socket, 'batch', $Topology::DEADLINE);
	$connection->query("USE trial; $sql") while sleep $APPLICATION_PAUSE;
	return;
}

# Keeps the load at what the replicas can sustain, on a machine of any speed.
sub throttle {
	my ($self) = @_;
	my $t = $self->topology;
	while (sleep $THROTTLE_PAUSE) {
		my @status = map { eval { $t->status($_) } // () } $t->names;
		my $lags = grep { /^\d+$/ && $_ > $LAG_MAX } map { $_->{Seconds_Behind_Source} // $_->{Seconds_Behind_Master} // () } @status;
		$lags = 0 if -e $t->dir . '/held';    # a held lock, and not the load, causes that lag
		@{ $self->{clients} } = grep { Topology::running($_) } @{ $self->{clients} };
		kill $lags ? 'STOP' : 'CONT', @{ $self->{clients} };
	}
	return;
}

# The writer tries all servers. The clients of the traits use the current primary.
sub start_clients {
	my ($self) = @_;
	my ($t, $primary) = ($self->topology, $self->primary);
	my $file = $self->{written} = $t->dir . '/written-' . ++$self->{runs};
	$t->sql($primary, "USE trial; $_") for $self->trait_values('reset');
	$self->start_client(sub {
		exec Trial::writer(), $file, 'app', 'app-password', $WRITER_PAUSE_US, map { $t->addr($_) } $t->names;
	});
	for my $command ($self->trait_values('command')) {
		$self->start_client(sub { exec split q{ }, $command =~ s/\{port\}/$t->port($primary)/er });
	}
	for my $sql ($self->trait_values('writes')) {
		$self->start_client(sub { repeat_statements($t->socket($primary), $sql) });
	}
	$self->start_client(sub { $self->throttle });
	return $self->await_commits(40);
}

sub hold_session {
	my ($self, $name, $sql) = @_;
	Topology::write_file($self->topology->dir . '/held', q{});
	return push @{ $self->{sessions} }, $self->topology->session($name, $sql);
}

# Waits until writes have resumed despite the held sessions, and then ends those.
sub await_writes {
	my ($self) = @_;
	$self->await_commits(10);
	close $_ for @{ delete $self->{sessions} // [] };
	unlink $self->topology->dir . '/held';
	return;
}

sub clients_run {
	my ($self) = @_;
	return !grep { !Topology::running($_) } @{ $self->{clients} };
}

sub stop_clients {
	my ($self) = @_;
	my ($writer, @others) = @{ delete $self->{clients} // [] } or return;
	kill 'KILL', grep { Topology::running($_) } @others;
	waitpid $_, 0 for @others;
	kill $_, $writer for qw(TERM CONT);
	waitpid $writer, 0;
	return;
}

# [ time, id ] of each row that was acknowledged since start_clients().
sub acknowledged {
	my ($self) = @_;
	return map { /^(\d+) \d+ ack (\d+)\n/ ? [ $1 / 1e6, $2 ] : () } split /^/, Topology::read_file($self->{written});
}

sub await_commits {
	my ($self, $count) = @_;
	my $now = time;
	return Topology::wait_for("$count commits", sub { $count <= grep { $_->[0] > $now } $self->acknowledged });
}

# ---- results ----

sub longest_pause {
	my ($self) = @_;
	my @at = sort { $a <=> $b } map { $_->[0] } $self->acknowledged;
	return max map { $at[$_] - $at[ $_ - 1 ] } 1 .. $#at;
}

sub lost_rows {
	my ($self) = @_;
	my %present = map { $_->[0] => 1 } $self->topology->sql($self->primary, 'SELECT id FROM trial.written');
	return scalar grep { !$present{ $_->[1] } } $self->acknowledged;
}

sub checksums {
	my ($self, $name) = @_;
	my $t = $self->topology;
	my $tables = join q{,}, sort map { "trial.`$_->[0]`" } $t->sql($name,
	    q{SELECT TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'trial' AND ENGINE = 'InnoDB'});
	return join q{ }, map { @{$_} } $t->sql($name, "CHECKSUM TABLE $tables");
}

# Whether the transactional tables of all running servers become equal.
sub has_equal_tables {
	my ($self) = @_;
	my $t = $self->topology;
	return eval {
		Topology::wait_for('equal tables', sub { 1 == uniq map { $self->checksums($_) } grep { $t->pid($_) } $t->names });
	};
}

1;
