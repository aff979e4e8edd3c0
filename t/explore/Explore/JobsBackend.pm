# SPDX-License-Identifier: Apache-2.0
#
# Explore::JobsBackend: real servers and daemons that are set up as doc/rebuild.md says.
package Explore::JobsBackend;

use strict;
use warnings;

use parent 'Explore::Real';

use Jobs;
use Topology;

sub new {
	my ($class, $setup, @names) = @_;
	my $self = $class->SUPER::new($setup, @names);
	my $plugin = $setup->{flavor} eq 'mysql' ? q{INSTALL PLUGIN clone SONAME 'mysql_clone.so'} : q{};
	$self->sql($_, 'SET sql_log_bin = 0;' . (Jobs::grants($setup->{flavor}) . $plugin) =~ s/;\s*\z//r)
	    for @names;
	return $self;
}

sub create_daemons {
	my ($self, %config) = @_;
	my $hooks = Jobs->with_hooks($self->{topology});
	return $self->SUPER::create_daemons(%config, AutoRebuild => \1, RecoveryPeriodBlockSeconds => 1,
	    MySQLReplicationUser => $Topology::REPL_USER,
	    MySQLReplicationPassword => $Topology::REPL_PASSWORD,
	    RebuildProcesses => [ $hooks->backup_hook ], RestartProcesses => [ $hooks->restart_hook ],
	    RestartDrainSeconds => 0);
}

# A hook may have started the server.
sub is_running { my ($self, $name) = @_; return $self->{topology}->pid($name) }

sub start_servers {
	my ($self, @names) = @_;
	return $self->SUPER::start_servers(grep { !$self->is_running($_) } @names);
}

# The ids of shop.orders in the saved file of a job, from all nodes.
sub saved_orders {
	my ($self, $id) = @_;
	return map { Jobs::saved_rows(($_->get("/api/saved-transactions/$id"))[2], 'orders', 'l<') }
	    $self->running_daemons;
}

1;
