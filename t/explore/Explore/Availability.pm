# SPDX-License-Identifier: Apache-2.0
#
# Explore::Availability: whether a run ends in a hold, and whether the advice ends that.
# Like the oracle, it knows only rows, read_only and the public API.
package Explore::Availability;

use strict;
use warnings;

use Explore::Actions;
use List::Util qw(any first);

my $PATIENCE = 90;    # seconds that an operator waits for advice, or for its effect
my $COMMANDS = 4;     # each may remove one obstacle, such as a pause or a downtime

# Whether the recorded primary is writable and undisputed.
sub is_served {
	my ($c) = @_;
	return $c->is_writable($c->recorded_primary) && !$c->{record}{Conflict};
}

sub running_members {
	my ($c) = @_;
	return grep { $c->is_up($_) && $c->has_member($c->{record}, $_) } $c->names;
}

sub is_held {
	my ($c) = @_;
	return !is_served($c) && any { scalar keys %{ $c->seen($_)->{rows} } } running_members($c);
}

# Whether the daemon was allowed to act, and could have done so without any harm.
sub is_needless {
	my ($c) = @_;
	return 0 if $c->writable || any { $c->{isolated}{$_} } $c->names;
	return 0 if $c->is_up($c->recorded_primary) && $c->{setup}{settings} ne 'recommended';
	return 0 if any { !$_->{Open} && $_->{Gate} =~ /filter|pause|downtime|earlier/ } @{ $c->verdict->{Gates} // [] };
	return any { !$c->{oracle}->missing_rows($_) } running_members($c);
}

sub hold_command {
	my ($c) = @_;
	my $hold = first { $_->{Code} eq 'on-hold' } @{ $c->status->{Conditions} // [] };
	return $hold && $hold->{Command} =~ s/^orchestrator-client //r;
}

sub recommended {
	my ($c) = @_;
	return if $c->{record}{Phase} eq 'preparing';
	my $first = first { $_->{Severity} eq 'critical' && $_->{Remedy} eq 'client' } @{ $c->status->{Conditions} // [] };
	return hold_command($c) || $first && $first->{Command} =~ s/^orchestrator-client //r;
}

# Waits for a recommendation that lasts for two seconds. False if there is none, or no hold.
sub await_advice {
	my ($c) = @_;
	my ($command, $since) = (q{}, $c->now);
	my $ended = $c->eventually(sub {
		return 1 if !is_held($c);
		my $current = recommended($c) || q{};
		($command, $since) = ($current, $c->now) if $current ne $command;
		return $command && $c->now >= $since + 2;
	}, $PATIENCE);
	return $ended && is_held($c) && $command;
}

# Runs the recommended commands. Returns why the hold remains, or nothing.
sub end_hold {
	my ($c) = @_;
	my $outcome = 'no command is recommended';
	for (1 .. $COMMANDS) {
		my $command = await_advice($c) or last;
		my ($ok, $output) = Explore::Actions::run_client($c, $command);
		$outcome = $c->named("$command: $output" =~ s/\s+/ /gr);
		next if $command !~ /^-c promote /;
		# One promote must be enough.
		return if $ok && $c->eventually(sub { is_served($c) }, $PATIENCE);
		last;
	}
	return is_held($c) ? $outcome : ();
}

# Follows the advice at the end of a run. Returns those of "hold", "needless refusal" and
# "outage after the advice" that apply.
sub measure {
	my ($c, $follow_advice) = @_;
	my @found = is_held($c) ? ('hold', is_needless($c) ? 'needless refusal' : ()) : ();
	$follow_advice->();
	my $why = end_hold($c) or return @found;
	$c->note("  $_->{Code}: $_->{Message}") for grep { $_->{Severity} ne 'notice' } @{ $c->status->{Conditions} // [] };
	$c->{oracle}->violate('advice-works/hold-remains', $why);
	return (@found, 'outage after the advice');
}

1;
