#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# first_cluster.t [FLAVOUR]: runs doc/first-cluster.md as it is written, on hosts
# with empty servers.
use strict;
use warnings;
use lib "$ENV{top_srcdir}/t/lib";
use Hosts;
use Test::More;

plan skip_all => Net->missing if Net->missing;
Net->enter(@ARGV);

for my $flavour (@ARGV ? @ARGV : qw(mariadb mysql)) {
	subtest $flavour => sub {
		my $why = Hosts->missing($flavour);
		plan skip_all => $why if $why;
		my $hosts = Hosts->new($flavour, qw(orc1 db1 db2 db3));
		$hosts->follow('first-cluster.md');
	};
}
done_testing();
