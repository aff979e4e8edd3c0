#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# The dashboard of a large fleet, and the pages of outages and events.
use strict;
use warnings;
use lib "$ENV{top_srcdir}/t/lib";
use Browser;
use Daemon;
use Fleet;
use Test::More;

my $why = Browser::missing() || Daemon::missing();
plan skip_all => $why if $why;

my $CLUSTERS = 25;
my $fleet = Fleet->new(clusters => $CLUSTERS, size => 3, depth => 1, lag => 2);
my @primaries = map { $fleet->address(3 * $_) . q{:} . $fleet->port } 0 .. $CLUSTERS - 1;
my $d = Daemon->new(DiscoverySeeds => \@primaries, RecoverMasterClusterFilters => [q{*}]);
my $browser = Browser->start(size => [ 390, 800 ]);

sub shows {
	my ($condition, $what) = @_;
	return ok($browser->until($condition), $what) || diag $browser->value('document.body.innerText');
}

sub has_text { return 'document.querySelector("main").innerText.includes("' . shift() . '")' }

Topology::wait_for('the fleet', sub {
	$CLUSTERS == grep { $_->{ClusterId} && @{ $_->{Members} } == 3 } @{ $d->get('/api/cluster-status') };
});
$d->get("/api/set-cluster-alias/$primaries[0]?alias=shop");
$browser->open($d->url . '/web/clusters');
shows("document.querySelectorAll('.card').length === $CLUSTERS", 'the dashboard has all clusters');
$browser->value('window.urls = []; const real = fetch; window.fetch = (url, o) => (urls.push(`${url}`), real(url, o)); 0');
$d->get('/api/pause-cluster/shop/me/%3Cb%3Eupgrade');
shows(has_text('Paused'), 'it shows a change');
$fleet->send('fault', $fleet->address(0), 'gone');
shows('document.querySelector(".card.dead") && urls.some((url) => url.includes("/cluster-info/"))',
    'for which it requests only that cluster');

$browser->open($d->url . '/web/history/shop');
shows(has_text('so far') . ' && /Waiting: .*paused/.test(document.body.innerText)', 'a running outage shows what it waits for');
$d->get('/api/resume-cluster/shop');
shows(has_text('Commits are possible again'), 'and then its end');
shows('document.querySelector(".lag rect") && document.querySelector(".lag path").getAttribute("d") !== ""',
    'beside the graph of the lag');
shows('document.documentElement.scrollWidth <= innerWidth', 'which fits a phone');

$browser->open($d->url . '/web/events/shop');
shows(has_text('(reason: <b>upgrade)'), 'the reason of a request stays text');
is_deeply([ $browser->errors ], [], 'no page logged an error');
done_testing();
