#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# A raft group restores a backup that exceeds 4 MB.
use strict;
use warnings;
use lib "$ENV{top_srcdir}/t/lib";
use Group;
use Test::More;

plan skip_all => Daemon->missing if Daemon->missing;

my $TAGS = 1500;
my $source = Daemon->new;
my $file = $source->dir . '/backup.json';
$source->get("/api/tag/127.0.0.1/1/t$_/" . 'x' x 4000) for 1 .. $TAGS;
Topology::write_file($file, ($source->get('/api/backup'))[2]);
cmp_ok(-s $file, '>', 8e6, 'the backup is large');

my $g = Group->new(3);
$g->whole(3);
Topology::wait_for('the feature level', sub {
	my $level = $g->leader->get('/api/health')->{Details}{FeatureLevel};
	return $level->{Active} == $level->{Supported};
});
is($g->leader->client(qw(-c restore -f), $file), "Backup restored\n", 'it is restored');
$g->leader->kill;
is(scalar @{ $g->leader->get('/api/tags/127.0.0.1/1') }, $TAGS, 'the next leader has all of it');
done_testing();
