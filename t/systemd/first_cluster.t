#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# Runs doc/first-cluster.md as it is written, with the debs, under systemd.
use strict;
use warnings;
use lib "$ENV{top_srcdir}/t/lib";
use Machines;
use Test::More;

plan skip_all => Machines->missing if Machines->missing;
Net->enter;

subtest 'first-cluster.md' => sub {
	my $m = Machines->new(qw(orc1 db1 db2 db3));
	($m->install('new', 'orc1') && $m->follow('first-cluster.md')) or return;

	$m->check('orc1', "journalctl -q -u orchestrator -p warning -o cat\n", '...db1:3306: Health check failed...');
	my (undef, $journal) = $m->run('orc1', "journalctl -q -u orchestrator -o cat\n");
	unlike($journal, qr/^\d{4}-\d\d-\d\d /m, 'the journal has no second timestamp');

	$m->check('orc1', "dpkg --purge orchestrator\ngrep -c Orc-secret-1 /etc/orchestrator.conf.json\n",
	    "Keeping /etc/orchestrator.conf.json, ...\nKeeping /etc/orchestrator, ...\n1");
};
done_testing();
