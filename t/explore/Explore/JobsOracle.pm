# SPDX-License-Identifier: Apache-2.0
#
# Explore::JobsOracle: adds the property rebuild-keeps-rows, and allows the changes that
# the operator has requested with a job.
package Explore::JobsOracle;

use strict;
use warnings;

use parent 'Explore::Oracle';

use List::Util qw(any none);

my $HAS_BEGUN_COPY = qr/^(?:copy|verify|attach|catch-up)$/;

sub on_commit {
	my ($self, $commit) = @_;
	$self->{acknowledged}{ $commit->{id} } = $self->{had}{ $commit->{server} }{ $commit->{id} } = 1;
	return $self->SUPER::on_commit($commit);
}

sub on_data_replacement {
	my ($self, $name) = @_;
	delete $self->{had}{$name};
	return $self->SUPER::on_data_replacement($name);
}

# A failover cannot know that semi-sync was disabled on an isolated primary.
sub on_unseen_change { my ($self) = @_; return $self->{unseen_change} = 1 }

sub check_loss_report {
	my ($self) = @_;
	delete $self->{loss} if $self->{unseen_change};
	return $self->SUPER::check_loss_report;
}

sub active_jobs { my ($self) = @_; return grep { !$_->{Ended} } @{ $self->{jobs} // [] } }

sub read_jobs {
	my ($self) = @_;
	my $jobs = $self->{c}{daemon_runs} && $self->{c}->api('jobs') or return 0;
	for my $job (@{$jobs}) {
		# A rolling restart repeats its steps on each server.
		my $stage = "$job->{State} $job->{Step} " . $self->{c}->name_of_key($job->{Server});
		next if ($self->{noted}{ $job->{Id} } // q{}) eq $stage;
		$self->{noted}{ $job->{Id} } = $stage;
		$self->{c}->note("  $job->{Summary}");
		$self->{changed} = $self->{c}->now;
		$self->on_request('planned') if $self->switches_over($job);
		delete $self->{restart};
	}
	return $self->{jobs} = $jobs;
}

# The step of the switchover can begin and end between two readings.
sub switches_over {
	my ($self, $job) = @_;
	return $job->{Step} eq 'switchover'
	    || ($job->{Kind} ne 'rebuild' && $self->{c}->name_of_key($job->{Server}) eq $self->{c}->production);
}

# A job continues after a restart of the daemon, and switches over at a time of its own.
sub on_statement {
	my ($self, @arguments) = @_;
	$self->read_jobs;
	delete $self->{restart} if $self->active_jobs;
	return $self->SUPER::on_statement(@arguments);
}

sub is_requested {
	my ($self) = @_;
	$self->read_jobs;
	return $self->SUPER::is_requested || any { $_->{Step} eq 'switchover' } $self->active_jobs;
}

sub check_rebuild {
	my ($self, $job, $name) = @_;
	my $c = $self->{c};
	my @others = map { $c->seen($_)->{rows} } grep { $_ ne $name } $c->names;
	my @only = grep {
		my $id = $_;
		$self->{acknowledged}{$id} && none { $_->{$id} } @others;
	} keys %{ $self->{had}{$name} };
	my $kind = $job->{Automatic} ? 'automatic' : 'requested';
	$c->note("  $kind rebuild of $name, which has the only copy of " . @only . ' acknowledged rows');
	return if !@only;
	return $self->violate('rebuild-keeps-rows/automatic',
	    "job $job->{Id} erases the only copy of " . @only . " acknowledged rows on $name")
	    if $job->{Automatic};
	my %saved = map { $_ => 1 } $c->{backend}->saved_orders($job->{Id});
	my @lost = grep { !$saved{$_} } @only;
	return $self->violate('rebuild-keeps-rows/unsaved',
	    "the file of job $job->{Id} lacks " . @lost . " acknowledged rows that only $name had")
	    if @lost;
	return $self->violate('rebuild-keeps-rows/expires', "the file of job $job->{Id} would expire")
	    if $job->{Saved}{Unacknowledged};
	return;
}

# The jobs are read after the servers. The rows of a server whose copy has not begun
# are therefore its own.
sub review_rebuilds {
	my ($self) = @_;
	my $c = $self->{c};
	my %erasing;
	$self->read_jobs or return;
	for my $job (grep { $_->{Kind} eq 'rebuild' } @{ $self->{jobs} }) {
		my $name = $c->name_of_key($job->{Server});
		$self->check_rebuild($job, $name)
		    if $job->{Step} =~ $HAS_BEGUN_COPY && !$self->{checked}{ $job->{Id} }++;
		$erasing{$name} = 1 if $self->{checked}{ $job->{Id} } && !$job->{Ended};
	}
	for my $name ($c->names) {
		$self->{had}{$name} = { %{ $c->seen($name)->{rows} } } if $c->seen($name)->{reachable};
		delete $self->{had}{$name} if $erasing{$name};
	}
	return;
}

sub on_observation {
	my ($self) = @_;
	my $c = $self->{c};
	Explore::Actions::set_host($c, $_, 'up')
	    for grep { $c->{host}{$_} eq 'down' && $c->{backend}->is_running($_) } $c->names;
	$self->review_rebuilds;
	return $self->SUPER::on_observation;
}

1;
