# SPDX-License-Identifier: Apache-2.0
#
# Soak::Cluster: three servers on disks that can lose power, three raft nodes and HAProxy, with
# the settings of doc/first-cluster.md and of "orchestrator setup".
#
# One client writes to each server, from a host that no partition separates from it, and one
# through HAProxy. Their rows are in ledger().
package Soak::Cluster;

use strict;
use warnings;
use parent 'PoweredCluster';

use Helper;
use JSON::PP ();
use List::Util qw(all first max);
use Net;
use Recommended;
use Soak::Ledger;
use Time::HiRes qw(time);
use Topology;
use Trial;

our @SERVERS = qw(a b c);
our $PROXY = '10.77.0.1:6446';
our $DRILL_CLIENTS = 4;
my $WRITER_PAUSE_US = 50_000;

my %CONFIG = (
	RecoverIntermediateMasterClusterFilters => ['*'],
	RecoveryPeriodBlockSeconds => 3600,
	RecoveryPeriodMaxFailovers => 1000,    # setup writes 3
	ReopenDelaySeconds => 60,
	FailoverDelayMilliseconds => 2000,
	FailoverCrashDelayMilliseconds => 0,
	AuditToBackendDB => JSON::PP::true,
	DetectClusterAliasQuery => q{SELECT 'shop'},
);

sub missing {
	my ($class, $flavour) = @_;
	my ($absent) = grep { !Topology::find_program($_) } 'haproxy', $flavour eq 'mariadb' ? 'mariadb-backup' : ();
	return Disk->missing || Net->missing || Trial->missing($flavour) || $absent && "no $absent";
}

sub new {
	my ($class, $flavour) = @_;
	my $net = Net->new;
	local $Disk::SIZE = 2 << 30;
	my $self = $class->SUPER::new($flavour, $net, nodes => 3,
	    servers => { Recommended::appliers($flavour, workers => $Recommended::WORKERS), tls => 1,
		max_binlog_size => '8M', binlog_expire_logs_seconds => 900 },
	    config => { %CONFIG, net => $net, stamped => 1, flags => ['-verbose'] });
	$self->{net} = $net;
	$self->group->whole(3);
	$self->use_restart_hook;
	$self->topology->sql('a', 'CREATE DATABASE drill; GRANT CREATE, DROP, INSERT, SELECT ON drill.* TO app');
	$self->start_proxy;
	$self->start_writers;
	return $self;
}

sub DESTROY {
	my ($self) = @_;
	delete $self->{group};
	return $self->SUPER::DESTROY;
}

sub net { my ($self) = @_; return $self->{net} }
sub ledger { my ($self) = @_; return $self->{ledger} }

# While the file "restarting" exists, start_servers() leaves the servers to the hook.
sub use_restart_hook {
	my ($self) = @_;
	my $file = $self->topology->dir . '/restarting-{serverHost}';
	for my $node ($self->group->nodes) {
		$node->configure(RestartProcesses => [ "touch $file; " . $self->restart_hook . "; rm $file" ]);
		$node->signal('HUP');
	}
	return;
}

sub start_proxy {
	my ($self) = @_;
	my $file = $self->topology->dir . '/haproxy.cfg';
	$self->daemon->client('haproxy-config', 'shop', '--writer', $PROXY, '--output', $file);
	return Helper::start($self->topology, 'haproxy', Topology::find_program('haproxy'), '-db', '-f', $file);
}

sub start_writers {
	my ($self) = @_;
	my $t = $self->topology;
	my $file = $t->dir . '/ledger';
	Helper::start($t, 'writer', @{ $self->{client_host} }, Trial::writer(), $file, 'app', 'app-password',
	    $WRITER_PAUSE_US, (map { $t->addr($_) } @SERVERS), $PROXY);
	$self->{ledger} = Soak::Ledger->new($file, @SERVERS, 'proxy');
	return Topology::wait_for('a commit through HAProxy', sub { $self->has_committed_since(0) });
}

sub has_committed_since {
	my ($self, $time) = @_;
	return first { $_->{target} eq 'proxy' && $_->{sent_after} > $time } reverse $self->ledger->rows;
}

# ---- the drill ----

