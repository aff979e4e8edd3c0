#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# Everything that a release offered still exists, with the same type.
# contrib/record-interface writes the records in t/upgrade/interface.
use strict;
use warnings;
use lib ($ENV{top_srcdir} || q{.}) . '/t/lib';
use Daemon;
use File::Basename qw(basename);
use Test::More;
use Topology;
use Upgrade ();

my $absent = Daemon->missing || Topology->missing('mariadb');
plan skip_all => $absent if $absent;

my $srcdir = $ENV{top_srcdir} || q{.};
open my $in, '-|', "$srcdir/contrib/record-interface", $ENV{top_builddir} || q{.}, $srcdir
    or die "contrib/record-interface: $!\n";
my %current = map { s/\n//r => 1 } <$in>;
close $in or die "contrib/record-interface failed\n";

my @records = glob "$srcdir/t/upgrade/interface/*.tsv";
is(scalar @records, scalar Upgrade::releases(), 'each release is on record');
for my $record (@records) {
	my %missing;
	for my $line (split /\n/, Topology::read_file($record)) {
		my ($kind, $rest) = split /\t/, $line, 2;
		$missing{$kind} .= $current{$line} ? q{} : "$rest\n";
	}
	is($missing{$_}, q{}, basename($record, '.tsv') . ": no $_ is removed or has another type")
	    for sort keys %missing;
}

my $latest = (Upgrade::releases())[-1];
my %added = %current;
delete @added{ split /\n/, Topology::read_file("$srcdir/t/upgrade/interface/$latest.tsv") };
is_deeply([ grep { /^replicated\tlevel (\d+)/ && $1 <= Upgrade::level_of($latest) } sort keys %added ],
    [], 'new replicated state has a new feature level');

done_testing;
