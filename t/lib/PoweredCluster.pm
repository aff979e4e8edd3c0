# SPDX-License-Identifier: Apache-2.0
#
# PoweredCluster: the cluster of doc/first-cluster.md, on hosts that can lose power.
#
#	my $c = PoweredCluster->new('mysql', $net, servers => { sync_relay_log => 1 });
#	$c->start_clients;
#	$c->power_off(qw(a b c daemon));	# all at the same moment
#	$c->power_on(qw(a b c daemon));
#	$c->await_rows; $c->stop_clients;
#	$c->lost_rows; $c->split_brain_rows;
#
# The servers are a, b and c. Each has a PowerDisk, and so has the store of the daemon.
# Clients write to all servers, from a host of their own, and keep a ledger.
package PoweredCluster;

use strict;
use warnings;
use parent 'Jobs';

use Helper;
use List::Util qw(max uniq);
use Net;
use PowerDisk;
use Recommended;
use Topology;
use Trial;

my @SERVERS = qw(a b c);
my $CLIENTS = 3;          # of each server
my $PAUSE_US = 20_000;    # between two rows of a client

# Options: servers, config and nodes, as for Jobs. The nodes of a raft group cannot lose power.
sub new {
	my ($class, $flavour, $net, %option) = @_;
	my %disk = map { $_ => PowerDisk->new } @SERVERS, $option{nodes} ? () : 'daemon';
	my $self = $class->SUPER::new($flavour, nodes => $option{nodes},
	    drawing => sprintf('%s > %s %s', map { "$_\[disk=" . $disk{$_}->dir . ']' } @SERVERS),
	    servers => { net => $net, Recommended::options($flavour),
		$flavour eq 'mysql' ? (super_read_only => 1) : (), %{ $option{servers} // {} } },
	    config => { $disk{daemon} ? (SQLite3DataFile => $disk{daemon}->dir . '/store.sqlite3') : (),
		DurabilityPolicy => 'wait', (map { $_ => \1 } qw(AutoRejoinOldPrimary AutoRebuild
		    EnforceReadOnlyReplicas RecoverNonWriteableMaster)), %{ $option{config} // {} } });
	$self->{disk} = \%disk;
	$self->{client_host} = [ Net->within(($net->place('clients'))[2]) ];
	$self->await_evidence;
	$_->flush for values %disk;
	return $self;
}

# The processes must end before their disks are unmounted.
sub DESTROY {
	my ($self) = @_;
	local ($?, $@) = ($?, $@);
	delete @{$self}{qw(d t)};
	return;
}

# ---- power ----

sub pid_of {
	my ($self, $host) = @_;
	return $host eq 'daemon' ? $self->daemon->pid : $self->topology->pid($host);
}

sub flush_disk { my ($self, $host) = @_; return $self->{disk}{$host}->flush }

sub power_off {
	my ($self, @hosts) = @_;
	my @pids = map { $self->pid_of($_) || die "power: $_ does not run\n" } @hosts;
	kill 'STOP', @pids;
	$self->{disk}{$_}->cut for @hosts;
	kill 'KILL', @pids;
	for my $host (@hosts) {
		Topology::wait_for("$host to end", sub { !$self->pid_of($host) });
		$self->{disk}{$host}->remount;
	}
	return;
}

# The daemon starts first, and so sees the servers return one by one.
sub power_on {
	my ($self, @hosts) = @_;
	my @servers = grep { $_ ne 'daemon' } @hosts;
	$self->daemon->start if @servers < @hosts;
	$self->topology->spawn($_) for @servers;
	$self->topology->await($_) for @servers;
	return;
}

# MySQL stops after a clone. From now on, no server stays off.
# The rebuild hook of MariaDB starts its server itself.
sub supervise {
	my ($self) = @_;
	return if $self->{supervisor} || $self->{flavour} ne 'mysql';
	return $self->SUPER::supervise;
}

# ---- the ledger ----

sub start_clients {
	my ($self) = @_;
	my $t = $self->topology;
	push @{ $self->{ledgers} }, $t->dir . '/ledger-' . ++$self->{runs};
	Helper::start($t, 'writer', @{ $self->{client_host} }, Trial::writer(), $self->{ledgers}[-1],
	    'app', 'app-password', $PAUSE_US, (map { $t->addr($_) } @SERVERS) x $CLIENTS);
	return $self->await_rows;
}

sub stop_clients {
	my ($self) = @_;
	my $file = $self->topology->dir . '/writer.pid';
	kill 'TERM', Topology::recorded_pid($file) || die "power: the clients have ended\n";
	return Topology::wait_for('the clients to end', sub { !Topology::recorded_pid($file) });
}

# { server, id } of each acknowledged row, in the order of the acknowledgements.
sub acknowledged {
	my ($self) = @_;
	return map { /^\d+ (\d+) ack (\d+)\n/ ? { server => $SERVERS[ $1 % @SERVERS ], id => $2 } : () }
	    map { split /^/, Topology::read_file($_) } @{ $self->{ledgers} };
}

# Waits for further acknowledged rows, and returns the server of the last one.
sub await_rows {
	my ($self, $count) = @_;
	my $wanted = $self->acknowledged + ($count // 30);
	Topology::wait_for('acknowledged rows', sub { $self->acknowledged >= $wanted });
	return ($self->acknowledged)[-1]{server};
}

# The acknowledged rows that the server lacks.
sub lost_rows {
	my ($self, $name) = @_;
	my @rows = $self->acknowledged;
	my %present = map { $_->[0] => 1 } $self->topology->sql($name, 'SELECT id FROM trial.written');
	return grep { !$present{ $_->{id} } } @rows;
}

# The rows that a server acknowledged after a later primary had acknowledged one. No
# server may be the primary twice. Ids rise, so a late answer to an earlier INSERT is
# recognized, and does not count.
sub split_brain_rows {
	my ($self) = @_;
	my @rows = $self->acknowledged;
	my ($highest, %replaced_at, %seen) = (0);
	for my $row (@rows) {
		$highest = max($highest, $row->{id});
		next if $seen{ $row->{server} };
		$replaced_at{$_} //= $highest for keys %seen;
		$seen{ $row->{server} } = 1;
	}
	return grep { $_->{id} > ($replaced_at{ $_->{server} } // $highest) } @rows;
}

# The servers that have acknowledged rows, in order.
sub primaries { my ($self) = @_; return uniq map { $_->{server} } $self->acknowledged }

1;
