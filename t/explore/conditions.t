#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# Each status condition has a producer, and the advice for those of the simulator works.
# Usage: conditions.t [CODE], where CODE is a pattern. See t/lib/Conditions.pm.
use strict;
use warnings;
use lib map { "$ENV{top_srcdir}/t/$_" } qw(lib explore);
use Conditions;
use Explore::Cluster;
use Explore::Sim;
use Test::More;

my $missing = Explore::Sim->missing;
plan skip_all => $missing if $missing;

my $DEADLINE = 60;    # seconds of virtual time
my %FIELD = (writable => 'Writable', durable => 'Durable', redundant => 'Redundant',
    'ready-to-fail-over' => 'ReadyToFailOver');

# Whatever the state, each "no" has a condition, and the verdict agrees.
sub status {
	my ($c) = @_;
	my ($status) = @{ $c->api('cluster-status') };
	return { Conditions => [], Members => [] } if !$status;
	my %no = map { $_->{Dimension} => 1 } grep { $_->{Severity} ne 'notice' } @{ $status->{Conditions} };
	my @wrong = grep { !$no{$_} == !$status->{ $FIELD{$_} } } sort keys %FIELD;
	die "no condition explains: @wrong\n" if @wrong;
	return $status;
}

sub verdict_agrees {
	my ($c) = @_;
	my $status = status($c);
	my ($verdict) = grep { $_->{ClusterName} eq $status->{ClusterName} } @{ $c->api('failover-verdict') };
	return $verdict && !$verdict->{FailsOver} == !$status->{ReadyToFailOver};
}

Conditions::check_coverage("$ENV{top_builddir}/orchestrator");
for my $producer (grep { $_->{code} =~ ($ARGV[0] // q{.}) } Conditions::simulated()) {
	my $c = Explore::Cluster->new('Explore::Sim', %{ $producer->{setup} // {} });
	Conditions::reconfigure($c, %{ $producer->{config} }) if $producer->{config};
	my $passed = eval {
		Conditions::check($producer, {
			status => sub { status($c) },
			await => sub {
				my ($holds) = @_;
				return $c->eventually(sub { $holds->() && verdict_agrees($c) }, $DEADLINE);
			},
			perform => sub { ref $_[0] ? $_[0]->($c) : $c->run($_[0]) },
			run => sub {
				my (undef, @arguments) = split q{ }, $_[0]{Command};
				my ($ok, $output) = $c->{backend}->client(@arguments);
				return $ok ? q{} : "refused: $output";
			} });
	};
	fail("$producer->{code}: $@") if $@;
	diag($c->report) if !$passed;
}
done_testing();
