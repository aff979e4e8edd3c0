#!/usr/bin/perl
# SPDX-License-Identifier: Apache-2.0
# Server-sent events: they come as things happen, can be resumed, cost nothing
# while nobody takes them, and hold up no stop.
use strict;
use warnings;
use FindBin;
use lib $FindBin::Bin, "$FindBin::Bin/../lib";
use Events;
use Served;
use Test::More;
use Time::HiRes qw(time);

$SIG{PIPE} = 'IGNORE';

my $s = Served->new(tuning => { stop_ms => 3_600_000 });
my $c = Events->new($s->{port});
ok $c->until(qr/event: alive/), 'somebody is there';
like $c->{got}, qr{^HTTP/1\.1 200 }, 'with status 200';
like $c->{got}, qr{content-type: text/event-stream}i, 'as events';
like $c->{got}, qr{cache-control: no-store}i, 'which nobody keeps';
unlike $c->{got}, qr{event: cluster}, 'what was before is not told';
$s->curl('/api/write');
ok $c->until(qr/id: 1001\nevent: cluster/), 'what happens is';
ok $c->until(qr/(event: alive.*){2}/s), 'and a sign of life now and then';

my $later = Events->new($s->{port}, 1000);
ok $later->until(qr/event: cluster/), 'who comes back gets what it missed';
$later = Events->new($s->{port}, 1001);
ok $later->until(qr/event: alive/), 'and nothing else';
unlike $later->{got}, qr/event: (cluster|all)/, 'when there was nothing';
$later = Events->new($s->{port}, 77777);
ok $later->until(qr/event: all/), 'an unknown number: anything may be new';

is $s->curl('--head', '/api/v2/events')->{status}, 405, 'no HEAD';
my $text = $s->curl('--http2-prior-knowledge', '-m', '2',
    '/api/v2/events')->{body};
like $text, qr/event: alive/, 'over HTTP/2 as well';

my @many = map { Events->new($s->{port}) } 1 .. 520;
my $busy = grep { $_->until(qr/\r\n\r\n/) && $_->{got} =~ m{^HTTP/1\.1 503} } @many;
cmp_ok $busy, '>', 0, 'not for any number';
is $s->curl('/api/text')->{status}, 200, 'others are served meanwhile';
is $s->stop, 0, 'stops without waiting for those who listen' or diag $s->log;
done_testing;
