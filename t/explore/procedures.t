#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# Each procedure of procedures.txt ends with the expected primary, without a hold, a
# violation or any advice. Usage: procedures.t [sim|real [NAME]]; NAME is a pattern.
use strict;
use warnings;
use lib map { "$ENV{top_srcdir}/t/$_" } qw(lib explore);
use Explore::Availability;
use Explore::Real;
use Explore::Run;
use Explore::Sim;
use List::Util qw(none);
use Test::More;

local $SIG{PIPE} = 'IGNORE';
my $backend = ($ARGV[0] // q{}) eq 'real' ? 'Explore::Real' : 'Explore::Sim';
my $names = $ARGV[1] // q{.};
my $DEADLINE = 90;    # seconds

sub is_settled {
	my ($c, $primary) = @_;
	return Explore::Availability::is_served($c) && $c->recorded_primary eq $c->production
	    && $c->production =~ /^$primary$/ && none { $_->{Code} eq 'on-hold' } @{ $c->status->{Conditions} };
}

sub check {
	my ($name, $primary, $text) = @_;
	my $script = Explore::Run::parse($text);
	my $c = Explore::Cluster->new($backend, %{ $script->{setup} });
	my $oracle = $c->{oracle} = Explore::Oracle->new($c);
	my $done = eval {
		for my $action (@{ $script->{actions} }) {
			$c->run($action);
			$c->observe;
		}
		$c->await("the primary $primary", sub { is_settled($c, $primary) }, $DEADLINE);
	};
	return ok($done && !$oracle->violations, $name) || diag($@, $c->report);
}

for my $line (grep { !/^#/ } split /\n/, Topology::read_file("$ENV{top_srcdir}/t/explore/procedures.txt")) {
	my ($name, $primary, $setup, $actions) = split /[|]/, $line;
	next if $name !~ /$names/;
	for my $flavor (grep { !$backend->missing({ flavor => $_ }) } Topology::flavours_for($name)) {
		check("$name: $flavor, $_", $primary, "setup flavor=$flavor settings=$_ history=500 $setup; wait 4; $actions; wait 5")
		    for $setup =~ /settings=(\w+)/ ? $1 : qw(stock recommended);
	}
}
done_testing();
