# SPDX-License-Identifier: Apache-2.0
#
# ProductionSite: Machines with the cluster "shop" of doc/production.md, its webhook, and clients
# that write through HAProxy. db1 to db3 each have a server, a node and a proxy.
package ProductionSite;

use strict;
use warnings;
use parent 'Machines';

use Helper;
use Receiver;
use Test::More;
use Topology;
use Trial;

our @HOSTS = qw(db1 db2 db3);
my $WRITER_PAUSE_US = 100_000;
my $HEAL_SECONDS = 120;

sub new {
	my ($class, @further_hosts) = @_;
	my $self = $class->SUPER::new(@HOSTS, @further_hosts);
	$self->{webhook} = Receiver->new("$Machines::TEST_ADDRESS:8080");
	return $self;
}

sub messages { my ($self) = @_; return $self->{webhook}->bodies }

sub start_writers {
	my ($self) = @_;
	$self->check('db1', q{mysql -h db1 -P 6446 -u admin -pAdmin-secret-1 -e "CREATE DATABASE trial;
	    CREATE TABLE trial.written (id BIGINT PRIMARY KEY, server INT);
	    CREATE USER app IDENTIFIED BY 'App-secret-1'; GRANT INSERT ON trial.* TO app"});
	$self->{writer} = Helper::start($self->{net}{home}, 'writer', Trial::writer(), "$self->{dir}/ledger",
	    'app', 'App-secret-1', $WRITER_PAUSE_US, map { $self->address($_) . ':6446' } @HOSTS);
	return $self->await_healthy('the clients write');
}

sub ledger { my ($self) = @_; return Topology::read_file("$self->{dir}/ledger") }

# The status has no warning, and each proxy leads to the primary.
sub await_healthy {
	my ($self, $what) = @_;
	my ($start, $status) = length $self->ledger;
	my $is_healthy = sub {
		(my $good, $status) = $self->run('db1', "orchestrator-client status shop\n");
		my %proxies = map { $_ => 1 } substr($self->ledger, $start) =~ /^\d+ (\d) ack/mg;
		return $good && keys %proxies == @HOSTS;
	};
	return ok(scalar eval { Topology::wait_for($what, $is_healthy, $HEAL_SECONDS) }, "$what: the cluster is healthy")
	    || diag($status, $self->recent_logs);
}

sub primary {
	my ($self) = @_;
	return ($self->run('db1', "orchestrator-client status shop\n"))[1] =~ /^\s+(db\d):3306\s+primary/m ? $1 : undef;
}

sub leader {
	my ($self) = @_;
	return ($self->run('db1', "orchestrator-client which-api\n"))[1] =~ m{^https://(db\d):}m ? $1 : undef;
}

# Ends the writes, and compares each server with the rows that were acknowledged.
sub has_all_rows {
	my ($self, @servers) = @_;
	kill 'TERM', $self->{writer};
	waitpid $self->{writer}, 0;
	my @acknowledged = $self->ledger =~ /^\d+ \d ack (\d+)$/mg;
	cmp_ok(scalar @acknowledged, '>', 100, @acknowledged . ' rows were acknowledged');
	for my $server (@servers) {
		my $is_complete = sub {
			my %stored = map { $_ => 1 } split /\n/, ($self->run($server, 'mysql -Ne "SELECT id FROM trial.written"'))[1];
			return !grep { !$stored{$_} } @acknowledged;
		};
		ok(scalar eval { Topology::wait_for('all rows', $is_complete) }, "$server has each of them");
	}
	return;
}

1;
