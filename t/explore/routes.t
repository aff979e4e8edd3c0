#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# Each route that changes a server or a cluster record is in a generated action list,
# or is excluded with a reason in Explore/Commands.pm.
use strict;
use warnings;
use lib map { "$ENV{top_srcdir}/t/$_" } qw(lib explore);
use Explore::Commands;
use Explore::Generator;
use Explore::Jobs;
use Test::More;

# The seeds of sim.t, and as many lists with jobs.
my %drawn;
for my $seed (1 .. 300) {
	for my $actions ((Explore::Generator::generate($seed))[1], (Explore::Jobs::generate($seed))[1]) {
		$drawn{ /^(command \S+|\S+)/ ? $1 : q{} } = 1 for @{$actions};
	}
}

my @names = map { $_->{name} } Explore::Commands::operations();
cmp_ok(scalar @names, '>=', 64, 'the table of operations was read');
for my $name (@names) {
	my $reason = $Explore::Commands::EXCLUDED{$name};
	ok($reason || $drawn{ $Explore::Commands::ACTION_OF{$name} // "command $name" },
	    $reason ? "$name is excluded: $reason" : "$name is explored");
}
my %known = map { $_ => 1 } @names;
is(join(q{ }, grep { !$known{$_} } keys %Explore::Commands::EXCLUDED, keys %Explore::Commands::ACTION_OF),
    q{}, 'the exceptions name only such operations');
done_testing();
