#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# The status on the cluster page: one sentence and one button for each problem,
# and no outdated state that looks current.
use strict;
use warnings;
use lib "$ENV{top_srcdir}/t/lib";
use Browser;
use Daemon;
use Fleet;
use Test::More;

my $why = Browser::missing() || Daemon::missing();
plan skip_all => $why if $why;

my $fleet = Fleet->new(clusters => 1, size => 7, depth => 1);
my $primary = $fleet->address(0) . q{:} . $fleet->port;
my $d = Daemon->new(DiscoverySeeds => [$primary], RecoverMasterClusterFilters => [q{*}]);
my $browser = Browser->start(size => [ 1000, 500 ]);

sub shows {
	my ($condition, $what) = @_;
	return ok($browser->until($condition), $what) || diag $browser->value('document.body.innerText');
}

sub text { return "(document.querySelector('$_[0]')?.innerText ?? '')" }

Topology::wait_for('the servers', sub { @{ $d->get('/api/all-instances') } == 7 });
$browser->open($d->url . "/web/cluster/$primary");
shows('document.querySelectorAll(".status > .good").length === 3 && ' . text('.status > .off') . '.includes("Asynchronous")',
    'a healthy cluster has no obstacle, and is named as asynchronous');

$browser->click('.bar > button');
shows('document.querySelector("dialog details:not([open]) .steps li")', 'the steps of a switchover are collapsed');
shows('document.querySelector("dialog .buttons input").getBoundingClientRect().bottom < innerHeight',
    'and its confirmation is in view, beside the button');
$browser->click('dialog .buttons button');

# Presses the button of the disabled recoveries, and releases it after the page has noticed the change.
sub click_during {
	my ($change) = @_;
	$d->client('disable-global-recoveries');
	shows(text('.condition button') . ' === "Enable recoveries\u2026" && ' . text('.messages') . '.includes("disabled globally")',
	    'a problem has a button');
	my @button = $browser->place('.condition button');
	$browser->value('window.wait = setTimeout; '
	    . 'window.setTimeout = (f, ms) => ms === 1000 && /native/.test(f) ? 0 : wait(f, ms); 0');    # the press does not time out
	$browser->mouse('mousePressed', @button);
	$browser->value('window.setTimeout = wait; window.pressed = document.querySelector(".condition button"); 0');
	$change->();
	$browser->until('document.body.matches(".stale") || !pressed.isConnected');
	return $browser->mouse('mouseReleased', @button);
}

click_during(sub { $d->client('enable-global-recoveries') });
shows('document.querySelector("dialog[open]")', 'its click is not lost when the banner above the page ends meanwhile');
$browser->click('dialog .buttons button:not(.primary)');
shows('!document.querySelector(".condition, dialog, .messages .bad")', 'the page is updated after the release');

click_during(sub { $fleet->send('fault', $fleet->address(6), 'gone') });
shows('document.querySelector("dialog[open]")', 'its click is not lost when the status changes meanwhile');
$fleet->send('heal', 'all');
$browser->click('dialog .primary');
shows('!document.querySelector(".condition, dialog")', 'which fixes it');

$fleet->send('fault', $fleet->address($_), 'gone') for 4 .. 6;
shows(text('.condition') . '.startsWith("3 servers are unreachable") && '
    . 'document.querySelectorAll(".condition a").length === 3', 'many servers share one sentence, with links');
$fleet->send('heal', 'all');
shows('!document.querySelector(".condition")', 'until they are back');

$browser->value('window.real = fetch; window.held = []; window.fetch = (url, options) => '
    . '/cluster-info/.test(url) ? new Promise((go) => held.push(go)).then(() => real(url, options)) : '
    . 'real(url, options); 0');
$fleet->send('fault', $fleet->address(6), 'gone');
shows('document.body.matches(".stale") && ' . text('.lost') . '.startsWith("Updating")',
    'while a change cannot be loaded, the page is marked as outdated');
$browser->value('window.fetch = real; held.forEach((go) => go()); 0');
shows('!document.body.matches(".stale") && document.querySelector(".box.dead")', 'and then shows it');

kill 'STOP', $d->pid;
ok($browser->until('/^No response.* \ds old/s.test(' . text('.lost') . ')'),
    'a daemon that hangs is reported within seconds');
kill 'CONT', $d->pid;
shows('document.querySelector(".lost").hidden', 'until it responds');

# The simulated servers have no semi-sync, so the field is changed in the response.
$browser->value('window.fetch = async (url, options) => { const r = await real(url, options); '
    . 'return /cluster-status/.test(url) && r.status === 200 ? '
    . 'new Response((await r.text()).replace(/("LastResort": ?)false/g, "$1true"), r) : r; }; 0');
$d->client('disable-global-recoveries');
shows(text('body') . '.includes("Enable recoveries (last resort)")', 'the button of a last resort is marked');
$browser->click('.verdict summary');
shows(text('.verdict') . '.includes("orchestrator-client enable-global-recoveries")', 'a suggested command has the short form');
unlike($browser->value('document.body.innerText'), qr/orchestrator-client -c/, 'and never the form that does not ask');
my @examples = map { [ split /\t/ ] } grep { !/^#/ } split /\n/, Topology::read_file("$ENV{top_srcdir}/t/cases/suggestions");
my $messages = join q{ | }, map { $_->[0] } @examples;
$browser->value('window.fetch = async (url, options) => { const r = await real(url, options); '
    . 'return /cluster-status/.test(url) && r.status === 200 ? '
    . 'new Response((await r.text()).replace(/"Message": ?"/g, (m) => m + "' . $messages . ' | "), r) : r; }; 0');
$d->client($_) for qw(enable-global-recoveries disable-global-recoveries);
shows(text('body') . '.includes("' . join(q{ | }, map { $_->[1] } @examples) . '")', 'every kind of suggestion is shortened');

is_deeply([ $browser->errors ], [], 'no page logged an error');
done_testing();