sub start_drill {
	my ($self, $rate, @flags) = @_;
	my $t = $self->topology;
	my $base = $t->dir . '/drill';
	unlink "$base.log";
	local $ENV{MYSQL_PWD} = 'app-password';
	$self->{drill} = Helper::start($t, 'drill', 'sh', '-c', 'exec "$@" > "$0"', "$base.json", Daemon::binary(),
	    'drill', $PROXY, qw(-user app -schema drill -duration 1h -json -yes), '-rate', $rate,
	    '-clients', $DRILL_CLIENTS, @flags);
	return Topology::wait_for('the drill to write', sub {
		my $log = Topology::read_file("$base.log");
		die "soak: $log" if $log =~ /^drill: /m;
		return $log =~ /^Writing to/m;
	});
}

# Returns its report.
sub stop_drill {
	my ($self) = @_;
	my $pid = delete $self->{drill};
	kill 'INT', $pid;
	waitpid $pid, 0;
	return JSON::PP::decode_json(Topology::read_file($self->topology->dir . '/drill.json'));
}

# ---- health ----

# As systemd does. MySQL stops after a clone; the rebuild hook of MariaDB starts its server itself.
sub start_servers {
	my ($self, @names) = @_;
	my $t = $self->topology;
	$t->spawn($_) for grep { !$t->pid($_) && !-e $t->dir . '/restarting-' . $t->host($_) } @names;
	return;
}

sub status { my ($self) = @_; return $self->api('cluster-status/shop') }

sub runs_job {
	my ($self) = @_;
	return scalar grep { $_->{State} eq 'running' } @{ $self->api('jobs') };
}

sub is_reported_whole {
	my ($self) = @_;
	my $status = $self->status;
	return (all { $status->{$_} } qw(Writable Durable Redundant ReadyToFailOver))
	    && 2 == grep({ $_->{State} eq 'replicating' && $_->{SemiSync} } @{ $status->{Members} })
	    && !$self->runs_job;
}

# Asks the servers, because a report can be older than the fault.
sub is_whole {
	my ($self) = @_;
	my $t = $self->topology;
	$self->start_servers(@SERVERS) if $self->{flavour} eq 'mysql';
	return 0 if !$self->is_reported_whole;
	my $primary = $self->primary;
	return eval {
		!$t->sql($primary, 'SELECT @@read_only') && all {
			my $status = $t->status($_);
			$t->is_replicating($_) && $t->sql($_, 'SELECT @@read_only')
			    && ($status->{Source_Host} // $status->{Master_Host}) eq $t->host($primary);
		} grep { $_ ne $primary } @SERVERS;
	};
}

# The recoveries of the primary since the last call.
sub new_recoveries {
	my ($self) = @_;
	my $last = $self->{last_recovery} // 0;
	my @new = grep { $_->{Id} > $last } @{ $self->api('audit-recovery') };
	$self->{last_recovery} = max($last, map { $_->{Id} } @new);
	return @new;
}

sub new_jobs {
	my ($self) = @_;
	my $last = $self->{last_job} // 0;
	my @new = grep { $_->{Id} > $last } @{ $self->api('jobs') };
	$self->{last_job} = max($last, map { $_->{Id} } @new);
	return @new;
}

# The rows that the server lacks.
sub missing_rows {
	my ($self, $name, @ids) = @_;
	my $first = List::Util::min(@ids) // return;
	my %present = map { $_->[0] => 1 } $self->topology->sql($name, "SELECT id FROM trial.written WHERE id >= $first");
	return grep { !$present{$_} } @ids;
}

# Of the first node, which no fault restarts.
sub resources {
	my ($self) = @_;
	my $pid = ($self->group->nodes)[0]->pid or die "soak: the first node has ended\n";
	my ($kilobytes) = Topology::read_file("/proc/$pid/status") =~ /^VmRSS:\s+(\d+)/m;
	return (memory_kb => $kilobytes + 0, open_files => scalar(() = glob "/proc/$pid/fd/*"));
}

# ---- logs ----

sub log_files {
	my ($self) = @_;
	my $t = $self->topology;
	return ((map { $_->{name} => $_->dir . '/log' } $self->group->nodes),
	    (map { $t->addr($_) => $t->node($_)->{log} } @SERVERS), haproxy => $t->dir . '/haproxy.log');
}

sub mark_logs {
	my ($self) = @_;
	my %file = $self->log_files;
	return $self->{marks} = { map { $_ => -s $file{$_} || 0 } keys %file };
}

sub logs_since_mark {
	my ($self) = @_;
	my %file = $self->log_files;
	return join q{}, map { "==== $_\n" . substr Topology::read_file($file{$_}), $self->{marks}{$_} } sort keys %file;
}

1;
